import type { Counter } from './budget.ts'
import { hasLiveness, lossesOf } from './check-system.ts'
import { eventId, eventKind } from './event-ids.ts'
import { ExcludedEvents, followSteps } from './event-selection.ts'
import type { Histories } from './histories.ts'
import type { IrrelevantEnvelopes } from './irrelevant-envelopes.ts'
import type { Network } from './network.ts'
import type { EnvironmentOf, Participant, System } from './system.ts'
import type { Transition, Transitions } from './transitions.ts'

/** What a `StateGenerator` shares with its `ActorSpace`. */
export interface GeneratorParts<P extends Participant, Env extends EnvironmentOf<P>, History> {
  readonly system: System<P, Env, History>
  readonly transitions: Transitions<P, Env, History>
  readonly network: Network
  readonly histories: Histories<History>
  /** The messages that can no longer affect their recipient, if the search drops them. */
  readonly envelopesToDrop: IrrelevantEnvelopes<P, Env, History> | undefined
  /** The indexes in a state of the history, of the used budget, and of the first word of the envelopes' bits. */
  readonly historySlot: number
  readonly budgetSlot: number
  readonly bitsStart: number
  readonly eventText: (event: number) => string
}

/**
 * Computes the initial states of an `ActorSpace`, and the successors of a state. A state is an array of integers:
 *
 * ```text
 * node 0 | … | node n - 1 | history | used budget | the network's slots | a bit for each envelope in flight
 * ```
 *
 * Each position in the array is a _slot_. Larger values are stored elsewhere, and appear here only by their IDs:
 *
 * - A node's slot holds a _component_, the ID of its memory, timers and disk. The nodes come first, so a `slot` is also
 *   a node's index.
 * - The _history_ is the ID of what the properties remember of the nodes' outputs, such as their decisions.
 * - An _envelope_ is the ID of a message.
 *
 * The _bounds_ are the user's limits on the search, and the _budget_ counts the events that they limit, such as
 * crashes. `budget.allowOrRecordRefusal` says whether one more such event is allowed. If not, it notes the refusal for
 * the search's report of what it has left out.
 *
 * A _local event_ is any event at a node other than the delivery of an envelope, such as a timeout. A _transition_ is
 * an event's effect on its node. `eventId` packs an event's kind and its envelope or number into one integer.
 *
 * Every successor is built in the same steps. For example, to deliver an envelope to node 1:
 *
 * 1. Look up the transitions for node 1's component and the envelope. There are several if the node chooses randomly.
 * 2. For each, copy the state to `next`, and take the envelope out of that copy's network.
 * 3. `apply` the transition: store node 1's new component, update the history, and add the envelopes that it sends.
 * 4. Pass `next` to the visitor.
 */
export class StateGenerator<P extends Participant, Env extends EnvironmentOf<P>, History> {
  private readonly system: System<P, Env, History>
  private readonly transitions: Transitions<P, Env, History>
  private readonly network: Network
  private readonly histories: Histories<History>
  private readonly envelopesToDrop: IrrelevantEnvelopes<P, Env, History> | undefined
  private readonly eventText: (event: number) => string
  private readonly historySlot: number
  private readonly budgetSlot: number
  private readonly bitsStart: number
  /**
   * An _idle_ delivery has no effect on its recipient. Normally the search skips it, and the message stays in flight.
   * If this is true, the delivery leads to a successor like any other.
   */
  private readonly countsIdleDeliveries: boolean
  /**
   * Only a crash loses a node's message to itself. Losing it in another way would make a liveness check fail for a run
   * that cannot happen. To other properties, it is like a message that is never delivered.
   */
  private readonly sparesOwnMessages: boolean
  /** The envelopes that `listDeliverable` found last. The array is reused, so it may have stale entries at its end. */
  private readonly deliverable: number[] = []
  /** The successor that is being built. The array is reused. */
  private next: Int32Array
  /** The number of transitions that were skipped because they lead beyond the bounds. The search reports it. */
  skippedTransitions = 0
  /**
   * The events that `Bounds.excluded` forbids. A system may prescribe the _opening steps_ with which every run begins
   * (`System.before`). Those steps may use any event, so this field is unset while they run.
   */
  private excluded: ExcludedEvents | undefined
  /** Whether `expand` loses messages. During the opening steps, only a limit that the user has set counts. */
  private mayLose = false

  constructor(parts: GeneratorParts<P, Env, History>) {
    const { system } = parts
    this.system = system
    this.transitions = parts.transitions
    this.network = parts.network
    this.histories = parts.histories
    this.envelopesToDrop = parts.envelopesToDrop
    this.historySlot = parts.historySlot
    this.budgetSlot = parts.budgetSlot
    this.bitsStart = parts.bitsStart
    this.eventText = parts.eventText
    this.next = new Int32Array(this.bitsStart)

    // An idle delivery must take the message out of the network in three cases:
    // - In a queue, the message would block those behind it.
    // - The system asks for every delivery.
    // - A liveness check assumes that every message in flight is eventually delivered. An ignored message that stayed
    //   in flight would get a second chance, which it does not have in reality.
    this.countsIdleDeliveries = this.network.hasQueues || system.everyDelivery === true || hasLiveness(system)
    this.sparesOwnMessages = hasLiveness(system)
  }

  /** The number of integers in a state. It grows as the search discovers envelopes, each of which needs a bit. */
  get width(): number {
    // An ordered network keeps its queues in slots, and has no bit set.
    if (this.system.network === 'ordered') return this.bitsStart

    // One bit for each envelope, rounded up to whole 32-bit integers.
    const bitWords = (this.transitions.envelopes.size + 31) >>> 5
    return this.bitsStart + bitWords
  }

  /** Visits the successors by deliveries, losses, duplicates and local events. This is the search's inner loop. */
  expand(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const { deliverable, transitions, network, countsIdleDeliveries } = this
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

    // Each of the same envelopes may also be lost or duplicated, if the bounds allow that.
    if (this.mayLose) this.visitLosses(state, count, transitions.budget.loss, visit)
    const duplicateCounter = transitions.budget.duplicate
    if (duplicateCounter !== undefined) this.visitDuplicates(state, count, duplicateCounter, visit)

    for (let slot = 0; slot < this.system.nodes.length; slot++) this.visitLocalEvents(state, slot, visit)
  }

  /** Visits the successors by the local events of one node. */
  private visitLocalEvents(state: Int32Array, slot: number, visit: (next: Int32Array, event: number) => void): void {
    const { transitions, budgetSlot } = this
    const component = state[slot] ?? 0
    const localEvents = transitions.possibleEvents(component)

    for (let i = 0; i < localEvents.length; i++) {
      const localEvent = localEvents[i]
      if (localEvent === undefined) continue
      // An event has a `counter` in the budget if the bounds limit how often it may happen.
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
  private visitLosses(
    state: Int32Array,
    count: number,
    counter: Counter | undefined,
    visit: (next: Int32Array, event: number) => void,
  ): void {
    const { budget, envelopes } = this.transitions
    // Without a counter, losses are not limited. With one, the budget is asked only if there is a message to lose, so
    // that it records no refusal of a loss that could not have happened.
    if (counter !== undefined && count > 0 && !budget.allowOrRecordRefusal(state[this.budgetSlot] ?? 0, counter)) return

    for (let i = 0; i < count; i++) {
      const envelope = this.deliverable[i] ?? 0
      if (this.sparesOwnMessages && envelopes.from(envelope) === envelopes.to(envelope)) continue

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

  /** Returns whether the user's predicate `bounds.within` rejects the node's next state, and if so, counts the skip. */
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
  deliverableIn(state: Int32Array): number[] {
    const count = this.listDeliverable(state)
    return this.deliverable.slice(0, count)
  }

  /** Visits the initial states: all nodes have started, and the opening steps of `System.before` have happened. */
  starts(visit: (state: Int32Array) => void): void {
    const state = new Int32Array(this.width)
    for (const slot of this.system.nodes.keys()) state[slot] = this.transitions.neverStarted(slot)

    this.excluded = undefined
    this.mayLose = (this.system.bounds?.losses ?? 0) !== 0
    const initialStates: Int32Array[] = []
    this.startNodesFrom(0, state, (started) => initialStates.push(this.runOpeningSteps(started)))
    this.mayLose = lossesOf(this.system) !== 0

    const patterns = this.system.bounds?.excluded
    if (patterns !== undefined) this.excluded = new ExcludedEvents(patterns, this.eventText)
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

    return followSteps(started, openingSteps, {
      eventText: this.eventText,
      successors: (state, visit) => {
        this.expand(state, visit)
        // An opening step may lose a message even if the bounds allow no loss, in which case `expand` has offered none.
        // Such a loss is not counted, so it leaves a liveness check its own.
        if (!this.mayLose) this.visitLosses(state, this.listDeliverable(state), undefined, visit)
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
}
