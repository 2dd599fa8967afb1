import type { Command, NodeId } from '../../core/index.ts'
import type { Round, StrongMessage, Values } from '../../protocols/chandra-toueg/index.ts'
import type { Check } from '../../simulator/index.ts'
import type { Referee } from '../simulation/referee.ts'

/** Checks each round of one node against the messages that it has received (figure 5 in the paper). */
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

    if (round > this.round) this.beginRound(round, values)
    else if (proposersOf(values) !== proposersOf(this.valuesIn(round).get(this.id) ?? {}))
      this.fail(`sends different values in round ${round}`)
  }

  decided(command: Command | undefined): void {
    const { nodes, round } = this
    // A single node sends nothing that could be checked.
    if (nodes.length === 1) return
    if (round !== nodes.length) return this.fail(`decides in round ${round} instead of ${nodes.length}`)
    this.checkWait()

    const all = [...this.valuesIn(round).values()]
    const first = nodes.find((id) => all.every((values) => id in values))
    const expected = first === undefined ? undefined : all[0]?.[first]
    if (command?.checksum !== expected?.checksum) this.fail('does not decide the first value that all nodes know')
  }

  private beginRound(round: Round, values: Values): void {
    if (round !== this.round + 1) this.fail(`goes from round ${this.round} to round ${round}`)
    if (round > 1) this.checkWait()

    const heard = round === 1 ? [values] : [...this.valuesIn(round - 1).values()]
    const learned = heard.flatMap((some) => Object.keys(some)).filter((id) => !this.known.has(id))
    for (const id of learned) this.known.add(id)

    const due = round === this.nodes.length ? [...this.known] : learned
    const withheld = due.find((id) => !(id in values))
    if (withheld !== undefined) this.fail(`does not pass on ${withheld}'s value in round ${round}`)

    this.round = round
    this.valuesIn(round).set(this.id, values)
  }

  private checkWait(): void {
    this.check.inForce()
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
