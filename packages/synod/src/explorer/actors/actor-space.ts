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
import { eventId, eventKind, kindOf, subjectOf } from './event-ids.ts'
import { describeStep, ExcludedEvents, followSteps } from './event-selection.ts'
import type { LostRecords, NodeEvent } from './image.ts'
import { IrrelevanceCheck, IrrelevantEnvelopes } from './irrelevant-envelopes.ts'
import { NamesMatter } from './names.ts'
import { createNetwork, type Network } from './network.ts'
import { PropertyChecker } from './property-checker.ts'
import type { Envelope, EnvironmentOf, HistoryFold, MessageOf, Participant, System } from './system.ts'
import { Transitions, type Transition } from './transitions.ts'

/** What becomes of the message, indexed by `eventKind`. A local event has no message. */
const fates = ['delivered', 'lost', undefined, 'doubled'] as const

/**
 * The state space of a `System`: nodes that run a protocol class, and the messages between them. Pass it to `search`,
 * `searchWithSleepSets` or `randomWalk`.
 *
 * A state is an array of integers, most of which are the IDs of interned values:
 *
 * ```text
 * node 0 | … | node n - 1 | history | used budget | the network's slots | a bit for each envelope in flight
 * ```
 *
 * A node's slot holds a _component_: the ID of its memory, timers and disk. An _envelope_ is a message with its sender
 * and recipient. The _budget_ counts the events that are bounded, such as crashes. To compute a successor, this class
 * copies the state, looks up the event's effect on one node in a cache, and applies that effect to the copy.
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
  /** Maps a history and the outputs of an event to the next history. */
  private readonly nextHistories = new PairMap()
  private readonly historySlot: number
  private readonly budgetSlot: number
  /** The index at which a state's bit set of envelopes begins. */
  private readonly bitsStart: number
  /** Whether an _idle_ delivery, which has no effect on its recipient, counts as a transition. */
  private readonly countsIdleDeliveries: boolean
  /** The envelopes that `listDeliverable` found last. The array is reused, so it may have stale entries at its end. */
  private readonly deliverable: number[] = []
  /** The successor that is being built. The array is reused. */
  private next: Int32Array
  /** The number of transitions that were skipped because they lead beyond the bounds. */
  private skippedTransitions = 0

  constructor(system: System<P, Env, History>) {
    checkSystem(system)

    const nodes = system.nodes.length
    this.system = system
    this.transitions = new Transitions(system)
    this.historySlot = nodes
    this.budgetSlot = nodes + 1

    const { envelopes } = this.transitions
    const pairs = nodes * nodes
    const networkSlot = nodes + 2
    // The bit set follows the network's slots, so a throwaway network is asked how many slots it needs.
    const { slots } = createNetwork(system.network, { slot: 0, bits: 0 }, envelopes, pairs)
    this.bitsStart = networkSlot + slots
    this.network = createNetwork(system.network, { slot: networkSlot, bits: this.bitsStart }, envelopes, pairs)
    // If an ignored message stayed in flight, fairness would deliver it again when it is no longer ignored.
    this.countsIdleDeliveries = this.network.countsAll || system.everyDelivery === true || hasLiveness(system)

    this.checker = new PropertyChecker(system, this.transitions, this.histories)
    this.properties = this.checker.properties

    // `dead` selects the messages that can no longer affect their recipient. They are dropped, or with `prove` they
    // stay in flight, so that the search can check that they really have no effect.
    if (system.dead !== undefined) {
      const irrelevantEnvelopes = new IrrelevantEnvelopes(system, this.transitions, this.bitsStart)
      if (system.prove === true) this.irrelevanceCheck = new IrrelevanceCheck(this.transitions, irrelevantEnvelopes)
      else this.irrelevantEnvelopes = irrelevantEnvelopes
    }

    this.next = new Int32Array(this.bitsStart)
    const symmetry = system.symmetric === true ? this.symmetryOf(system) : undefined
    this.representative = symmetry && ((state) => symmetry.canonical(state))
    this.independence = commutation(system, this.transitions)

    if (system.history !== undefined) {
      // The initial history gets ID 0, which a new state already holds.
      const { initial } = system.history
      this.checkHistorySymmetry(initial, () => initial)
      this.histories.number(initial)
    }
  }

  get nodes(): readonly NodeId[] {
    return this.system.nodes
  }

  get width(): number {
    // An ordered network keeps its queues in slots, and has no bit set.
    if (this.system.network === 'ordered') return this.bitsStart

    const bitWords = (this.transitions.envelopes.size + 31) >>> 5
    return this.bitsStart + bitWords
  }

  starts(visit: (state: Int32Array) => void): void {
    const state = new Int32Array(this.width)
    for (const slot of this.system.nodes.keys()) state[slot] = this.transitions.neverStarted(slot)

    this.excluded = undefined
    const prepared: Int32Array[] = []
    this.startFrom(0, state, (begun) => prepared.push(this.runBefore(begun)))

    const patterns = this.system.bounds?.excluded
    if (patterns !== undefined) this.excluded = new ExcludedEvents(patterns, (event) => this.eventText(event))
    for (const start of prepared) visit(this.withoutExcluded(start))
  }

  /** Starts the nodes from `slot` on, one after the other, and visits each state that their random choices lead to. */
  private startFrom(slot: number, state: Int32Array, visit: (state: Int32Array) => void): void {
    if (slot === this.system.nodes.length) {
      visit(state)
      return
    }

    for (const transition of this.transitions.firstStarts(slot)) {
      this.copyToNext(state)
      this.apply(slot, transition)
      this.startFrom(slot + 1, this.next.slice(), visit)
    }
  }

  /** Returns the state after the events of `System.before`. */
  private runBefore(begun: Int32Array): Int32Array {
    const before = this.system.before ?? []
    const losses = this.system.bounds?.losses ?? 0

    return followSteps(begun, before, {
      eventText: (event) => this.eventText(event),
      successors: (state, visit) => {
        this.expand(state, visit)
        // These steps may lose messages even if the bounds allow no loss.
        if (losses === 0) this.visitLosses(state, this.listDeliverable(state), visit)
      },
    })
  }

  /** Loses the messages that `before` has left in flight, and whose delivery is excluded. */
  private withoutExcluded(state: Int32Array): Int32Array {
    const { excluded } = this
    if (excluded === undefined) return state

    for (;;) {
      const count = this.listDeliverable(state)
      const envelope = this.deliverable.slice(0, count).find((id) => excluded.has(eventId(eventKind.delivery, id)))
      if (envelope === undefined) return state
      this.network.lose(state, envelope)
    }
  }

  successors(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const { irrelevanceCheck } = this
    if (irrelevanceCheck === undefined) {
      this.expand(state, visit)
      return
    }

    const count = this.listDeliverable(state)
    irrelevanceCheck.examine(state, this.deliverable.slice(0, count))
    this.expand(state, (next, event) => {
      irrelevanceCheck.after(next)
      visit(next, event)
    })
  }

  /** Visits the successors by deliveries, losses, duplicates and local events. This is the search's inner loop. */
  private expand(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const { deliverable, transitions, network, countsIdleDeliveries } = this
    const { losses = 0 } = this.system.bounds ?? {}
    const count = this.listDeliverable(state)

    for (let i = 0; i < count; i++) {
      const envelope = deliverable[i] ?? 0
      const slot = transitions.envelopes.to(envelope)
      const outcomes = transitions.delivery(state[slot] ?? 0, envelope)
      for (let o = 0; o < outcomes.length; o++) {
        const outcome = outcomes[o]
        if (outcome === undefined) continue
        if (outcome.idle && !countsIdleDeliveries) continue
        if (this.skipIfBeyond(outcome)) continue

        this.copyToNext(state)
        network.deliver(this.next, envelope)
        this.apply(slot, outcome)
        visit(this.next, eventId(eventKind.delivery, envelope))
      }
    }

    if (losses !== 0) this.visitLosses(state, count, visit)
    const duplicateCost = transitions.budget.duplicate
    if (duplicateCost !== undefined) this.visitDuplicates(state, count, duplicateCost, visit)
    // The nodes take the slots before the history.
    for (let slot = 0; slot < this.historySlot; slot++) this.visitLocalEvents(state, slot, visit)
  }

  /** Returns the properties among `open` that this state decides. Both are bit masks, as `Space.judge` describes. */
  judge(state: Int32Array, open: number): number {
    const sent = this.checker.readsNetwork(open) ? this.inFlight(state) : []
    return this.checker.check(state, open, sent)
  }

  /** A fair run must eventually deliver each message whose recipient is up, and take the nodes' due local events. */
  due(state: Int32Array): readonly number[] {
    const { transitions, deliverable } = this
    const count = this.listDeliverable(state)
    const isDeliverable = (envelope: number): boolean =>
      transitions.delivery(state[transitions.envelopes.to(envelope)] ?? 0, envelope).length > 0

    const spent = state[this.budgetSlot] ?? 0
    const local = this.system.nodes.flatMap((_, slot) => dueLocalEvents(transitions, state[slot] ?? 0, spent))
    const deliveries = deliverable.slice(0, count).filter(isDeliverable)
    return [
      ...deliveries.map((envelope) => eventId(eventKind.delivery, envelope)),
      ...local.map((localEvent) => eventId(eventKind.local, localEvent)),
    ]
  }

  finding(state: Int32Array, property: number): string {
    return this.checker.text(state, property)
  }

  eventText(event: number): string {
    const { transitions } = this
    const kind = kindOf(event)
    const subject = subjectOf(event)
    if (kind === eventKind.delivery) return eventText.delivery(transitions.envelopes.value(subject))
    if (kind === eventKind.loss) return eventText.loss(transitions.envelopes.value(subject))
    if (kind === eventKind.duplicate) return eventText.duplicate(transitions.envelopes.value(subject))

    const local = transitions.localEvent(subject)
    return eventText.local(transitions.nodeAt(local.slot), local.event, this.system.bounds?.inputs ?? [])
  }

  happening(event: number): Happening {
    const text = this.eventText(event)
    if (kindOf(event) === eventKind.local) return { text }

    const envelope = this.transitions.envelopes.value(subjectOf(event))
    return { text, delivery: { envelope, fate: fates[kindOf(event)] ?? 'delivered' } }
  }

  scene(state: Int32Array): Scene {
    const nodes = this.system.nodes.map((_, slot) => this.transitions.view(state[slot] ?? 0))
    const messages = this.inFlight(state)
    if (this.system.history === undefined) return { nodes, messages }

    return { nodes, messages, history: this.histories.value(state[this.historySlot] ?? 0) }
  }

  /** Returns the node on which an event happens, or undefined for the loss of a message. */
  actor(event: number): NodeId | undefined {
    const { transitions, system } = this
    const kind = kindOf(event)
    if (kind === eventKind.loss) return undefined

    const subject = subjectOf(event)
    const slot = kind === eventKind.local ? transitions.localEvent(subject).slot : transitions.envelopes.to(subject)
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

    if (this.skippedTransitions > 0)
      excluded.push(`${this.skippedTransitions} transitions beyond ${bounds.withinText ?? 'the bound on states'}`)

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

  /** Fills `deliverable` with the envelopes that may be delivered, and returns their number. */
  private listDeliverable(state: Int32Array): number {
    const { deliverable, transitions } = this
    const count = this.network.ready(state, deliverable)
    const { deliveryOrder } = this.system
    if (deliveryOrder === undefined) return count

    const { envelopes } = transitions
    const sorted = deliverable.slice(0, count).toSorted((a, b) => deliveryOrder(envelopes.value(a), envelopes.value(b)))
    for (const [i, envelope] of sorted.entries()) deliverable[i] = envelope
    return count
  }

  /** Visits the successors by the local events of one node. */
  private visitLocalEvents(state: Int32Array, slot: number, visit: (next: Int32Array, event: number) => void): void {
    const { transitions, budgetSlot } = this
    const component = state[slot] ?? 0
    const localEvents = transitions.localEvents(component)

    for (let i = 0; i < localEvents.length; i++) {
      const happening = localEvents[i]
      if (happening === undefined) continue
      const { number, cost } = happening
      const event = eventId(eventKind.local, number)
      if (this.excluded?.has(event) === true) continue
      if (cost !== undefined && !transitions.budget.affords(state[budgetSlot] ?? 0, cost)) continue

      const outcomes = transitions.transitionsOf(happening, component)
      for (let o = 0; o < outcomes.length; o++) {
        const outcome = outcomes[o]
        if (outcome === undefined || outcome.idle || this.skipIfBeyond(outcome)) continue

        this.copyToNext(state)
        if (cost !== undefined) this.spend(cost)
        if (happening.isCrash) {
          // Messages of a node to itself are in its memory, and are lost with it.
          const nodeCount = this.historySlot
          this.network.losePair(this.next, slot * nodeCount + slot)
        }
        this.apply(slot, outcome)
        visit(this.next, event)
      }
    }
  }

  /** Visits the successors that lose one of the first `count` envelopes in `deliverable`. */
  private visitLosses(state: Int32Array, count: number, visit: (next: Int32Array, event: number) => void): void {
    const { budget } = this.transitions
    const cost = budget.loss
    if (cost !== undefined && count > 0 && !budget.affords(state[this.budgetSlot] ?? 0, cost)) return

    for (let i = 0; i < count; i++) {
      const envelope = this.deliverable[i] ?? 0
      this.copyToNext(state)
      this.network.lose(this.next, envelope)
      if (cost !== undefined) this.spend(cost)
      visit(this.next, eventId(eventKind.loss, envelope))
    }
  }

  /** Visits the successors by deliveries that leave a duplicate in flight. */
  private visitDuplicates(
    state: Int32Array,
    count: number,
    cost: Cost,
    visit: (next: Int32Array, event: number) => void,
  ): void {
    const { transitions, budgetSlot } = this
    if (count > 0 && !transitions.budget.affords(state[budgetSlot] ?? 0, cost)) return

    for (const envelope of this.deliverable.slice(0, count)) {
      const slot = transitions.envelopes.to(envelope)
      for (const outcome of transitions.delivery(state[slot] ?? 0, envelope)) {
        if (outcome.idle || this.skipIfBeyond(outcome)) continue
        this.copyToNext(state)
        this.spend(cost)
        this.apply(slot, outcome)
        visit(this.next, eventId(eventKind.duplicate, envelope))
      }
    }
  }

  /** Counts a bounded event in the next state's budget. */
  private spend(cost: Cost): void {
    const { next, budgetSlot } = this
    next[budgetSlot] = (next[budgetSlot] ?? 0) + (1 << cost.shift)
  }

  /** Returns whether a transition leads beyond the bounds. If so, it is counted for `leftOut`. */
  private skipIfBeyond({ beyond }: Transition): boolean {
    if (beyond) this.skippedTransitions++
    return beyond
  }

  /** The next state begins as a copy of this one. */
  private copyToNext(state: Int32Array): void {
    if (this.next.length < this.width) this.next = new Int32Array(this.width)
    const { next } = this

    // For about ten integers, a loop is faster than calling `set` and `fill`.
    const known = Math.min(state.length, next.length)
    for (let i = 0; i < known; i++) next[i] = state[i] ?? 0
    for (let i = known; i < next.length; i++) next[i] = 0
  }

  /** Applies a node's transition to the next state: its new component, its outputs, and the messages that it sends. */
  private apply(slot: number, transition: Transition): void {
    const { component, sends, outputs } = transition
    const before = this.next[slot] ?? 0
    this.next[slot] = component
    // `outputs` is the ID of the node's calls to `decide` and the like, or -1 if it made none.
    if (outputs >= 0) this.record(outputs)

    const { irrelevantEnvelopes, network } = this
    if (irrelevantEnvelopes !== undefined) irrelevantEnvelopes.drop(this.next, before, transition)

    for (let i = 0; i < sends.length; i++) {
      const envelope = sends[i] ?? 0
      const isDead = irrelevantEnvelopes?.has(this.next, envelope) === true
      const isExcluded = this.excluded?.has(eventId(eventKind.delivery, envelope)) === true
      if (!isDead && !isExcluded) this.next = network.put(this.next, envelope)
    }
  }

  /** Adds an event's outputs to the next state's history. */
  private record(outputs: number): void {
    if (this.system.history === undefined) return

    const before = this.next[this.historySlot] ?? 0
    const after = this.nextHistories.get(before, outputs)
    // The cache returns -1 if it has no entry.
    this.next[this.historySlot] = after < 0 ? this.fold(this.system.history, before, outputs) : after
  }

  /** Computes and caches the history that follows `before` and the outputs. All three are IDs. */
  private fold(history: HistoryFold<History>, before: number, outputs: number): number {
    const calls = this.transitions.outputs.value(outputs)
    const past = this.histories.value(before)
    const foldRenamed = (rename: <T>(value: T) => T): History => rename(calls).reduce(history.record, rename(past))
    const recorded = foldRenamed((value) => value)
    this.checkHistorySymmetry(recorded, foldRenamed)

    const after = this.histories.number(recorded)
    this.nextHistories.set(before, outputs, after)
    return after
  }

  /** Checks that the history of renamed nodes is the renamed history. */
  private checkHistorySymmetry(history: History, compute: (rename: <T>(value: T) => T) => History): void {
    for (const names of this.transitions.renamings) {
      const ofRenamedNodes = compute((value) => names.in(value))
      if (encode(ofRenamedNodes) !== encode(names.in(history)))
        throw new NamesMatter('symmetry cannot be used: the history depends on node names')
    }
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
          // The budget and an absent history contain no names.
          if (slot > historySlot || histories.size === 0) return number
          return histories.number(names.in(histories.value(number)))
        },
        item: (envelope: number) => transitions.envelopes.renamed(envelope, names),
      }
    })

    return new Symmetry(this.bitsStart, renamings)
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

  // An event that may have no effect (`idle`) is not due, because a fair run could repeat it forever in the same state.
  const candidates = [...transitions.timeouts(component), ...others.map(({ number }) => number)]
  return candidates.filter((localEvent) => !transitions.happening(component, localEvent).some(({ idle }) => idle))
}

/** The texts of events. Replay files identify events by these texts, so they must not change. */
const eventText = {
  delivery: ({ from, to, message }: Envelope<unknown>): string => `${to} receives ${encode(message)} from ${from}`,
  duplicate: (envelope: Envelope<unknown>): string => `${eventText.delivery(envelope)}, and not for the last time`,
  loss: ({ from, to, message }: Envelope<unknown>): string => `${encode(message)} from ${from} to ${to} is lost`,
  records: ({ count, later }: LostRecords): string =>
    later === 0 ? `its newest ${count} records` : `the ${count} records before its newest ${later}`,
  local: (node: NodeId, event: NodeEvent<unknown>, inputs: readonly { readonly name: string }[]): string => {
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
