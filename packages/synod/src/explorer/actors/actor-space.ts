import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import type { Happening, Scene, Shows } from '../scene.ts'
import type { Independence, Property, Space } from '../space.ts'
import { Symmetry } from '../symmetry.ts'
import type { Cost } from './budget.ts'
import { checkSystem, hasLiveness } from './check-system.ts'
import { commutation } from './commutation.ts'
import { describeStep, ExcludedEvents, followSteps } from './event-selection.ts'
import type { LostRecords, NodeEvent } from './image.ts'
import { IrrelevanceCheck, IrrelevantEnvelopes } from './irrelevant-envelopes.ts'
import { NamesMatter } from './names.ts'
import { createNetwork, type Network } from './network.ts'
import { PropertyChecker } from './property-checker.ts'
import type { Envelope, EnvironmentOf, HistoryFold, MessageOf, Participant, System } from './system.ts'
import { Transitions, type Transition } from './transitions.ts'

/**
 * A state has a slot for each node, one for the history and one for the used part of the bounds, followed by the
 * network. Event `4e` delivers envelope e, `4e + 1` loses it, `4e + 3` delivers it and leaves a duplicate in flight,
 * and `4o + 2` is the local event o. This array is indexed by an event's last two bits.
 */
const fates = ['delivered', 'lost', undefined, 'doubled'] as const

/**
 * The state space of a `System`: nodes that run a protocol class, and the messages between them. Pass it to `search`,
 * `searchWithSleepSets` or `randomWalk`.
 */
export class ActorSpace<P extends Participant, Env extends EnvironmentOf<P>, History> implements Space, Shows {
  readonly properties: readonly Property[]
  readonly independence: Independence | undefined
  readonly representative: ((state: Int32Array) => Int32Array) | undefined
  private readonly system: System<P, Env, History>
  private readonly transitions: Transitions<P, Env, History>
  private readonly network: Network
  private readonly checker: PropertyChecker<P, Env, History>
  private readonly irrelevantEnvelopes: IrrelevantEnvelopes<P, Env, History> | undefined
  private readonly irrelevanceCheck: IrrelevanceCheck<P, Env, History> | undefined
  /** Undefined while the events of `before` run, because those are never excluded. */
  private excluded: ExcludedEvents | undefined
  private readonly histories = new Interner<History>()
  private readonly recorded = new PairMap()
  private readonly historySlot: number
  private readonly budgetSlot: number
  private readonly bits: number
  /** Whether a delivery without any effect is a transition. */
  private readonly countsAll: boolean
  private readonly list: number[] = []
  private next: Int32Array
  private beyond = 0

  constructor(system: System<P, Env, History>) {
    checkSystem(system)
    const nodes = system.nodes.length
    this.system = system
    this.transitions = new Transitions(system)
    this.historySlot = nodes
    this.budgetSlot = nodes + 1
    const { envelopes } = this.transitions
    const pairs = nodes * nodes
    const slots = createNetwork(system.network, { slot: 0, bits: 0 }, envelopes, pairs).slots
    this.bits = nodes + 2 + slots
    this.network = createNetwork(system.network, { slot: nodes + 2, bits: this.bits }, envelopes, pairs)
    // If an ignored message stayed in flight, fairness would deliver it again when it is no longer ignored.
    this.countsAll = this.network.countsAll || system.everyDelivery === true || hasLiveness(system)
    this.checker = new PropertyChecker(system, this.transitions, this.histories)
    this.properties = this.checker.properties
    if (system.dead !== undefined) {
      const irrelevantEnvelopes = new IrrelevantEnvelopes(system, this.transitions, this.bits)
      if (system.prove === true) this.irrelevanceCheck = new IrrelevanceCheck(this.transitions, irrelevantEnvelopes)
      else this.irrelevantEnvelopes = irrelevantEnvelopes
    }
    this.next = new Int32Array(this.bits)
    const symmetry = system.symmetric === true ? this.symmetryOf(system) : undefined
    this.representative = symmetry && ((state) => symmetry.canonical(state))
    this.independence = commutation(system, this.transitions)
    if (system.history === undefined) return
    const { initial } = system.history
    this.compareHistories(initial, () => initial)
    this.histories.number(initial)
  }

  get nodes(): readonly NodeId[] {
    return this.system.nodes
  }

  get width(): number {
    return this.bits + (this.system.network === 'ordered' ? 0 : (this.transitions.envelopes.size + 31) >>> 5)
  }

  starts(visit: (state: Int32Array) => void): void {
    const state = new Int32Array(this.width)
    for (const slot of this.system.nodes.keys()) state[slot] = this.transitions.neverStarted(slot)

    this.excluded = undefined
    const prepared: Int32Array[] = []
    this.startFrom(0, state, (begun) => prepared.push(this.follow(begun)))

    const patterns = this.system.bounds?.excluded
    if (patterns !== undefined) this.excluded = new ExcludedEvents(patterns, (event) => this.eventText(event))
    for (const start of prepared) visit(this.withoutExcluded(start))
  }

  /** All nodes start before anything else happens, one after the other. */
  private startFrom(slot: number, state: Int32Array, visit: (state: Int32Array) => void): void {
    if (slot === this.system.nodes.length) return visit(state)
    for (const transition of this.transitions.firstStarts(slot)) {
      this.begin(state)
      this.apply(slot, transition)
      this.startFrom(slot + 1, this.next.slice(), visit)
    }
  }

  /** The state after the events of `before`. */
  private follow(begun: Int32Array): Int32Array {
    const { before = [], bounds: { losses = 0 } = {} } = this.system
    return followSteps(begun, before, {
      eventText: (event) => this.eventText(event),
      successors: (state, visit) => {
        this.expand(state, visit)
        if (losses === 0) this.lose(state, this.ready(state), visit)
      },
    })
  }

  /** Loses the messages that `before` has left in flight, and whose delivery is excluded. */
  private withoutExcluded(state: Int32Array): Int32Array {
    const { excluded } = this
    if (excluded === undefined) return state

    for (;;) {
      const count = this.ready(state)
      const envelope = this.list.slice(0, count).find((ready) => excluded.has(4 * ready))
      if (envelope === undefined) return state
      this.network.lose(state, envelope)
    }
  }

  successors(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const { irrelevanceCheck } = this
    if (irrelevanceCheck === undefined) return this.expand(state, visit)
    irrelevanceCheck.examine(state, this.list.slice(0, this.ready(state)))
    this.expand(state, (next, event) => {
      irrelevanceCheck.after(next)
      visit(next, event)
    })
  }

  private expand(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const { list, transitions, network, countsAll } = this
    const { losses = 0 } = this.system.bounds ?? {}
    const count = this.ready(state)
    for (let i = 0; i < count; i++) {
      const envelope = list[i] ?? 0
      const slot = transitions.envelopes.to(envelope)
      const outcomes = transitions.delivery(state[slot] ?? 0, envelope)
      for (let o = 0; o < outcomes.length; o++) {
        const outcome = outcomes[o]
        if (outcome === undefined || (outcome.idle && !countsAll) || this.isBeyond(outcome)) continue
        this.begin(state)
        network.deliver(this.next, envelope)
        this.apply(slot, outcome)
        visit(this.next, 4 * envelope)
      }
    }
    if (losses !== 0) this.lose(state, count, visit)
    if (transitions.budget.duplicate !== undefined) this.duplicate(state, count, transitions.budget.duplicate, visit)
    for (let slot = 0; slot < this.historySlot; slot++) this.happen(state, slot, visit)
  }

  judge(state: Int32Array, open: number): number {
    const sent = this.checker.readsNetwork(open) ? this.inFlight(state) : []
    return this.checker.check(state, open, sent)
  }

  due(state: Int32Array): readonly number[] {
    const { transitions, list } = this
    const count = this.ready(state)
    const isDeliverable = (envelope: number): boolean =>
      transitions.delivery(state[transitions.envelopes.to(envelope)] ?? 0, envelope).length > 0
    const spent = state[this.budgetSlot] ?? 0
    const local = this.system.nodes.flatMap((_, slot) => dueLocalEvents(transitions, state[slot] ?? 0, spent))
    const deliveries = list.slice(0, count).filter(isDeliverable)
    return [...deliveries.map((envelope) => 4 * envelope), ...local.map((own) => 4 * own + 2)]
  }

  finding(state: Int32Array, property: number): string {
    return this.checker.text(state, property)
  }

  eventText(event: number): string {
    const { transitions } = this
    const number = event >>> 2
    if ((event & 3) === 0) return eventText.delivery(transitions.envelopes.value(number))
    if ((event & 3) === 1) return eventText.loss(transitions.envelopes.value(number))
    if ((event & 3) === 3) return eventText.duplicate(transitions.envelopes.value(number))
    const { slot, event: own } = transitions.localEvent(number)
    return eventText.own(this.system.nodes[slot] ?? '', own, this.system.bounds?.inputs ?? [])
  }

  happening(event: number): Happening {
    const text = this.eventText(event)
    if ((event & 3) === 2) return { text }
    const envelope = this.transitions.envelopes.value(event >>> 2)
    return { text, delivery: { envelope, fate: fates[event & 3] ?? 'delivered' } }
  }

  scene(state: Int32Array): Scene {
    const nodes = this.system.nodes.map((_, slot) => this.transitions.view(state[slot] ?? 0))
    const past = this.system.history && { history: this.histories.value(state[this.historySlot] ?? 0) }
    return { nodes, messages: this.inFlight(state), ...past }
  }

  /** Returns the node on which an event happens, or undefined for the loss of a message. */
  actor(event: number): NodeId | undefined {
    const { transitions, system } = this
    if ((event & 3) === 1) return undefined
    const slot = (event & 3) !== 2 ? transitions.envelopes.to(event >>> 2) : transitions.localEvent(event >>> 2).slot
    return system.nodes[slot]
  }

  stateText(state: Int32Array): string {
    const images = this.system.nodes.map((id, slot) => `${id} ${encode(this.transitions.image(state[slot] ?? 0))}`)
    const sent = this.inFlight(state).map(({ from, to, message }) => `${from} to ${to} ${encode(message)}`)
    return [...images, ...sent].join('\n')
  }

  leftOut(): readonly string[] {
    const { transitions } = this
    const { bounds = {}, before = [] } = this.system
    const excluded = transitions.budget.leftOut()
    if (before.length > 0) excluded.push(`runs that begin otherwise than: ${before.map(describeStep).join('; ')}`)
    if (bounds.excluded !== undefined) excluded.push(`these events: ${bounds.excluded.map(describeStep).join('; ')}`)
    if (this.beyond > 0)
      excluded.push(`${this.beyond} transitions beyond ${bounds.withinText ?? 'the bound on states'}`)
    if (bounds.crashes === undefined || bounds.crashes === 0) {
      const exception =
        bounds.damage === undefined ? '' : `, except that ${bounds.damage.node} may restart once with a damaged disk`
      excluded.push(`crashes${exception}`)
    }
    if (this.system.recovers === false) excluded.push('restarts')
    if (bounds.losses === undefined && hasLiveness(this.system)) excluded.push('losses')
    else if (bounds.losses === undefined)
      excluded.push('losses, but for this: a message that is never delivered is as good as lost')
    if (this.system.network !== 'duplicating' && transitions.budget.duplicate === undefined)
      excluded.push('messages that arrive twice')
    if (bounds.firesText !== undefined) excluded.push(bounds.firesText)
    if (this.system.sync === 'at once') excluded.push('disks that are late: what is persisted is durable at once')
    return excluded
  }

  statistics(): Readonly<Record<string, number>> {
    const { runs, lookups, size, envelopes } = this.transitions
    return {
      'handler runs': runs,
      transitions: lookups,
      'node states': size,
      messages: envelopes.size,
      histories: this.histories.size,
      situations: this.checker.situations,
    }
  }

  /** Fills `list` with the envelopes that may be delivered. */
  private ready(state: Int32Array): number {
    const { list, transitions } = this
    const count = this.network.ready(state, list)
    const { deliveryOrder } = this.system
    if (deliveryOrder === undefined) return count
    const { envelopes } = transitions
    const sorted = list.slice(0, count).toSorted((a, b) => deliveryOrder(envelopes.value(a), envelopes.value(b)))
    for (const [i, envelope] of sorted.entries()) list[i] = envelope
    return count
  }

  private happen(state: Int32Array, slot: number, visit: (next: Int32Array, event: number) => void): void {
    const { transitions, budgetSlot } = this
    const component = state[slot] ?? 0
    const own = transitions.localEvents(component)
    for (let i = 0; i < own.length; i++) {
      const happening = own[i]
      if (happening === undefined) continue
      const { number, cost } = happening
      if (this.excluded?.has(4 * number + 2) === true) continue
      if (cost !== undefined && !transitions.budget.affords(state[budgetSlot] ?? 0, cost)) continue
      const outcomes = transitions.of(happening, component)
      for (let o = 0; o < outcomes.length; o++) {
        const outcome = outcomes[o]
        if (outcome === undefined || outcome.idle || this.isBeyond(outcome)) continue
        this.begin(state)
        if (cost !== undefined) this.next[budgetSlot] = (this.next[budgetSlot] ?? 0) + (1 << cost.shift)
        // Messages of a node to itself are in its memory, and are lost with it.
        if (happening.isCrash) this.network.losePair(this.next, slot * this.historySlot + slot)
        this.apply(slot, outcome)
        visit(this.next, 4 * number + 2)
      }
    }
  }

  private lose(state: Int32Array, count: number, visit: (next: Int32Array, event: number) => void): void {
    const { budget } = this.transitions
    const cost = budget.loss
    if (cost !== undefined && count > 0 && !budget.affords(state[this.budgetSlot] ?? 0, cost)) return
    for (let i = 0; i < count; i++) {
      const envelope = this.list[i] ?? 0
      this.begin(state)
      this.network.lose(this.next, envelope)
      if (cost !== undefined) this.next[this.budgetSlot] = (this.next[this.budgetSlot] ?? 0) + (1 << cost.shift)
      visit(this.next, 4 * envelope + 1)
    }
  }

  /** Deliveries that leave a duplicate in flight. */
  private duplicate(
    state: Int32Array,
    count: number,
    cost: Cost,
    visit: (next: Int32Array, event: number) => void,
  ): void {
    const { transitions, budgetSlot } = this
    if (count > 0 && !transitions.budget.affords(state[budgetSlot] ?? 0, cost)) return
    for (const envelope of this.list.slice(0, count)) {
      const slot = transitions.envelopes.to(envelope)
      for (const outcome of transitions.delivery(state[slot] ?? 0, envelope)) {
        if (outcome.idle || this.isBeyond(outcome)) continue
        this.begin(state)
        this.next[budgetSlot] = (this.next[budgetSlot] ?? 0) + (1 << cost.shift)
        this.apply(slot, outcome)
        visit(this.next, 4 * envelope + 3)
      }
    }
  }

  private isBeyond({ beyond }: Transition): boolean {
    if (beyond) this.beyond++
    return beyond
  }

  /** The next state begins as a copy of this one. */
  private begin(state: Int32Array): void {
    if (this.next.length < this.width) this.next = new Int32Array(this.width)
    const { next } = this
    // For about ten integers, a loop is faster than calling `set` and `fill`.
    const known = Math.min(state.length, next.length)
    for (let i = 0; i < known; i++) next[i] = state[i] ?? 0
    for (let i = known; i < next.length; i++) next[i] = 0
  }

  private apply(slot: number, transition: Transition): void {
    const { component, sends, outputs } = transition
    const before = this.next[slot] ?? 0
    this.next[slot] = component
    if (outputs >= 0) this.record(outputs)
    const { irrelevantEnvelopes, network } = this
    if (irrelevantEnvelopes !== undefined) irrelevantEnvelopes.drop(this.next, before, transition)
    for (let i = 0; i < sends.length; i++) {
      const envelope = sends[i] ?? 0
      const isDead = irrelevantEnvelopes?.has(this.next, envelope) === true
      const isExcluded = this.excluded?.has(4 * envelope) === true
      if (!isDead && !isExcluded) this.next = network.put(this.next, envelope)
    }
  }

  private record(outputs: number): void {
    if (this.system.history === undefined) return
    const before = this.next[this.historySlot] ?? 0
    const after = this.recorded.get(before, outputs)
    this.next[this.historySlot] = after < 0 ? this.fold(this.system.history, before, outputs) : after
  }

  private fold(history: HistoryFold<History>, before: number, outputs: number): number {
    const [calls, past] = [this.transitions.outputs.value(outputs), this.histories.value(before)]
    const record = (renamed: <T>(value: T) => T): History => renamed(calls).reduce(history.record, renamed(past))
    const recorded = record((value) => value)
    this.compareHistories(recorded, record)
    const after = this.histories.number(recorded)
    this.recorded.set(before, outputs, after)
    return after
  }

  /** Checks that the history of renamed nodes is the renamed history. */
  private compareHistories(history: History, under: (renamed: <T>(value: T) => T) => History): void {
    for (const names of this.transitions.renamings)
      if (encode(under((value) => names.in(value))) !== encode(names.in(history)))
        throw new NamesMatter('symmetry cannot be used: the history depends on node names')
  }

  /** Builds the symmetry reduction over all permutations of the nodes. */
  private symmetryOf({ network }: System<P, Env, History>): Symmetry {
    if (network !== 'set' && network !== 'multiset')
      throw new RangeError(`symmetry requires a set or multiset network, not ${network}`)
    const { transitions, histories, historySlot } = this
    const renamings = transitions.renamings.map((names) => {
      return {
        slot: (slot: number) => names.slot(slot),
        component: (number: number, slot: number) => {
          if (slot < historySlot) return transitions.component(names.slot(slot), names.image(transitions.image(number)))
          if (slot > historySlot || histories.size === 0) return number
          return histories.number(names.in(histories.value(number)))
        },
        item: (envelope: number) => transitions.envelopes.renamed(envelope, names),
      }
    })
    return new Symmetry(this.bits, renamings)
  }

  private inFlight(state: Int32Array): Envelope<MessageOf<P>>[] {
    const list: number[] = []
    const count = this.network.ready(state, list)
    return list.slice(0, count).map((envelope) => this.transitions.envelopes.value(envelope))
  }
}

/**
 * Returns the local events of a node that a fair run cannot postpone forever. A timeout is due even if the bounds
 * exclude it, so that a run which ends at a bound is not mistaken for a deadlock. `spent` is the used budget.
 */
function dueLocalEvents<P extends Participant, Env extends EnvironmentOf<P>, History>(
  transitions: Transitions<P, Env, History>,
  component: number,
  spent: number,
): number[] {
  const others = transitions.localEvents(component).filter(({ number, cost }) => {
    const { type } = transitions.localEvent(number).event
    if (type === 'input') return cost !== undefined && transitions.budget.affords(spent, cost)
    return type === 'sync' || type === 'restart'
  })
  // An event that may have no effect can happen forever without leaving the state.
  return [...transitions.timeouts(component), ...others.map(({ number }) => number)].filter(
    (own) => !transitions.happening(component, own).some(({ idle }) => idle),
  )
}

/** The texts of events. Replay files identify events by these texts, so they must not change. */
const eventText = {
  delivery: ({ from, to, message }: Envelope<unknown>): string => `${to} receives ${encode(message)} from ${from}`,
  duplicate: (envelope: Envelope<unknown>): string => `${eventText.delivery(envelope)}, and not for the last time`,
  loss: ({ from, to, message }: Envelope<unknown>): string => `${encode(message)} from ${from} to ${to} is lost`,
  records: ({ count, later }: LostRecords): string =>
    later === 0 ? `its newest ${count} records` : `the ${count} records before its newest ${later}`,
  own: (node: NodeId, event: NodeEvent<unknown>, inputs: readonly { readonly name: string }[]): string => {
    switch (event.type) {
      case 'timeout':
        return `${node}: the timer ${event.timer} fires`
      case 'input':
        return `${node} is asked to ${inputs[event.input]?.name ?? ''}`
      case 'sync':
        return `${node}: what was written is durable`
      case 'crash':
        return `${node} crashes`
      case 'restart':
        return `${node} starts`
      case 'damage':
        return `${node} restarts without ${eventText.records(event)}`
      case 'deliver':
        return eventText.delivery({ from: event.from, to: node, message: event.message })
    }
  },
}
