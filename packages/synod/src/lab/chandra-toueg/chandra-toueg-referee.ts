import type { Command, NodeId } from '../../core/index.ts'
import type { Durable, Message, Round } from '../../protocols/chandra-toueg/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

/**
 * A node's durable position: its round, its estimate of the decision, and the round in which it adopted that estimate.
 */
type Stand = Extract<Durable, { type: 'stand' }>
type Estimate = Extract<Message, { type: 'estimate' }>

/** What a node has seen in one round. */
interface Received {
  readonly estimates: Map<NodeId, Estimate>
  readonly acks: Set<NodeId>
  /** The coordinator's proposal, as received. */
  proposal?: Command
  /** On the coordinator: the value that it has sent. */
  proposed?: Command
}

/**
 * Checks each message and record of one simulated node against the messages that it has received (figure 6 in Chandra
 * and Toueg's paper).
 *
 * In each round, the nodes send their estimates to the coordinator. It proposes the newest among a majority of them,
 * and decides once a majority has acknowledged the proposal. An estimate's timestamp is the round in which it was
 * adopted, or 0. Each `check…` method returns a description of the violation, or undefined if there is none.
 */
export class ChandraTouegReferee implements Referee<Message, Durable> {
  private readonly id: NodeId
  private readonly nodes: readonly NodeId[]
  private readonly check: Check
  private readonly rounds = new Map<Round, Received>()
  private stand: Stand = { type: 'stand', round: 0, estimate: undefined, timestamp: 0 }
  /** The last round of the previous incarnation, in which it may have proposed a value. */
  private forgottenRound: Round = 0
  /** The checksums of the values that this node knows to be decided. */
  private readonly announced = new Set<number>()

  constructor(id: NodeId, nodes: readonly NodeId[], check: Check) {
    this.id = id
    this.nodes = nodes
    this.check = check
  }

  restored(record: Durable): void {
    if (record.type === 'decided') this.announced.add(record.value.checksum)
    if (record.type !== 'stand') return

    this.stand = record
    this.forgottenRound = record.round
  }

  received(message: Message, from: NodeId): void {
    if (message.type === 'estimate') this.receivedIn(message.round).estimates.set(from, message)
    if (message.type === 'ack') this.receivedIn(message.round).acks.add(from)
    if (message.type === 'proposal') this.receivedIn(message.round).proposal = message.value
    if (message.type === 'decision') this.announced.add(message.value.checksum)
    if (message.type === 'broadcast') this.announced.add(message.message.value.checksum)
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

  /** Counts the check as put to the test, and fails it if a rule was broken. */
  private report(action: string, broken: string | undefined): void {
    this.check.markInForce()
    if (broken !== undefined) this.check.fail(`${this.id} ${action}, but ${broken}`)
  }

  /** An adopted estimate changes only to the proposal of the node's current round. */
  private checkStand({ round, estimate, timestamp }: Stand): string | undefined {
    const before = this.stand
    if (round < before.round) return `it has been in round ${before.round}`

    const isKept = timestamp === before.timestamp && (timestamp === 0 || isSame(estimate, before.estimate))
    const isAdopted = timestamp === round && isSame(estimate, this.receivedIn(round).proposal)
    return isKept || isAdopted ? undefined : "it is neither its previous estimate nor this round's proposal"
  }

  private checkEstimate({ round, estimate, timestamp }: Estimate): string | undefined {
    const { stand } = this
    const isStored = round === stand.round && timestamp === stand.timestamp
    // An estimate with timestamp 0 is the node's own input. It need not be durable, because no decision depends on it.
    return isStored && (timestamp === 0 || isSame(estimate, stand.estimate)) ? undefined : 'it has stored another one'
  }

  private checkProposal({ round, value }: Extract<Message, { type: 'proposal' }>): string | undefined {
    const { id, nodes } = this
    if (nodes[round % nodes.length] !== id) return 'it is not the coordinator'
    if (round <= this.forgottenRound) return 'it may have proposed another value before its restart'

    const received = this.receivedIn(round)
    if (received.proposed !== undefined)
      return isSame(value, received.proposed) ? undefined : 'it has proposed another value'
    received.proposed = value

    const estimates = [...received.estimates.values()]
    if (2 * estimates.length <= nodes.length) return `it has only ${estimates.length} estimates`

    const newest = Math.max(...estimates.map(({ timestamp }) => timestamp))
    const isNewest = estimates.some(({ estimate, timestamp }) => timestamp === newest && isSame(estimate, value))
    return isNewest ? undefined : `an estimate from round ${newest} has another value`
  }

  /** A node may decide a value that it was told is decided, or its own proposal once a majority has acknowledged it. */
  private checkDecision(value: Command): string | undefined {
    if (this.announced.has(value.checksum)) return undefined

    const { proposed, acks } = this.receivedIn(this.stand.round)
    if (!isSame(value, proposed)) return 'it has not proposed that value in its round'
    return 2 * acks.size > this.nodes.length ? undefined : `it has only ${acks.size} acks`
  }

  private receivedIn(round: Round): Received {
    const received = this.rounds.get(round) ?? { estimates: new Map(), acks: new Set() }
    this.rounds.set(round, received)
    return received
  }
}

function isSame(a: Command | undefined, b: Command | undefined): boolean {
  return a?.checksum === b?.checksum
}
