import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import type { Happening, Scene, Shows } from '../scene.ts'
import type { Independence, Property, Space } from '../space.ts'
import type { Counter } from './budget.ts'
import { checkSystem, hasLiveness } from './check-system.ts'
import { commutation } from './commutation.ts'
import { dueEvents } from './due-events.ts'
import { eventId, eventKind, kindOf, subjectOf } from './event-ids.ts'
import { ExcludedEvents, followSteps } from './event-selection.ts'
import { describeEvent, fateOfMessage } from './event-texts.ts'
import { Histories } from './histories.ts'
import { IrrelevanceCheck } from './irrelevance-check.ts'
import { IrrelevantEnvelopes } from './irrelevant-envelopes.ts'
import { describeLeftOut } from './left-out.ts'
import { createNetwork, slotsOfNetwork } from './create-network.ts'
import type { Network } from './network.ts'
import { PropertyChecker } from './property-checker.ts'
import { createSymmetry } from './system-symmetry.ts'
import type { Envelope, EnvironmentOf, MessageOf, Participant, System } from './system.ts'
import { Transitions, type Transition } from './transitions.ts'

/**
 * The state space of a `System`: nodes that run a protocol class, and the messages between them. Pass it to `search`,
 * `searchWithSleepSets` or `randomWalk`.
 *
 * A search keeps millions of states, so a state is only a short array of integers, called _slots_. Large values are
 * _interned_: each distinct value is stored once, and states refer to it by an ID.
 *
 * ```text
 * node 0 | … | node n - 1 | history | used budget | the network's slots | a bit for each envelope in flight
 * ```
 *
 * - A node's slot holds a _component_, which is the ID of that node's memory, timers and disk.
 * - The _history_ is what `System.history` has recorded of the nodes' outputs, such as their decisions.
 * - The _budget_ has a counter for each kind of event that the bounds limit, such as crashes.
 * - An _envelope_ is the ID of a message with its sender and recipient.
 *
 * An event is the delivery, loss or duplication of a message, or a _local event_ of one node, such as a timeout. Its ID
 * packs two numbers: its kind, and its _subject_, which is the ID of the envelope or of the local event.
 *
 * The effect of an event on its node is a _transition_. If the node makes a random choice, one event has several
 * alternative transitions. To compute a successor, this class copies the state, looks up the transition in a cache, and
 * applies it to the copy.
 */
export class ActorSpace<P extends Participant, Env extends EnvironmentOf<P>, History> implements Space, Shows {
  readonly properties: readonly Property[]
  /** Tells which events lead to the same state in either order. Undefined if that is not known. */
  readonly independence: Independence | undefined
  /** With `System.symmetric`, maps all states that differ only in node names to one of them. */
  readonly representative: ((state: Int32Array) => Int32Array) | undefined
  private readonly system: System<P, Env, History>
  /** Runs the nodes' handlers, and caches the transitions. It also assigns the IDs of components and envelopes. */
  private readonly transitions: Transitions<P, Env, History>
  private readonly network: Network
  private readonly checker: PropertyChecker<P, Env, History>
  /**
   * `System.dead` selects the messages that can no longer affect their recipient. If it is given, one of these two
   * fields is set. Normally those messages are dropped. With `System.prove` they stay in flight, and the search checks
   * that they really have no effect.
   */
  private readonly envelopesToDrop: IrrelevantEnvelopes<P, Env, History> | undefined
  private readonly irrelevanceCheck: IrrelevanceCheck<P, Env, History> | undefined
  /**
   * The events that `Bounds.excluded` forbids. A system may prescribe the _opening steps_ with which every run begins
   * (`System.before`). Those steps may use any event, so this field is unset while they run.
   */
  private excluded: ExcludedEvents | undefined
  private readonly histories: Histories<History>
  private readonly historySlot: number
  private readonly budgetSlot: number
  /** The index at which a state's bit set of envelopes begins. */
  private readonly bitsStart: number
  /**
   * An _idle_ delivery has no effect on its recipient. Normally the search skips it, and the message stays in flight.
   * If this is true, the delivery leads to a successor like any other.
   */
  private readonly countsIdleDeliveries: boolean
  /** The envelopes that `listDeliverable` found last. The array is reused, so it may have stale entries at its end. */
  private readonly deliverable: number[] = []
  /** The successor that is being built. The array is reused. */
  private next: Int32Array
  /** The number of transitions that were skipped because they lead beyond the bounds. */
  private skippedTransitions = 0

  constructor(system: System<P, Env, History>) {
    checkSystem(system)

    const nodeCount = system.nodes.length
    this.system = system
    this.transitions = new Transitions(system)
    const { envelopes, outputs, renamings } = this.transitions
    this.histories = new Histories(system.history, outputs, renamings)

    this.historySlot = nodeCount
    this.budgetSlot = this.historySlot + 1
    const firstNetworkSlot = this.budgetSlot + 1
    const pairCount = nodeCount * nodeCount
    this.bitsStart = firstNetworkSlot + slotsOfNetwork(system.network, pairCount)
    const layout = { firstSlot: firstNetworkSlot, bitsStart: this.bitsStart }
    this.network = createNetwork(system.network, layout, envelopes, pairCount)

    // An idle delivery must take the message out of the network in three cases:
    // - In a queue, the message would block those behind it.
    // - The system asks for every delivery.
    // - A liveness check assumes that every message in flight is eventually delivered. An ignored message that stayed
    //   in flight would get a second chance, which it does not have in reality.
    this.countsIdleDeliveries = this.network.hasQueues || system.everyDelivery === true || hasLiveness(system)

    this.checker = new PropertyChecker(system, this.transitions, this.histories.ids)
    this.properties = this.checker.properties

    if (system.dead !== undefined) {
      const irrelevantEnvelopes = new IrrelevantEnvelopes(system, this.transitions, this.bitsStart)
      if (system.prove === true) this.irrelevanceCheck = new IrrelevanceCheck(this.transitions, irrelevantEnvelopes)
      else this.envelopesToDrop = irrelevantEnvelopes
    }

    this.next = new Int32Array(this.bitsStart)
    if (system.symmetric === true) {
      const symmetry = createSymmetry(system, this.transitions, this.histories.ids, this.bitsStart)
      this.representative = (state) => symmetry.canonical(state)
    }
    this.independence = commutation(system, this.transitions)
    this.histories.addInitial()
  }

  get nodes(): readonly NodeId[] {
    return this.system.nodes
  }

  /** The number of integers in a state. It grows as the search discovers envelopes, each of which needs a bit. */
  get width(): number {
    // An ordered network keeps its queues in slots, and has no bit set.
    if (this.system.network === 'ordered') return this.bitsStart

    const bitWords = (this.transitions.envelopes.size + 31) >>> 5
    return this.bitsStart + bitWords
  }

  /** Visits the initial states: all nodes have started, and the opening steps of `System.before` have happened. */
  starts(visit: (state: Int32Array) => void): void {
    const state = new Int32Array(this.width)
    for (const slot of this.system.nodes.keys()) state[slot] = this.transitions.neverStarted(slot)

    this.excluded = undefined
    const initialStates: Int32Array[] = []
    this.startNodesFrom(0, state, (started) => initialStates.push(this.runOpeningSteps(started)))

    const patterns = this.system.bounds?.excluded
    if (patterns !== undefined) this.excluded = new ExcludedEvents(patterns, (event) => this.eventText(event))
    for (const initial of initialStates) visit(this.loseExcludedMessages(initial))
  }

  /** Starts the nodes from `slot` on, one after the other, and visits each state that their random choices lead to. */
  private startNodesFrom(slot: number, state: Int32Array, visit: (state: Int32Array) => void): void {
    if (slot === this.system.nodes.length) {
      visit(state)
      return
    }

    for (const transition of this.transitions.firstStarts(slot)) {
      this.copyToNext(state)
      this.apply(slot, transition)
      this.startNodesFrom(slot + 1, this.next.slice(), visit)
    }
  }

  /** Returns the state after the events of `System.before`. */
  private runOpeningSteps(started: Int32Array): Int32Array {
    const openingSteps = this.system.before ?? []
    const losses = this.system.bounds?.losses ?? 0

    return followSteps(started, openingSteps, {
      eventText: (event) => this.eventText(event),
      successors: (state, visit) => {
        this.expand(state, visit)
        // An opening step may lose a message even if the bounds allow no loss, in which case `expand` has offered none.
        if (losses === 0) this.visitLosses(state, this.listDeliverable(state), visit)
      },
    })
  }

  /**
   * The opening steps may have left messages in flight whose delivery is excluded. Removes them from `state`, and
   * returns it. They are removed one at a time, because on an ordered network each loss uncovers the next message.
   */
  private loseExcludedMessages(state: Int32Array): Int32Array {
    const { excluded } = this
    if (excluded === undefined) return state

    for (;;) {
      const envelope = this.deliverableIn(state).find((id) => excluded.has(eventId(eventKind.delivery, id)))
      if (envelope === undefined) return state
      this.network.lose(state, envelope)
    }
  }

  /** Visits each state that one event leads to. `next` is a reused array, so a caller that keeps it must copy it. */
  successors(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const { irrelevanceCheck } = this
    if (irrelevanceCheck === undefined) {
      this.expand(state, visit)
      return
    }

    irrelevanceCheck.checkState(state, this.deliverableIn(state))
    this.expand(state, (next, event) => {
      irrelevanceCheck.checkSuccessor(next)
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
      const alternatives = transitions.deliveryTransitions(state[slot] ?? 0, envelope)
      for (let j = 0; j < alternatives.length; j++) {
        const transition = alternatives[j]
        if (transition === undefined) continue
        if (transition.idle && !countsIdleDeliveries) continue
        if (this.skipAndCountIfBeyond(transition)) continue

        this.copyToNext(state)
        network.deliver(this.next, envelope)
        this.apply(slot, transition)
        visit(this.next, eventId(eventKind.delivery, envelope))
      }
    }

    if (losses !== 0) this.visitLosses(state, count, visit)
    const duplicateCounter = transitions.budget.duplicate
    if (duplicateCounter !== undefined) this.visitDuplicates(state, count, duplicateCounter, visit)

    for (let slot = 0; slot < this.system.nodes.length; slot++) this.visitLocalEvents(state, slot, visit)
  }

  /**
   * Returns the properties among `open` that this state decides, by violating an invariant or satisfying a goal. Both
   * sets are bit masks, in which bit i stands for `properties[i]`.
   */
  judge(state: Int32Array, open: number): number {
    const sent = this.checker.readsNetwork(open) ? this.inFlight(state) : []
    return this.checker.check(state, open, sent)
  }

  /** Returns the events that a fair run cannot postpone forever, for liveness checks. */
  due(state: Int32Array): readonly number[] {
    return dueEvents(this.transitions, {
      components: this.system.nodes.map((_, slot) => state[slot] ?? 0),
      deliverable: this.deliverableIn(state),
      spent: state[this.budgetSlot] ?? 0,
    })
  }

  /** Describes how the state decides the property with this index. */
  finding(state: Int32Array, property: number): string {
    return this.checker.text(state, property)
  }

  eventText(event: number): string {
    return describeEvent(event, this.transitions, this.system.bounds?.inputs)
  }

  /** Describes an event for display, together with its message, if it has one. */
  happening(event: number): Happening {
    const text = this.eventText(event)
    if (kindOf(event) === eventKind.local) return { text }

    const envelope = this.transitions.envelopes.value(subjectOf(event))
    return { text, delivery: { envelope, fate: fateOfMessage(event) } }
  }

  /** Decodes a state for display. */
  scene(state: Int32Array): Scene {
    const nodes = this.system.nodes.map((_, slot) => this.transitions.view(state[slot] ?? 0))
    const messages = this.inFlight(state)
    if (this.system.history === undefined) return { nodes, messages }

    return { nodes, messages, history: this.histories.ids.value(state[this.historySlot] ?? 0) }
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
    // A node's _image_ is the value that its component stands for: its memory, timers and disk.
    const images = this.system.nodes.map((id, slot) => `${id} ${encode(this.transitions.image(state[slot] ?? 0))}`)
    const sent = this.inFlight(state).map(({ from, to, message }) => `${from} to ${to} ${encode(message)}`)
    return [...images, ...sent].join('\n')
  }

  /** Lists, for the search's report, the behavior that the search has not explored. */
  leftOut(): readonly string[] {
    return describeLeftOut(this.system, this.transitions.budget, this.skippedTransitions)
  }

  statistics(): Readonly<Record<string, number>> {
    const { runs, lookups, size, envelopes } = this.transitions
    return {
      'handler runs': runs,
      transitions: lookups,
      'node states': size,
      messages: envelopes.size,
      histories: this.histories.ids.size,
      situations: this.checker.situations,
    }
  }

  /** Fills `deliverable` with the envelopes that may be delivered, and returns their number. */
  private listDeliverable(state: Int32Array): number {
    const { deliverable, transitions } = this
    const count = this.network.listDeliverable(state, deliverable)
    const { deliveryOrder } = this.system
    if (deliveryOrder === undefined) return count

    const { envelopes } = transitions
    const sorted = deliverable.slice(0, count).toSorted((a, b) => deliveryOrder(envelopes.value(a), envelopes.value(b)))
    for (const [i, envelope] of sorted.entries()) deliverable[i] = envelope
    return count
  }

  /** Like `listDeliverable`, but returns the envelopes in a new array. */
  private deliverableIn(state: Int32Array): number[] {
    const count = this.listDeliverable(state)
    return this.deliverable.slice(0, count)
  }

  /** Visits the successors by the local events of one node. */
  private visitLocalEvents(state: Int32Array, slot: number, visit: (next: Int32Array, event: number) => void): void {
    const { transitions, budgetSlot } = this
    const component = state[slot] ?? 0
    const localEvents = transitions.possibleEvents(component)

    for (let i = 0; i < localEvents.length; i++) {
      const localEvent = localEvents[i]
      if (localEvent === undefined) continue
      const { number, counter } = localEvent
      const event = eventId(eventKind.local, number)
      if (this.excluded?.has(event) === true) continue
      if (counter !== undefined && !transitions.budget.allowOrRecordRefusal(state[budgetSlot] ?? 0, counter)) continue

      const alternatives = transitions.transitionsOf(localEvent, component)
      for (let j = 0; j < alternatives.length; j++) {
        const transition = alternatives[j]
        if (transition === undefined || transition.idle || this.skipAndCountIfBeyond(transition)) continue

        this.copyToNext(state)
        if (counter !== undefined) this.spend(counter)
        if (localEvent.isCrash) {
          // A node's messages to itself exist only in its memory, so the crash loses them. The index of a pair of nodes
          // is `sender * nodeCount + recipient`.
          const nodeCount = this.system.nodes.length
          this.network.losePair(this.next, slot * nodeCount + slot)
        }
        this.apply(slot, transition)
        visit(this.next, event)
      }
    }
  }

  /** Visits the successors that lose one of the first `count` envelopes in `deliverable`. */
  private visitLosses(state: Int32Array, count: number, visit: (next: Int32Array, event: number) => void): void {
    const { budget } = this.transitions
    const counter = budget.loss
    // The budget counts the events that it refuses, for `leftOut`. So it is asked only if there is a message to lose.
    if (counter !== undefined && count > 0 && !budget.allowOrRecordRefusal(state[this.budgetSlot] ?? 0, counter)) return

    for (let i = 0; i < count; i++) {
      const envelope = this.deliverable[i] ?? 0
      this.copyToNext(state)
      this.network.lose(this.next, envelope)
      if (counter !== undefined) this.spend(counter)
      visit(this.next, eventId(eventKind.loss, envelope))
    }
  }

  /** Visits the successors that deliver one of the first `count` envelopes in `deliverable`, and keep it in flight. */
  private visitDuplicates(
    state: Int32Array,
    count: number,
    counter: Counter,
    visit: (next: Int32Array, event: number) => void,
  ): void {
    const { transitions, budgetSlot } = this
    if (count > 0 && !transitions.budget.allowOrRecordRefusal(state[budgetSlot] ?? 0, counter)) return

    for (const envelope of this.deliverable.slice(0, count)) {
      const slot = transitions.envelopes.to(envelope)
      for (const transition of transitions.deliveryTransitions(state[slot] ?? 0, envelope)) {
        if (transition.idle || this.skipAndCountIfBeyond(transition)) continue
        this.copyToNext(state)
        this.spend(counter)
        this.apply(slot, transition)
        visit(this.next, eventId(eventKind.duplicate, envelope))
      }
    }
  }

  /** Adds 1 to a counter in the next state. All counters share one integer, in which this one begins at bit `shift`. */
  private spend(counter: Counter): void {
    const { next, budgetSlot } = this
    next[budgetSlot] = (next[budgetSlot] ?? 0) + (1 << counter.shift)
  }

  /** Returns whether a transition leads beyond the bounds. If so, it is counted for `leftOut`. */
  private skipAndCountIfBeyond({ beyond }: Transition): boolean {
    if (beyond) this.skippedTransitions++
    return beyond
  }

  /** Begins a successor as a copy of `state`, padded with zeros. */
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
    const previousComponent = this.next[slot] ?? 0
    this.next[slot] = component
    // `outputs` is the ID of the node's calls to `decide` and the like, or -1 if it made none.
    if (outputs >= 0) this.next[this.historySlot] = this.histories.after(this.next[this.historySlot] ?? 0, outputs)

    const { envelopesToDrop, network } = this
    // The node's change may have made messages irrelevant that are already in flight.
    if (envelopesToDrop !== undefined) envelopesToDrop.drop(this.next, previousComponent, transition)

    for (let i = 0; i < sends.length; i++) {
      const envelope = sends[i] ?? 0
      const isIrrelevant = envelopesToDrop?.has(this.next, envelope) === true
      const isExcluded = this.excluded?.has(eventId(eventKind.delivery, envelope)) === true
      if (!isIrrelevant && !isExcluded) this.next = network.put(this.next, envelope)
    }
  }

  private inFlight(state: Int32Array): Envelope<MessageOf<P>>[] {
    const list: number[] = []
    const count = this.network.listDeliverable(state, list)
    return list.slice(0, count).map((envelope) => this.transitions.envelopes.value(envelope))
  }
}
