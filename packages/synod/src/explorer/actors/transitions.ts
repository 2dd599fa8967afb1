import { notPromise, present } from '../../core/index.ts'
import type { NodeId } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import { Pool } from '../pool.ts'
import { Budget, type Counter } from './budget.ts'
import { lossesOf } from './check-system.ts'
import { Directory } from './directory.ts'
import type { ImageOf, NodeEvent } from './image.ts'
import { listLocalEvents, type LimitedEvent } from './local-events.ts'
import { underAllRenamings, type Names } from './names.ts'
import { NodeRunners } from './node-runners.ts'
import type { SituationNode } from './system-properties.ts'
import type { EnvironmentOf, MessageOf, Output, Participant, StateOf, System } from './system.ts'

// This file refers to values by integers, because the search stores them in arrays of integers:
//
// - A _slot_ is a node's index in `System.nodes`.
// - A _component_ is the ID of a slot together with an _image_, which is that node's memory, timers and disk.
// - An _envelope_ is the ID of a message with its sender and recipient.
// - Any event at a node other than the delivery of an envelope is a _local event_, and has an ID too. Examples are a
//   timeout and a crash.
//
// To _intern_ a value is to give it such an ID, which equal values share. A table of IDs, such as an `Interner`, has
// two methods: `number(value)` returns the ID, and `value(id)` returns the value.

/**
 * The messages that can no longer affect a node after a transition, as a bit set with one bit for each envelope. It is
 * defined here only because a `Transition` caches it.
 */
export interface NewlyIrrelevant {
  /** How many envelopes were known when the set was computed. It is out of date once there are more. */
  readonly examined: number
  /** The words of the bit set that are not zero, each as two numbers: the word's index, and then its bits. */
  readonly words: readonly number[]
}

/** One outcome of an event at a node. */
export interface Transition {
  /** The node's next state. */
  readonly component: number
  /** The envelopes that the node sends. */
  readonly sends: readonly number[]
  /** The ID of the list of the node's outputs, such as a decision, or -1 if there are none. */
  readonly outputs: number
  /** Whether the event had no effect: the node is unchanged, and has neither sent nor output anything. */
  readonly idle: boolean
  /** Whether the user's predicate `bounds.within` rejects the node's next state, so that the search must skip it. */
  readonly beyond: boolean
  /** A cache that belongs to `IrrelevantEnvelopes`, which fills it on first use. */
  newlyIrrelevant: NewlyIrrelevant | undefined
}

/** What the ID of a local event stands for. */
export interface LocalEvent<Message> extends LimitedEvent<Message> {
  /** The node's index in `System.nodes`. */
  readonly slot: number
}

/** A local event that is possible in one state of a node, with its transitions once they are computed. */
export interface PossibleEvent {
  /** The local event's ID. */
  readonly number: number
  /** Limits how often such an event may happen in a run, as in "at most 2 crashes". Undefined if there is no limit. */
  readonly counter: Counter | undefined
  /** Whether the event ends the node's process. */
  readonly isCrash: boolean
  transitions: readonly Transition[] | undefined
}

/** What a component stands for. */
interface NodeInState<P extends Participant> {
  readonly slot: number
  readonly image: ImageOf<P>
}

/**
 * Tells `ActorSpace` which events are possible at a node, and what each of them does. The results are cached: a handler
 * runs once for each pair of a node's state and an event, however many system states contain that node state. Millions
 * of transitions therefore need only a few thousand handler runs.
 */
export class Transitions<P extends Participant, Env extends EnvironmentOf<P>, History> {
  readonly envelopes: Directory<MessageOf<P>>
  readonly outputs: Interner<readonly Output[]> = new Interner()
  /** The number of times that transitions were requested, whether they were cached or not. */
  lookups = 0
  /** Whether any transition so far has left a node's image in the phase `failed`, which violates a property. */
  anyFailed = false
  /** Has a `Counter` for each kind of event that the user's bounds limit. */
  readonly budget: Budget
  /**
   * With symmetry reduction, states that differ only in the names of the nodes count as one. This then lists every
   * permutation of the names except the identity. Otherwise it is empty.
   */
  readonly renamings: readonly Names[]
  private readonly system: System<P, Env, History>
  /** Runs the protocol's real handlers on a node's image. */
  private readonly runners: NodeRunners<P, Env, History>
  private readonly components = new Interner<NodeInState<P>>()
  /** Lets equal parts of different images share their memory. */
  private readonly images = new Pool()
  private readonly localEventIds = new Interner<LocalEvent<MessageOf<P>>>()
  /** Caches the results of `view`, by component. */
  private readonly views: SituationNode<StateOf<P>>[] = []
  /** Caches the results of `possibleEvents`, by component. */
  private readonly possibleEventsByComponent: (readonly PossibleEvent[])[] = []
  /**
   * The cache of transitions. `results` has one list of transitions for each handler run, and `resultIndexes` maps a
   * component and an event's key to the position of that list, or to -1 if the handler has not run yet.
   *
   * The key of a delivery is its envelope. The key of a local event is the complement (`~`) of its ID, which is
   * negative and so never equals an envelope.
   */
  private readonly resultIndexes = new PairMap()
  private readonly results: (readonly Transition[])[] = []

  constructor(system: System<P, Env, History>) {
    this.system = system
    this.budget = new Budget(system.bounds ?? {}, lossesOf(system))
    this.envelopes = new Directory(system.nodes)

    this.runners = new NodeRunners(system)
    this.renamings = this.runners.renamings
  }

  /** The number of handler runs so far, on all nodes. */
  get runs(): number {
    return this.runners.runs
  }

  /** The number of components so far. */
  get size(): number {
    return this.components.size
  }

  /** Interns a node's image, and returns its component. */
  component(slot: number, image: ImageOf<P>): number {
    const { value: sharedImage, text: encodedImage } = this.images.intern(image)
    // The second argument is the key by which equal values are recognized.
    return this.components.number({ slot, image: sharedImage }, `${slot} ${encodedImage}`)
  }

  image(component: number): ImageOf<P> {
    return this.components.value(component).image
  }

  /** The component of a node before its first start. */
  neverStarted(slot: number): number {
    return this.component(slot, this.runners.neverStarted(slot))
  }

  /** Returns the node in the form that the checked properties, such as invariants, get as their argument. */
  view(component: number): SituationNode<StateOf<P>> {
    return (this.views[component] ??= this.createView(component))
  }

  private createView(component: number): SituationNode<StateOf<P>> {
    const { slot, image } = this.components.value(component)
    return this.runners.view(slot, image)
  }

  /**
   * Returns the transitions of a delivery: one for each combination of the handler's random choices, or none if the
   * node is not up.
   */
  deliveryTransitions(component: number, envelope: number): readonly Transition[] {
    this.lookups++
    const resultIndex = this.resultIndexes.get(component, envelope)
    if (resultIndex >= 0) return this.results[resultIndex] ?? []

    const { from, message } = this.envelopes.value(envelope)
    return this.run(component, envelope, { type: 'deliver', from, message })
  }

  /** Like `deliveryTransitions`, for the local event with this ID. */
  localTransitions(component: number, localEvent: number): readonly Transition[] {
    this.lookups++
    const resultIndex = this.resultIndexes.get(component, ~localEvent)
    if (resultIndex >= 0) return this.results[resultIndex] ?? []

    return this.run(component, ~localEvent, this.localEvent(localEvent).event)
  }

  /** Returns the local events that are possible in this state of a node. */
  possibleEvents(component: number): readonly PossibleEvent[] {
    return (this.possibleEventsByComponent[component] ??= this.createPossibleEvents(component))
  }

  /**
   * A faster `localTransitions` for the search's inner loop. It takes an entry of `possibleEvents(component)`, and
   * keeps the transitions in that entry, which saves a hash lookup the next time.
   */
  transitionsOf(possible: PossibleEvent, component: number): readonly Transition[] {
    if (possible.transitions === undefined) possible.transitions = this.localTransitions(component, possible.number)
    else this.lookups++
    return possible.transitions
  }

  localEvent(id: number): LocalEvent<MessageOf<P>> {
    return this.localEventIds.value(id)
  }

  /** Returns the local event IDs of a node's timeouts, even those that the user's `bounds.fires` excludes. */
  timeouts(component: number): number[] {
    const { slot, image } = this.components.value(component)
    if (image.phase !== 'up') return []

    return image.timers.map((timer) => this.localEventId(slot, { type: 'timeout', timer }, this.budget.timer(timer)))
  }

  private localEventId(slot: number, event: NodeEvent<MessageOf<P>>, counter: Counter | undefined): number {
    return this.localEventIds.number({ slot, event, counter }, encode([slot, event]))
  }

  /** Returns the transitions of a node's first start. */
  firstStarts(slot: number): readonly Transition[] {
    const restart = this.localEventId(slot, { type: 'restart' }, undefined)
    return this.localTransitions(this.neverStarted(slot), restart)
  }

  /** Runs the handler, interns its outcomes, and caches them under `key`. */
  private run(component: number, key: number, event: NodeEvent<MessageOf<P>>): readonly Transition[] {
    const { slot, image } = this.components.value(component)
    const { byzantine = {} } = this.system
    const outcomes = this.runners.outcomes(slot, image, event)

    const transitions = outcomes.map(({ image: nextImage, sends: allSends, outputs }): Transition => {
      // Messages to a Byzantine node are dropped. It runs no protocol, so what it sends does not depend on them.
      const sends = allSends.filter(({ to }) => !Object.hasOwn(byzantine, to))
      const nextComponent = this.component(slot, nextImage)
      if (nextImage.phase === 'failed') this.anyFailed = true

      const from = this.nodeAt(slot)
      return {
        component: nextComponent,
        sends: sends.map(({ to, message }) => this.envelopes.number({ from, to, message })),
        outputs: outputs.length === 0 ? -1 : this.outputs.number(outputs),
        idle: nextComponent === component && sends.length === 0 && outputs.length === 0,
        newlyIrrelevant: undefined,
        beyond: nextImage.phase === 'up' && !this.isWithinBounds(nextImage.state),
      }
    })

    this.resultIndexes.set(component, key, this.results.length)
    this.results.push(transitions)
    return transitions
  }

  /**
   * Calls the user's predicate `bounds.within` on the state, and again on each renamed copy of it. Throws if a result
   * is a promise, or if the results differ, which rules out symmetry reduction.
   */
  private isWithinBounds(state: StateOf<P>): boolean {
    const within = this.system.bounds?.within
    if (within === undefined) return true

    return underAllRenamings('`within`', this.renamings, (renamed) =>
      notPromise(within(renamed(state)), 'the bound', 'within'),
    )
  }

  private createPossibleEvents(component: number): PossibleEvent[] {
    const { slot, image } = this.components.value(component)

    return listLocalEvents(image, this.system, this.budget, this.renamings).map(({ event, counter }) => ({
      number: this.localEventId(slot, event, counter),
      counter,
      isCrash: event.type === 'crash' || event.type === 'damage',
      transitions: undefined,
    }))
  }

  nodeAt(slot: number): NodeId {
    return present(this.system.nodes[slot], 'the slot must belong to a node')
  }
}
