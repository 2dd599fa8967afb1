import type { Command, NodeId } from '../../core/index.ts'
import type { Round, StrongMessage, Values } from '../../protocols/chandra-toueg/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

/**
 * Watches one simulated node of Chandra and Toueg's consensus for strong failure detectors (figure 5 in their paper),
 * and checks that what the node sends and decides follows from the messages that it has received.
 *
 * With n nodes, the algorithm has n rounds. Each message holds `Values`, a map from proposers to their values.
 *
 * - In round 1, a node sends its own value.
 * - In rounds 2 to n − 1, it relays the values that it learned in the previous round.
 * - In round n, it sends all values that it knows.
 *
 * A node ends a round once it has heard from every node that it does not suspect. After round n, it takes the proposers
 * that appear in every message of that round, and decides the value of the first of them.
 */
export class StrongReferee implements Referee<StrongMessage, never> {
  private readonly id: NodeId
  private readonly nodes: readonly NodeId[]
  private readonly mustWaitFor: (id: NodeId) => boolean
  private readonly check: Check
  /** The messages of each round, by sender. They include this node's own. */
  private readonly rounds = new Map<Round, Map<NodeId, Values>>()
  /** The proposers whose values the node has learned in the rounds that it has ended. */
  private readonly known = new Set<NodeId>()
  /** The latest round in which the node has sent a message. */
  private round: Round = 0

  /** `mustWaitFor(other)` is true if the watched node's failure detector certainly does not suspect `other` now. */
  constructor(id: NodeId, nodes: readonly NodeId[], mustWaitFor: (id: NodeId) => boolean, check: Check) {
    this.id = id
    this.nodes = nodes
    this.mustWaitFor = mustWaitFor
    this.check = check
  }

  received(message: StrongMessage, from: NodeId): void {
    if (message.type === 'values') this.valuesIn(message.round).set(from, message.values)
  }

  sent(message: StrongMessage): void {
    if (message.type !== 'values') return
    const { round, values } = message

    if (round > this.round) {
      this.beginRound(round, values)
      return
    }

    // The node is repeating an earlier message, which must not have changed.
    const firstSent = this.valuesIn(round).get(this.id) ?? {}
    if (proposersOf(values) !== proposersOf(firstSent)) this.fail(`sends different values in round ${round}`)
  }

  decided(command: Command | undefined): void {
    const { nodes, round } = this
    // A single node sends nothing that could be checked.
    if (nodes.length === 1) return
    if (round !== nodes.length) {
      this.fail(`decides in round ${round} instead of ${nodes.length}`)
      return
    }
    this.checkHasWaited()

    const lastMessages = [...this.valuesIn(round).values()]
    const firstProposer = nodes.find((id) => lastMessages.every((values) => id in values))
    // Every message has that proposer's value, so any one of them will do.
    const expected = firstProposer === undefined ? undefined : lastMessages[0]?.[firstProposer]
    if (command?.checksum !== expected?.checksum) this.fail('does not decide the first value that all nodes know')
  }

  /** Checks the node's first message of a new round, in which it sends `values`. */
  private beginRound(round: Round, values: Values): void {
    if (round !== this.round + 1) this.fail(`goes from round ${this.round} to round ${round}`)
    if (round > 1) this.checkHasWaited()

    // In round 1, the node has only its own value to learn from.
    const sources = round === 1 ? [values] : [...this.valuesIn(round - 1).values()]
    const learned = sources.flatMap((message) => Object.keys(message)).filter((id) => !this.known.has(id))
    for (const id of learned) this.known.add(id)

    const mustSend = round === this.nodes.length ? [...this.known] : learned
    const withheld = mustSend.find((id) => !(id in values))
    if (withheld !== undefined) this.fail(`does not pass on ${withheld}'s value in round ${round}`)

    this.round = round
    this.valuesIn(round).set(this.id, values)
  }

  /** Checks that, in the round that it is ending, the node has heard from every node that it does not suspect. */
  private checkHasWaited(): void {
    // Record that the run has exercised the check.
    this.check.markInForce()

    const heard = this.valuesIn(this.round)
    const skipped = this.nodes.find((id) => !heard.has(id) && this.mustWaitFor(id))
    if (skipped !== undefined) this.fail(`ends round ${this.round} without ${skipped}, which it does not suspect`)
  }

  private valuesIn(round: Round): Map<NodeId, Values> {
    const values = this.rounds.get(round) ?? new Map<NodeId, Values>()
    this.rounds.set(round, values)
    return values
  }

  private fail(action: string): void {
    this.check.fail(`${this.id} ${action}`)
  }
}

function proposersOf(values: Values): string {
  return Object.keys(values).toSorted().join(' ')
}
