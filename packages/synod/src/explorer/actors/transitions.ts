import { notPromise } from '../../core/index.ts'
import type { NodeId, TimerName } from '../../core/index.ts'
import { encode } from '../encoding.ts'
import { Interner } from '../interner.ts'
import { PairMap } from '../pair-map.ts'
import { Pool } from '../pool.ts'
import { permutations } from '../symmetry.ts'
import { Budget, type Cost } from './budget.ts'
import { Directory } from './directory.ts'
import type { Image, LostRecords, NodeEvent } from './image.ts'
import { Names, NamesMatter, outcomesText, underAllRenamings } from './names.ts'
import { HandlerRunner } from './handler-runner.ts'
import type {
  DurableOf,
  EnvironmentOf,
  MessageOf,
  Output,
  Participant,
  SituationNode,
  StateOf,
  System,
} from './system.ts'

type ImageOf<P extends Participant> = Image<StateOf<P>, MessageOf<P>, DurableOf<P>>

/** A sparse bit set: `words` alternates positions and words. It covers the first `examined` envelopes. */
export interface NewlyIrrelevant {
  readonly examined: number
  readonly words: readonly number[]
}

/** One outcome of an event at a node, as interned IDs. */
export interface Transition {
  /** The node's next image. */
  readonly component: number
  /** The sent envelopes. */
  readonly sends: readonly number[]
  /** The ID of the outputs for the history, or -1 if there are none. */
  readonly outputs: number
  /** The event had no effect. */
  readonly idle: boolean
  /** The transition leads beyond the bounds. */
  readonly beyond: boolean
  /** The messages that this transition makes irrelevant. Computed on demand. */
  newlyIrrelevant: NewlyIrrelevant | undefined
}

/** A local event: any event on one node other than the delivery of a message in flight. */
export interface LocalEvent<Message> {
  readonly slot: number
  readonly event: NodeEvent<Message>
  /** Undefined if the event may happen any number of times. */
  readonly cost: Cost | undefined
}

/** A local event on one image, with its results once they are computed. */
export interface Happening {
  readonly number: number
  readonly cost: Cost | undefined
  /** Whether the event ends the node's process. */
  readonly isCrash: boolean
  transitions: readonly Transition[] | undefined
}

interface Component<P extends Participant> {
  readonly slot: number
  readonly image: ImageOf<P>
}

/**
 * Caches the transitions of single nodes. A handler runs once for each pair of an image and an event, however many
 * states contain it, so millions of transitions need only a few thousand handler runs.
 */
export class Transitions<P extends Participant, Env extends EnvironmentOf<P>, History> {
  readonly envelopes: Directory<MessageOf<P>>
  readonly outputs: Interner<readonly Output[]> = new Interner()
  lookups = 0
  /** Some node has failed in some state. */
  anyFailed = false
  readonly budget: Budget
  /** All renamings except the identity. Empty without symmetry reduction. */
  readonly renamings: readonly Names[]
  private readonly system: System<P, Env, History>
  private readonly runners: readonly HandlerRunner<P, Env, History>[]
  private readonly components = new Interner<Component<P>>()
  private readonly images = new Pool()
  private readonly views: SituationNode<StateOf<P>>[] = []
  private readonly own = new Interner<LocalEvent<MessageOf<P>>>()
  private readonly localEventsOf: (readonly Happening[])[] = []
  private readonly memo = new PairMap()
  private readonly results: (readonly Transition[])[] = [[]]

  constructor(system: System<P, Env, History>) {
    this.system = system
    this.budget = new Budget(system.bounds ?? {})
    this.envelopes = new Directory(system.nodes)
    const orders = system.symmetric === true ? permutations(system.nodes.length).slice(1) : []
    this.renamings = orders.map((order) => new Names(system.nodes, order, system.sets ?? []))
    this.runners = system.nodes.map((self) => new HandlerRunner(system, self))
  }

  get runs(): number {
    return this.runners.reduce((sum, { runs }) => sum + runs, 0)
  }

  get size(): number {
    return this.components.size
  }

  component(slot: number, image: ImageOf<P>): number {
    const { value, text } = this.images.one(image)
    return this.components.number({ slot, image: value }, `${slot} ${text}`)
  }

  image(component: number): ImageOf<P> {
    return this.components.value(component).image
  }

  /** The component of a node before its first start. */
  neverStarted(slot: number): number {
    const image = this.runner(slot).neverStarted()
    for (const names of this.renamings)
      if (encode(names.image(image)) !== encode(this.runner(names.slot(slot)).neverStarted()))
        throw new NamesMatter(`symmetry cannot be used: ${this.node(slot)}'s initial state depends on node names`)
    return this.component(slot, image)
  }

  view(component: number): SituationNode<StateOf<P>> {
    return (this.views[component] ??= this.viewed(this.components.value(component)))
  }

  private viewed({ slot, image }: Component<P>): SituationNode<StateOf<P>> {
    return this.runner(slot).view(image)
  }

  delivery(component: number, envelope: number): readonly Transition[] {
    this.lookups++
    const known = this.memo.get(component, envelope)
    if (known >= 0) return this.results[known] ?? []
    const { from, message } = this.envelopes.value(envelope)
    return this.run(component, envelope, { type: 'deliver', from, message })
  }

  happening(component: number, own: number): readonly Transition[] {
    this.lookups++
    const known = this.memo.get(component, ~own)
    return known >= 0 ? (this.results[known] ?? []) : this.run(component, ~own, this.own.value(own).event)
  }

  /** Returns a node's possible local events. */
  localEvents(component: number): readonly Happening[] {
    return (this.localEventsOf[component] ??= this.eventsAt(component))
  }

  /** Returns the transitions of a local event. */
  of(own: Happening, component: number): readonly Transition[] {
    if (own.transitions === undefined) own.transitions = this.happening(component, own.number)
    else this.lookups++
    return own.transitions
  }

  localEvent(own: number): LocalEvent<MessageOf<P>> {
    return this.own.value(own)
  }

  /** Returns a node's timeouts, including those that `fires` excludes. */
  timeouts(component: number): number[] {
    const { slot, image } = this.components.value(component)
    if (image.phase !== 'up') return []
    return image.timers.map((timer) => this.localEventId(slot, { type: 'timeout', timer }, this.budget.timer(timer)))
  }

  private localEventId(slot: number, event: NodeEvent<MessageOf<P>>, cost: Cost | undefined): number {
    return this.own.number({ slot, event, cost }, encode([slot, event]))
  }

  /** The results of the first start. */
  firstStarts(slot: number): readonly Transition[] {
    const number = this.localEventId(slot, { type: 'restart' }, undefined)
    return this.happening(this.neverStarted(slot), number)
  }

  private run(component: number, key: number, event: NodeEvent<MessageOf<P>>): readonly Transition[] {
    const { slot, image } = this.components.value(component)
    const { bounds, byzantine = {} } = this.system
    const outcomes = this.runner(slot).outcomes(image, event)
    this.compareNames(slot, image, event, outcomes)
    const transitions = outcomes.map(({ image: next, sends: all, outputs }): Transition => {
      // A Byzantine node can already send all of its messages, so it learns nothing from those that it receives.
      const sends = all.filter(({ to }) => !Object.hasOwn(byzantine, to))
      const number = this.component(slot, next)
      if (next.phase === 'failed') this.anyFailed = true
      const from = this.node(slot)
      return {
        component: number,
        sends: sends.map(({ to, message }) => this.envelopes.number({ from, to, message })),
        outputs: outputs.length === 0 ? -1 : this.outputs.number(outputs),
        idle: number === component && sends.length === 0 && outputs.length === 0,
        newlyIrrelevant: undefined,
        beyond: next.phase === 'up' && bounds?.within !== undefined && !this.isWithin(next.state, bounds.within),
      }
    })
    this.memo.set(component, key, this.results.length)
    this.results.push(transitions)
    return transitions
  }

  /** Checks that every renaming gives the same result, because the renamed states are never visited. */
  private compareNames(
    slot: number,
    image: ImageOf<P>,
    event: NodeEvent<MessageOf<P>>,
    outcomes: Parameters<typeof outcomesText>[0],
  ): void {
    for (const names of this.renamings) {
      const others = this.runner(names.slot(slot)).outcomes(names.image(image), names.in(event))
      if (outcomesText(others) === outcomesText(outcomes, names)) continue
      throw new NamesMatter(
        `symmetry cannot be used: ${this.node(slot)}'s handling of ${encode(event)} depends on node names. If a field holds a sorted list of nodes, add it to \`sets\`.`,
      )
    }
  }

  private isWithin(state: StateOf<P>, within: (state: StateOf<P>) => boolean): boolean {
    return underAllRenamings('`within`', this.renamings, (renamed) =>
      notPromise(within(renamed(state)), 'the bound', 'within'),
    )
  }

  private mayFire(timer: TimerName, state: StateOf<P>): boolean {
    const { fires } = this.system.bounds ?? {}
    if (fires === undefined) return true
    return underAllRenamings('`fires`', this.renamings, (renamed) =>
      notPromise(fires(renamed(timer), renamed(state)), 'the bound', 'fires'),
    )
  }

  private eventsAt(component: number): Happening[] {
    const { slot, image } = this.components.value(component)
    const { inputs = [], damage } = this.system.bounds ?? {}
    const { recovers = true, byzantine = {} } = this.system
    const { budget } = this
    const events: Omit<LocalEvent<MessageOf<P>>, 'slot'>[] = []
    if (image.phase === 'down' && recovers) events.push({ event: { type: 'restart' }, cost: undefined })
    if (image.phase === 'up') {
      if (image.unsynced.length > 0) events.push({ event: { type: 'sync' }, cost: undefined })
      for (const timer of image.timers)
        if (this.mayFire(timer, image.state))
          events.push({ event: { type: 'timeout', timer }, cost: budget.timer(timer) })
      for (const input of inputs.keys()) events.push({ event: { type: 'input', input }, cost: budget.input(input) })
      if (budget.crash !== undefined) events.push({ event: { type: 'crash' }, cost: budget.crash })
      if (image.journal !== undefined)
        for (const lost of possibleLosses(image.journal.length, damage?.gaps === true))
          events.push({ event: { type: 'damage', ...lost }, cost: undefined })
      for (const [from, messages] of Object.entries(byzantine))
        for (const message of messages) events.push({ event: { type: 'deliver', from, message }, cost: undefined })
    }
    return events.map(({ event, cost }) => ({
      number: this.localEventId(slot, event, cost),
      cost,
      isCrash: event.type === 'crash' || event.type === 'damage',
      transitions: undefined,
    }))
  }

  private runner(slot: number): HandlerRunner<P, Env, History> {
    const runner = this.runners[slot]
    if (runner === undefined) throw new RangeError(`there is no node ${slot}`)
    return runner
  }

  private node(slot: number): NodeId {
    return this.system.nodes[slot] ?? ''
  }
}

/** The records that a journal of this length can lose. */
function possibleLosses(length: number, gaps: boolean): LostRecords[] {
  const losses: LostRecords[] = []
  for (let count = 1; count <= length; count++) losses.push({ count, later: 0 })
  if (!gaps) return losses

  for (let later = 1; later < length; later++)
    for (let count = 1; count + later <= length; count++) losses.push({ count, later })
  return losses
}
