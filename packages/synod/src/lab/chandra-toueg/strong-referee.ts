import type { Command, NodeId } from '../../core/index.ts'
import type { Round, StrongMessage, Values } from '../../protocols/chandra-toueg/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

/**
 * Checks each round of one simulated node against the messages that it has received (figure 5 in Chandra and Toueg's
 * paper).
 *
 * With n nodes, a node relays the values that it has newly learned for n − 1 rounds, and sends all that it knows in
 * round n. It ends a round once it has heard from every node that it does not suspect. Then it decides the first value
 * that all messages of round n contain. `Values` maps each proposer to its value.
 */
export class StrongReferee implements Referee<StrongMessage, never> {
  private readonly id: NodeId
  private readonly nodes: readonly NodeId[]
  private readonly mustWaitFor: (id: NodeId) => boolean
  private readonly check: Check
  /** The values of each round by sender, including this node. */
  private readonly rounds = new Map<Round, Map<NodeId, Values>>()
  /** The proposers whose values the node has learned in the rounds that it has ended. */
  private readonly known = new Set<NodeId>()
  private round: Round = 0

  /** `mustWaitFor` returns true for a node that the detector cannot be suspecting. */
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
    this.checkWait()

    const lastMessages = [...this.valuesIn(round).values()]
    const firstProposer = nodes.find((id) => lastMessages.every((values) => id in values))
    const expected = firstProposer === undefined ? undefined : lastMessages[0]?.[firstProposer]
    if (command?.checksum !== expected?.checksum) this.fail('does not decide the first value that all nodes know')
  }

  private beginRound(round: Round, values: Values): void {
    if (round !== this.round + 1) this.fail(`goes from round ${this.round} to round ${round}`)
    if (round > 1) this.checkWait()

    const heard = round === 1 ? [values] : [...this.valuesIn(round - 1).values()]
    const learned = heard.flatMap((message) => Object.keys(message)).filter((id) => !this.known.has(id))
    for (const id of learned) this.known.add(id)

    const due = round === this.nodes.length ? [...this.known] : learned
    const withheld = due.find((id) => !(id in values))
    if (withheld !== undefined) this.fail(`does not pass on ${withheld}'s value in round ${round}`)

    this.round = round
    this.valuesIn(round).set(this.id, values)
  }

  /** Checks that the node has waited for every node that it does not suspect. */
  private checkWait(): void {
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
