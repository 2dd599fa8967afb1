import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import type { Happening, Scene, Shows } from '../scene.ts'
import type { Independence, Property, Space } from '../space.ts'
import { Symmetry } from '../symmetry.ts'
import type { Counter } from './budget.ts'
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
  private readonly histories = new Interner<History>()
  /** Maps a history and the outputs of an event to the next history. */
  private readonly nextHistories = new PairMap()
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
    this.historySlot = nodeCount
    this.budgetSlot = nodeCount + 1

    // The network must know where the bit set begins, but that depends on how many slots the network itself takes. So a
    // throwaway network with a dummy layout is created first, only to read that number.
    const { envelopes } = this.transitions
    const pairCount = nodeCount * nodeCount
    const firstSlot = nodeCount + 2
    const { slots } = createNetwork(system.network, { firstSlot: 0, bitsStart: 0 }, envelopes, pairCount)
    this.bitsStart = firstSlot + slots
    this.network = createNetwork(system.network, { firstSlot, bitsStart: this.bitsStart }, envelopes, pairCount)

    // An idle delivery must take the message out of the network in three cases:
    // - In a queue, the message would block those behind it.
    // - The system asks for every delivery.
    // - A liveness check assumes that every message in flight is eventually delivered. An ignored message that stayed
    //   in flight would get a second chance, which it does not have in reality.
    this.countsIdleDeliveries = this.network.hasQueues || system.everyDelivery === true || hasLiveness(system)

    this.checker = new PropertyChecker(system, this.transitions, this.histories)
    this.properties = this.checker.properties

    if (system.dead !== undefined) {
      const irrelevantEnvelopes = new IrrelevantEnvelopes(system, this.transitions, this.bitsStart)
      if (system.prove === true) this.irrelevanceCheck = new IrrelevanceCheck(this.transitions, irrelevantEnvelopes)
      else this.envelopesToDrop = irrelevantEnvelopes
    }

    this.next = new Int32Array(this.bitsStart)
    const symmetry = system.symmetric === true ? this.symmetryOf(system) : undefined
    this.representative = symmetry && ((state) => symmetry.canonical(state))
    this.independence = commutation(system, this.transitions)

    if (system.history !== undefined) {
      // The first history to be interned gets ID 0. A new state is filled with zeros, so it starts with that history.
      const { initial } = system.history
      this.checkHistorySymmetry(initial, () => initial)
      this.histories.number(initial)
    }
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

    const findExcluded = (): number | undefined => {
      const count = this.listDeliverable(state)
      return this.deliverable.slice(0, count).find((id) => excluded.has(eventId(eventKind.delivery, id)))
    }
    for (let envelope = findExcluded(); envelope !== undefined; envelope = findExcluded())
      this.network.lose(state, envelope)
    return state
  }

  /** Visits each state that one event leads to. `next` is a reused array, so a caller that keeps it must copy it. */
  successors(state: Int32Array, visit: (next: Int32Array, event: number) => void): void {
    const { irrelevanceCheck } = this
    if (irrelevanceCheck === undefined) {
      this.expand(state, visit)
      return
    }

    const count = this.listDeliverable(state)
    irrelevanceCheck.checkState(state, this.deliverable.slice(0, count))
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

  /**
   * Returns the events that are _due_, which means that a fair run cannot postpone them forever: the delivery of each
   * message whose recipient is up, and some local events.
   */
  due(state: Int32Array): readonly number[] {
    const { transitions, deliverable } = this
    const count = this.listDeliverable(state)
    // A delivery to a node that is down has no transitions.
    const isRecipientUp = (envelope: number): boolean =>
      transitions.deliveryTransitions(state[transitions.envelopes.to(envelope)] ?? 0, envelope).length > 0

    const spent = state[this.budgetSlot] ?? 0
    const local = this.system.nodes.flatMap((_, slot) => dueLocalEvents(transitions, state[slot] ?? 0, spent))
    const deliveries = deliverable.slice(0, count).filter(isRecipientUp)
    return [
      ...deliveries.map((envelope) => eventId(eventKind.delivery, envelope)),
      ...local.map((localEvent) => eventId(eventKind.local, localEvent)),
    ]
  }

  /** Describes how the state decides the property with this index. */
  finding(state: Int32Array, property: number): string {
    return this.checker.text(state, property)
  }

  eventText(event: number): string {
    const { transitions } = this
    const kind = kindOf(event)
    const subject = subjectOf(event)
    if (kind === eventKind.delivery) return wording.delivery(transitions.envelopes.value(subject))
    if (kind === eventKind.loss) return wording.loss(transitions.envelopes.value(subject))
    if (kind === eventKind.duplicate) return wording.duplicate(transitions.envelopes.value(subject))

    const local = transitions.localEvent(subject)
    return wording.local(transitions.nodeAt(local.slot), local.event, this.system.bounds?.inputs ?? [])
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
    // A node's _image_ is the value that its component stands for: its memory, timers and disk.
    const images = this.system.nodes.map((id, slot) => `${id} ${encode(this.transitions.image(state[slot] ?? 0))}`)
    const sent = this.inFlight(state).map(({ from, to, message }) => `${from} to ${to} ${encode(message)}`)
    return [...images, ...sent].join('\n')
  }

  /** Lists, for the search's report, the behavior that the search has not explored. */
  leftOut(): readonly string[] {
    const { transitions } = this
    const { bounds = {}, before: openingSteps = [] } = this.system

    const notExplored = transitions.budget.leftOut()
    if (openingSteps.length > 0)
      notExplored.push(`runs that begin otherwise than: ${openingSteps.map(describeStep).join('; ')}`)
    if (bounds.excluded !== undefined) notExplored.push(`these events: ${bounds.excluded.map(describeStep).join('; ')}`)

    if (this.skippedTransitions > 0)
      notExplored.push(`${this.skippedTransitions} transitions beyond ${bounds.withinText ?? 'the bound on states'}`)

    if (bounds.crashes === undefined || bounds.crashes === 0) {
      const exception =
        bounds.damage === undefined ? '' : `, except that ${bounds.damage.node} may restart once with a damaged disk`
      notExplored.push(`crashes${exception}`)
    }
    if (this.system.recovers === false) notExplored.push('restarts')

    // A search without losses usually misses nothing, because it has runs that never deliver a message. A liveness
    // check ignores those runs as unfair, so it really leaves losses out.
    if (bounds.losses === undefined && hasLiveness(this.system)) notExplored.push('losses')
    else if (bounds.losses === undefined)
      notExplored.push('losses, but for this: a message that is never delivered is as good as lost')
    if (this.system.network !== 'duplicating' && transitions.budget.duplicate === undefined)
      notExplored.push('messages that arrive twice')

    // `firesText` is the system's own description of the timeouts that its bounds prevent.
    if (bounds.firesText !== undefined) notExplored.push(bounds.firesText)
    if (this.system.sync === 'at once') notExplored.push('disks that are late: what is persisted is durable at once')

    return notExplored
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
    const count = this.network.listDeliverable(state, deliverable)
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
    if (outputs >= 0) this.recordOutputs(outputs)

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

  /** Adds an event's outputs to the next state's history. */
  private recordOutputs(outputs: number): void {
    if (this.system.history === undefined) return

    const before = this.next[this.historySlot] ?? 0
    const after = this.nextHistories.get(before, outputs)
    // The cache returns -1 if it has no entry.
    this.next[this.historySlot] = after < 0 ? this.computeHistory(this.system.history, before, outputs) : after
  }

  /** Returns the ID of the history that results from adding `outputs` to the history `before`, and caches it. */
  private computeHistory(history: HistoryFold<History>, before: number, outputs: number): number {
    const calls = this.transitions.outputs.value(outputs)
    const past = this.histories.value(before)

    // The computation takes a renaming of the nodes, so that the symmetry check can repeat it under other names.
    const compute = (rename: <T>(value: T) => T): History => rename(calls).reduce(history.record, rename(past))
    const recorded = compute((value) => value)
    this.checkHistorySymmetry(recorded, compute)

    const after = this.histories.number(recorded)
    this.nextHistories.set(before, outputs, after)
    return after
  }

  /**
   * Symmetry reduction requires that the history does not depend on node names: renaming the nodes and then computing
   * the history must give the same result as renaming the computed `history`. Without the reduction, this does nothing.
   */
  private checkHistorySymmetry(history: History, compute: (rename: <T>(value: T) => T) => History): void {
    for (const names of this.transitions.renamings) {
      const ofRenamedNodes = compute((value) => names.rename(value))
      if (encode(ofRenamedNodes) !== encode(names.rename(history)))
        throw new NamesMatter('symmetry cannot be used: the history depends on node names')
    }
  }

  /**
   * Builds the symmetry reduction. For each permutation of the node names, `Symmetry` needs three functions: where a
   * slot moves to (`slot`), what the ID in a slot becomes (`component`), and what an envelope becomes (`item`).
   */
  private symmetryOf({ network }: System<P, Env, History>): Symmetry {
    if (network !== 'set' && network !== 'multiset')
      throw new RangeError(`symmetry requires a set or multiset network, not ${network}`)

    const { transitions, histories, historySlot } = this
    const renamings = transitions.renamings.map((names) => {
      return {
        slot: (slot: number) => names.slot(slot),
        component: (id: number, slot: number) => {
          const isNodeSlot = slot < historySlot
          if (isNodeSlot) return transitions.component(names.slot(slot), names.image(transitions.image(id)))

          // The budget and an absent history contain no names.
          if (slot > historySlot || histories.size === 0) return id
          return histories.number(names.rename(histories.value(id)))
        },
        item: (envelope: number) => transitions.envelopes.renamed(envelope, names),
      }
    })

    return new Symmetry(this.bitsStart, renamings)
  }

  private inFlight(state: Int32Array): Envelope<MessageOf<P>>[] {
    const list: number[] = []
    const count = this.network.listDeliverable(state, list)
    return list.slice(0, count).map((envelope) => this.transitions.envelopes.value(envelope))
  }
}

/** What a delivery, a loss or a duplication does with its message. */
function fateOfMessage(event: number): 'delivered' | 'lost' | 'doubled' {
  const kind = kindOf(event)
  if (kind === eventKind.loss) return 'lost'
  return kind === eventKind.duplicate ? 'doubled' : 'delivered'
}

/**
 * Returns the local events of a node that a fair run cannot postpone forever: timeouts, syncs, restarts, and the client
 * inputs that the used budget (`spent`) still allows.
 *
 * A timeout is due even if the bounds keep the timer from firing. Otherwise a run that stops only because of a bound
 * would have no due event, and would be mistaken for a deadlock.
 */
function dueLocalEvents<P extends Participant, Env extends EnvironmentOf<P>, History>(
  transitions: Transitions<P, Env, History>,
  component: number,
  spent: number,
): number[] {
  const dueExceptTimeouts = transitions.possibleEvents(component).filter(({ number, counter }) => {
    const { type } = transitions.localEvent(number).event
    if (type === 'input') return counter !== undefined && transitions.budget.allowOrRecordRefusal(spent, counter)
    return type === 'sync' || type === 'restart'
  })

  // An event that may have no effect (`idle`) is not due, because a fair run could repeat it forever in the same state.
  const candidates = [...transitions.timeouts(component), ...dueExceptTimeouts.map(({ number }) => number)]
  return candidates.filter(
    (localEvent) => !transitions.localTransitions(component, localEvent).some(({ idle }) => idle),
  )
}

/** The texts of events. Replay files identify events by these texts, so they must not change. */
const wording = {
  delivery: ({ from, to, message }: Envelope<unknown>): string => `${to} receives ${encode(message)} from ${from}`,
  duplicate: (envelope: Envelope<unknown>): string => `${wording.delivery(envelope)}, and not for the last time`,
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
        return `${node} restarts without ${wording.records(event)}`
      case 'deliver':
        return wording.delivery({ from: event.from, to: node, message: event.message })
    }
  },
}
