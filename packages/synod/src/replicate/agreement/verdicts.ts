import type { NodeId } from '../../core/index.ts'
import type { VotesNote } from '../../machine/index.ts'

export type Verdict = 'applied' | 'rejected'

/** The votes so far on a command that has no verdict yet. */
interface OpenVote {
  readonly votes: Map<NodeId, Verdict>
  /** The number of voters in the cluster. Each vote states this number, and if they differ, the largest counts. */
  voters: number
}

/**
 * When the user's `apply` throws on some member, the members vote on whether that command counts as rejected or as
 * applied. This class counts those votes. Commands are numbered in log order.
 *
 * A command is rejected once a majority says so, and applied once such a majority has become impossible. Only a
 * member's first vote counts, and a verdict is final.
 */
export class Verdicts {
  /** For each command's number: an `OpenVote`, or the `Verdict`, a string, once the vote has ended. */
  private readonly commands = new Map<number, OpenVote | Verdict>()
  private readonly trustedVoters: (() => readonly NodeId[]) | undefined

  /**
   * Normally each vote says how many voters the cluster had when it was cast, so a later change of the membership
   * cannot change a verdict. A Byzantine member could lie about that number. Such a cluster passes `trustedVoters`,
   * which returns the current voters: only their votes count, and their number replaces the one in the vote.
   */
  constructor(trustedVoters?: () => readonly NodeId[]) {
    this.trustedVoters = trustedVoters
  }

  /** Counts one member's note, which lists the numbers of the commands that it votes `rejected` or `applied` on. */
  add(author: NodeId, { voters, rejected, applied }: VotesNote): void {
    const trusted = this.trustedVoters?.()
    if (trusted !== undefined && !trusted.includes(author)) return

    const voterCount = trusted?.length ?? voters
    for (const command of rejected) this.count(command, author, 'rejected', voterCount)
    for (const command of applied) this.count(command, author, 'applied', voterCount)
  }

  private count(command: number, author: NodeId, vote: Verdict, voters: number): void {
    const entry = this.commands.get(command) ?? { votes: new Map<NodeId, Verdict>(), voters }
    // The vote is ignored if there is already a verdict, or if its author has voted before.
    if (typeof entry === 'string' || entry.votes.has(author)) return

    entry.votes.set(author, vote)
    entry.voters = Math.max(entry.voters, voters)

    const equalVotes = [...entry.votes.values()].filter((other) => other === vote).length
    // A rejection needs more than half of the voters. With four voters, it takes three votes, so two votes for
    // `applied` make it impossible.
    const isFinal = vote === 'rejected' ? 2 * equalVotes > entry.voters : 2 * equalVotes >= entry.voters
    this.commands.set(command, isFinal ? vote : entry)
  }

  /** Returns undefined while there is no verdict. */
  get(command: number): Verdict | undefined {
    const entry = this.commands.get(command)
    return typeof entry === 'string' ? entry : undefined
  }

  /** Whether any command has votes, but no verdict yet. */
  get hasOpen(): boolean {
    return [...this.commands.values()].some((entry) => typeof entry !== 'string')
  }

  /** Whether there is no verdict on the command yet, and `member` has not voted on it. */
  needsVote(command: number, member: NodeId): boolean {
    const entry = this.commands.get(command)
    return typeof entry !== 'string' && entry?.votes.has(member) !== true
  }

  /** Takes back a vote that cannot be genuine, because it is in the log before its command. A verdict stays. */
  discard(command: number, author: NodeId): void {
    const entry = this.commands.get(command)
    if (typeof entry !== 'object') return
    entry.votes.delete(author)
    if (entry.votes.size === 0) this.commands.delete(command)
  }

  /** Forgets the votes and verdicts on all commands up to and including this one. */
  forgetThrough(command: number): void {
    for (const number of this.commands.keys()) if (number <= command) this.commands.delete(number)
  }
}
