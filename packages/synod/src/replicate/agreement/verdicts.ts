import type { NodeId } from '../../core/index.ts'
import type { VotesNote } from '../../machine/index.ts'

export type Verdict = 'applied' | 'rejected'

interface Tally {
  readonly votes: Map<NodeId, Verdict>
  /** The largest number of voters that any of the votes names. */
  voters: number
}

/**
 * Counts the members' votes on commands at which `apply` has thrown somewhere. A command is rejected once a majority
 * says so, and applied once that has become impossible. Only a member's first vote counts, and a verdict is final.
 */
export class Verdicts {
  /** By the command's number: the votes so far, which the verdict (a string) replaces once it is final. */
  private readonly commands = new Map<number, Tally | Verdict>()
  private readonly trustedVoters: (() => readonly NodeId[]) | undefined

  /**
   * Normally a vote says how many voters there were, so a verdict outlives changes of the membership. A Byzantine member
   * could lie about that; with `trustedVoters`, only the current voters count.
   */
  constructor(trustedVoters?: () => readonly NodeId[]) {
    this.trustedVoters = trustedVoters
  }

  add(author: NodeId, { voters, rejected, applied }: VotesNote): void {
    const trusted = this.trustedVoters?.()
    if (trusted?.includes(author) === false) return

    for (const command of rejected) this.count(command, author, 'rejected', trusted?.length ?? voters)
    for (const command of applied) this.count(command, author, 'applied', trusted?.length ?? voters)
  }

  private count(command: number, author: NodeId, vote: Verdict, voters: number): void {
    const tally = this.commands.get(command) ?? { votes: new Map<NodeId, Verdict>(), voters }
    if (typeof tally === 'string' || tally.votes.has(author)) return

    tally.votes.set(author, vote)
    tally.voters = Math.max(tally.voters, voters)

    const equal = [...tally.votes.values()].filter((other) => other === vote).length
    // A rejection needs more than half of the voters, so exactly half is enough to rule it out.
    const isFinal = vote === 'rejected' ? 2 * equal > tally.voters : 2 * equal >= tally.voters
    this.commands.set(command, isFinal ? vote : tally)
  }

  /** Returns undefined while there is no verdict. */
  get(command: number): Verdict | undefined {
    const known = this.commands.get(command)
    return typeof known === 'string' ? known : undefined
  }

  /** Whether any command has votes, but no verdict yet. */
  get hasOpen(): boolean {
    return [...this.commands.values()].some((known) => typeof known !== 'string')
  }

  needsVote(command: number, member: NodeId): boolean {
    const known = this.commands.get(command)
    return typeof known !== 'string' && known?.votes.has(member) !== true
  }

  /** Removes a vote that was cast before its command existed. */
  discard(command: number, author: NodeId): void {
    const tally = this.commands.get(command)
    if (typeof tally !== 'object') return
    tally.votes.delete(author)
    if (tally.votes.size === 0) this.commands.delete(command)
  }

  forgetThrough(command: number): void {
    for (const known of this.commands.keys()) if (known <= command) this.commands.delete(known)
  }
}
