import type { Command, NodeId } from '../../core/index.ts'
import type { Durable, Message, Round } from '../../protocols/chandra-toueg/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

// Chandra and Toueg's rotating-coordinator consensus (figure 6 in their paper) works in rounds:
//
// 1. Each node sends its _estimate_ of the decision to the round's coordinator. An estimate's _timestamp_ is the round
//    in which the node adopted it, or 0 if it is the node's own input.
// 2. Once the coordinator has estimates from a majority, it proposes one with the highest timestamp.
// 3. A node that receives the proposal adopts it as its estimate, and acknowledges it.
// 4. Once a majority has acknowledged the proposal, the coordinator decides it, and tells the others.

/** The record in which a node stores where it stands: its round, its estimate, and that estimate's timestamp. */
type Stand = Extract<Durable, { type: 'stand' }>
type Estimate = Extract<Message, { type: 'estimate' }>

/** What the watched node has received and proposed in one round. */
interface RoundEvents {
  readonly estimates: Map<NodeId, Estimate>
  readonly acks: Set<NodeId>
  /** The proposal that the node has received from the coordinator. */
  receivedProposal?: Command
  /** The proposal that the node has sent, if it is the coordinator itself. */
  ownProposal?: Command
}

/**
 * Watches one simulated node, and checks that each message that it sends and each record that it stores follows from
 * the messages that it has received. Each `check…` method returns what is wrong, or undefined if nothing is.
 */
export class ChandraTouegReferee implements Referee<Message, Durable> {
  private readonly id: NodeId
  private readonly nodes: readonly NodeId[]
  private readonly check: Check
  private readonly rounds = new Map<Round, RoundEvents>()
  /** The last `Stand` record that the node has stored. */
  private stand: Stand = { type: 'stand', round: 0, estimate: undefined, timestamp: 0 }
  /**
   * The round in which the node was when it last stopped. A node does not store its proposals, so after a restart it
   * must not propose in this round: it might contradict a proposal that it has forgotten.
   */
  private roundBeforeRestart: Round = 0
  /** The checksums of the values that this node knows to be decided. */
  private readonly knownDecisions = new Set<number>()

  constructor(id: NodeId, nodes: readonly NodeId[], check: Check) {
    this.id = id
    this.nodes = nodes
    this.check = check
  }

  /** Called for each record that the node reads from its disk at a restart. */
  restored(record: Durable): void {
    if (record.type === 'decided') this.knownDecisions.add(record.value.checksum)
    if (record.type !== 'stand') return

    this.stand = record
    this.roundBeforeRestart = record.round
  }

  received(message: Message, from: NodeId): void {
    if (message.type === 'estimate') this.eventsOf(message.round).estimates.set(from, message)
    if (message.type === 'ack') this.eventsOf(message.round).acks.add(from)
    if (message.type === 'proposal') this.eventsOf(message.round).receivedProposal = message.value

    // A decision arrives either directly, or inside a broadcast that other nodes relay.
    if (message.type === 'decision') this.knownDecisions.add(message.value.checksum)
    if (message.type === 'broadcast') this.knownDecisions.add(message.message.value.checksum)
  }

  persisted(record: Durable): void {
    if (record.type === 'decided') this.report('decides', this.checkDecision(record.value))
    if (record.type !== 'stand') return

    this.report(`stores its estimate in round ${record.round}`, this.checkStand(record))
    this.stand = record
  }

  sent(message: Message): void {
    if (message.type === 'estimate') this.report('sends its estimate', this.checkEstimate(message))
    if (message.type === 'proposal') this.report(`proposes in round ${message.round}`, this.checkProposal(message))
    if (message.type === 'ack' && this.stand.timestamp !== message.round)
      this.report(`acknowledges round ${message.round}`, 'it has not stored that proposal')
  }

  /** Records that the run has exercised the check, and fails the run if there is a violation. */
  private report(action: string, violation: string | undefined): void {
    this.check.markInForce()
    if (violation !== undefined) this.check.fail(`${this.id} ${action}, but ${violation}`)
  }

  /** A node never goes back to an earlier round. It keeps its estimate, or adopts the proposal of its current round. */
  private checkStand({ round, estimate, timestamp }: Stand): string | undefined {
    const before = this.stand
    if (round < before.round) return `it has been in round ${before.round}`

    // The node's own input, with timestamp 0, may change, because no decision depends on it.
    const isKept = timestamp === before.timestamp && (timestamp === 0 || isSameValue(estimate, before.estimate))
    const isAdopted = timestamp === round && isSameValue(estimate, this.eventsOf(round).receivedProposal)
    return isKept || isAdopted ? undefined : "it is neither its previous estimate nor this round's proposal"
  }

  /** A node may send only the estimate that it has stored. */
  private checkEstimate({ round, estimate, timestamp }: Estimate): string | undefined {
    const { stand } = this
    const hasStoredRoundAndTimestamp = round === stand.round && timestamp === stand.timestamp
    // The node's own input need not be durable.
    const hasStoredValue = timestamp === 0 || isSameValue(estimate, stand.estimate)
    return hasStoredRoundAndTimestamp && hasStoredValue ? undefined : 'it has stored another one'
  }

  /** Checks step 2. It also remembers the round's first proposal, which the coordinator may repeat but not change. */
  private checkProposal({ round, value }: Extract<Message, { type: 'proposal' }>): string | undefined {
    const { id, nodes } = this
    if (nodes[round % nodes.length] !== id) return 'it is not the coordinator'
    if (round <= this.roundBeforeRestart) return 'it may have proposed another value before its restart'

    const events = this.eventsOf(round)
    if (events.ownProposal !== undefined)
      return isSameValue(value, events.ownProposal) ? undefined : 'it has proposed another value'
    events.ownProposal = value

    const estimates = [...events.estimates.values()]
    if (2 * estimates.length <= nodes.length) return `it has only ${estimates.length} estimates`

    const newest = Math.max(...estimates.map(({ timestamp }) => timestamp))
    const isNewest = estimates.some(({ estimate, timestamp }) => timestamp === newest && isSameValue(estimate, value))
    return isNewest ? undefined : `an estimate from round ${newest} has another value`
  }

  /** A node may decide a value that it was told is decided, or its own proposal once a majority has acknowledged it. */
  private checkDecision(value: Command): string | undefined {
    if (this.knownDecisions.has(value.checksum)) return undefined

    const { ownProposal, acks } = this.eventsOf(this.stand.round)
    if (!isSameValue(value, ownProposal)) return 'it has not proposed that value in its round'
    return 2 * acks.size > this.nodes.length ? undefined : `it has only ${acks.size} acks`
  }

  private eventsOf(round: Round): RoundEvents {
    const events = this.rounds.get(round) ?? { estimates: new Map(), acks: new Set() }
    this.rounds.set(round, events)
    return events
  }
}

function isSameValue(a: Command | undefined, b: Command | undefined): boolean {
  return a?.checksum === b?.checksum
}
