import type { Command, NodeId } from '../../core/index.ts'
import {
  isLower,
  isSame,
  noBallot,
  type Ballot,
  type Durable,
  type Message,
  type PaxosState,
  type Proposal,
  type Quorums,
} from '../../protocols/paxos/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

/**
 * Checks one Paxos node in a simulated run, from the outside. The simulator tells the referee of each record that the
 * node restores or persists, and of each message that it receives or sends. Each new record and each sent message must
 * follow from what came before.
 *
 * The methods whose names begin with `check` return the rule that was broken, or undefined.
 */
export class PaxosReferee implements Referee<Message, Durable> {
  private readonly id: NodeId
  /** The quorum sizes of phase 1 (`prepare`) and phase 2 (`accept`). */
  private readonly quorums: Quorums
  /** Where violations are reported. */
  private readonly check: Check
  /** What the node has stored, which is all that it may tell the others. */
  private readonly stored: Pick<PaxosState, 'round' | 'promised' | 'accepted'> = {
    round: 0,
    promised: noBallot,
    accepted: undefined,
  }
  /** By ballot, the acceptors that have promised, each with the last proposal that it had accepted, if any. */
  private readonly promises = new Map<string, Map<NodeId, Proposal | undefined>>()
  /** The acceptors that have accepted, by ballot. */
  private readonly acceptances = new Map<string, Set<NodeId>>()
  /** Whether another node has reported the chosen value. */
  private hasLearnedChosen = false

  constructor(id: NodeId, quorums: Quorums, check: Check) {
    this.id = id
    this.quorums = quorums
    this.check = check
  }

  restored(record: Durable): void {
    this.applyToStored(record)
  }

  received(message: Message, from: NodeId): void {
    if (message.type === 'chosen') this.hasLearnedChosen = true

    if (message.type === 'promise') {
      const ballot = nameOf(message.ballot)
      const reports = this.promises.get(ballot) ?? new Map<NodeId, Proposal | undefined>()
      reports.set(from, message.accepted)
      this.promises.set(ballot, reports)
    }

    if (message.type === 'accepted') {
      const ballot = nameOf(message.ballot)
      const acceptors = this.acceptances.get(ballot) ?? new Set<NodeId>()
      acceptors.add(from)
      this.acceptances.set(ballot, acceptors)
    }
  }

  persisted(record: Durable): void {
    this.report(`stores "${record.type}"`, this.checkRecord(record))
    this.applyToStored(record)
  }

  sent(message: Message): void {
    this.report(`sends "${message.type}"`, this.checkMessage(message))
  }

  /** Notes that the check was exercised in this run, and fails it if a rule was broken. */
  private report(action: string, broken: string | undefined): void {
    this.check.markInForce()
    if (broken !== undefined) this.check.fail(`${this.id} ${action}, but ${broken}`)
  }

  private applyToStored(record: Durable): void {
    const { stored } = this
    if (record.type === 'began') stored.round = record.round
    if (record.type === 'promised' || record.type === 'accepted') stored.promised = record.ballot
    if (record.type === 'accepted') stored.accepted = record
  }

  private checkRecord(record: Durable): string | undefined {
    // A `began` record says that the node has begun a ballot in this round.
    if (record.type === 'began')
      return record.round > this.stored.round ? undefined : `it has begun round ${this.stored.round} before`

    // A node may store a value as chosen if a quorum has accepted it, or if another node has told it so.
    if (record.type === 'chosen') {
      const count = this.acceptances.get(nameOf(record.ballot))?.size ?? 0
      const isChosen = this.hasLearnedChosen || count >= this.quorums.accept
      return isChosen ? undefined : `only ${count} acceptors have accepted ${nameOf(record.ballot)}`
    }

    // The remaining records are promises and acceptances, which must respect the stored promise.
    const { promised } = this.stored
    return isLower(record.ballot, promised) ? `it has promised the higher ballot ${nameOf(promised)}` : undefined
  }

  private checkMessage(message: Message): string | undefined {
    const { promised, accepted } = this.stored

    if (message.type === 'prepare' && message.ballot.round !== this.stored.round)
      return `it has not stored round ${message.ballot.round}`

    if (message.type === 'promise' && !isSame(message.ballot, promised))
      return `its stored promise is ${nameOf(promised)}, and not ${nameOf(message.ballot)}`

    if (message.type === 'promise' && !isSameProposal(message.accepted, accepted))
      return 'it does not report the last proposal that it has accepted'

    if (message.type === 'accepted' && !isSameProposal(message, accepted)) return 'it has not stored that proposal'

    return message.type === 'accept' ? this.checkProposal(message) : undefined
  }

  /**
   * Lamport's rule P2c: a proposal needs a quorum of promises, and has the value of the highest ballot that they
   * report.
   */
  private checkProposal({ ballot, value }: Proposal): string | undefined {
    const reports = [...(this.promises.get(nameOf(ballot))?.values() ?? [])]
    if (reports.length < this.quorums.prepare) return `only ${reports.length} acceptors have promised ${nameOf(ballot)}`

    const earlier = reports.filter((report) => report !== undefined)
    const isHighest = (report: Proposal): boolean => !earlier.some((other) => isLower(report.ballot, other.ballot))
    const highest = earlier.find(isHighest)

    // If no acceptor has accepted anything, the proposer is free to choose the value.
    if (highest === undefined || isSameValue(highest.value, value)) return undefined
    return `an acceptor has reported another value from ${nameOf(highest.ballot)}`
  }
}

function nameOf({ round, id }: Ballot): string {
  return `${round}.${id}`
}

function isSameProposal(a: Proposal | undefined, b: Proposal | undefined): boolean {
  if (a === undefined || b === undefined) return a === b
  return isSame(a.ballot, b.ballot) && isSameValue(a.value, b.value)
}

function isSameValue(a: Command, b: Command): boolean {
  return a.checksum === b.checksum
}
