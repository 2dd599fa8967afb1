// In the impossibility proof by Fischer, Lynch and Paterson (FLP), an adversary chooses the order of events so that
// Paxos never decides. It may delay any message, but must not lose one. It keeps every configuration (state of the
// system) "bivalent", which means that both 0 and 1 can still be decided. From a "0-valent" or "1-valent"
// configuration, only that one value can.
//
// An event is a number that stands for the delivery of a message or the firing of a timer. A path is a list of events.

import type { NodeId } from '../../core/index.ts'
import { PendingEvents } from './pending-events.ts'
import type { FlpSpace } from './flp-model.ts'
import type { ToldStep } from './exhibit.ts'
import type { Configuration, Next } from './configurations.ts'
import { Valences, valenceText } from './valence.ts'

/** The choice that the adversary faces between two steps of a path. */
export interface SchedulerChoice {
  /** The event that the adversary chooses, which is the path's next one. Undefined at the end of the path. */
  readonly next: number | undefined
  /** The message that has been in flight longest. If there is no message, the timer that has been pending longest. */
  readonly oldest: number
  /** The number of steps for which the oldest event has been pending. */
  readonly waited: number
  /** The valence if the oldest event came now: `bivalent`, `0-valent` or `1-valent`. */
  readonly valence: string
  /** One future for each value that can still be decided. Two prove that the configuration is bivalent. */
  readonly futures: readonly Future[]
}

/** A sequence of further events that ends with a decision for `value`. */
export interface Future {
  readonly value: string
  /** The participants that take steps in it. */
  readonly actors: readonly NodeId[]
}

/** A configuration on the path, with the events that are possible in it. */
interface ChoicePoint extends Pick<SchedulerChoice, 'next' | 'oldest' | 'waited'> {
  readonly configuration: Configuration
  readonly possible: readonly Next[]
}

/**
 * Explains the adversary's choices along a given path. It replays the path as far as needed, and computes what would
 * happen if the adversary let the oldest pending event come next.
 */
export class FlpScheduler {
  /** Explores configurations, and finds out which values can be decided from each. */
  private readonly valences: Valences
  private readonly path: readonly ToldStep[]
  /** Tracks how long each event has been pending. */
  private readonly waiting = new PendingEvents()
  /** The part of the path that has been replayed. `points[n]` is the configuration after n steps. */
  private readonly points: ChoicePoint[] = []
  /** The configuration that the replay has reached. */
  private current: Configuration

  constructor(space: FlpSpace, path: readonly ToldStep[]) {
    this.valences = new Valences(space)
    this.path = path
    this.current = this.valences.initial()
  }

  /**
   * Computes the choice after `step` steps, or returns undefined if the path does not get that far. It is slow, so it
   * yields regularly to let a web page render.
   */
  *consider(step: number): Generator<void, SchedulerChoice | undefined> {
    while (this.points.length <= step) {
      if (!this.appendPoint()) return undefined
      yield
    }

    const point = this.points[step]
    const afterOldest = point?.possible.find(({ event }) => event === point.oldest)?.after
    if (point === undefined || afterOldest === undefined) return undefined

    const { next, oldest, waited, configuration } = point
    const futures = yield* this.futuresOf(configuration)

    const valenceAfterOldest = yield* this.valences.search(afterOldest)
    return { next, oldest, waited, futures, valence: valenceText(valenceAfterOldest) }
  }

  /** Searches for one future in which 0 is decided, and one in which 1 is. Returns those that it finds. */
  private *futuresOf(configuration: Configuration): Generator<void, Future[]> {
    const { space } = this.valences
    const eventsByValue = yield* this.valences.search(configuration)

    return (['0', '1'] as const).flatMap((value) => {
      const events = eventsByValue[value]
      if (events === undefined) return []
      const actors = space.nodes.filter((id) => events.some((event) => space.actor(event) === id))
      return [{ value, actors }]
    })
  }

  /**
   * Replays one more step, and appends its result to `points`. Returns false if the path has ended, or if its next
   * event is impossible because the path was recorded with other code.
   */
  private appendPoint(): boolean {
    const { waiting, valences, points } = this
    const step = points.length

    // The first point is the initial configuration. Each later one results from the event chosen at the point before.
    const previous = points.at(-1)
    if (previous !== undefined) {
      const reached = previous.possible.find(({ event }) => event === previous.next)
      if (reached === undefined) return false
      this.current = reached.after
      waiting.happened(reached.event, step)
    }

    const possible = valences.successors(this.current)
    waiting.update(possible, step)

    const next = this.eventOnPath(step, possible)
    const oldest = waiting.oldest()
    points.push({ next, oldest, waited: waiting.waited(oldest, step), configuration: this.current, possible })
    return true
  }

  /** Finds the path's event among the possible ones. The path has its text, and a position in case several match. */
  private eventOnPath(step: number, possible: readonly Next[]): number | undefined {
    const pathStep = this.path[step]
    const matching = possible.filter(({ event }) => this.valences.space.eventText(event) === pathStep?.event)
    return matching[pathStep?.alternative ?? 0]?.event
  }
}
