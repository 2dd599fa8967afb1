import type { NodeId } from '../../core/index.ts'
import { Waiting } from './fair-run.ts'
import type { FlpSpace } from './flp-model.ts'
import type { ToldStep } from './exhibit.ts'
import { Valences, valenceText, type Configuration, type Next } from './valence.ts'

/** The choice that FLP's adversary faces between two steps. It may delay any message, but must not lose one. */
export interface SchedulerChoice {
  /** The path's next event, or undefined at its end. */
  readonly next: number | undefined
  /** The event that has been pending longest. It is a message if any is in flight. */
  readonly oldest: number
  /** The number of steps for which it has been pending. */
  readonly waited: number
  /** The valence if the oldest event came now: `bivalent`, `0-valent` or `1-valent`. */
  readonly valence: string
  /** One future for each value that can still be decided. Two prove that the configuration is bivalent. */
  readonly futures: readonly Future[]
}

/** A schedule that ends in a decision. */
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
 * Explains the choices with which the adversary of Fischer, Lynch and Paterson (FLP) keeps Paxos from deciding. It
 * replays a path of events, and computes for a given step what would happen if the oldest pending event came now. A
 * configuration is bivalent if both 0 and 1 can still be decided, and 0-valent or 1-valent otherwise.
 */
export class FlpScheduler {
  private readonly valences: Valences
  private readonly path: readonly ToldStep[]
  private readonly waiting = new Waiting()
  /** One entry for each step that has been replayed so far. */
  private readonly points: ChoicePoint[] = []
  /** The configuration that the replay has reached. */
  private now: Configuration

  constructor(space: FlpSpace, path: readonly ToldStep[]) {
    this.valences = new Valences(space)
    this.path = path
    this.now = this.valences.initial()
  }

  /**
   * Computes the choice after `step` steps, or returns undefined if the path does not get that far. It is slow, so it
   * yields regularly to let a web page render.
   */
  *consider(step: number): Generator<void, SchedulerChoice | undefined> {
    while (this.points.length <= step) {
      if (!this.replayStep()) return undefined
      yield
    }

    const point = this.points[step]
    const afterOldest = point?.possible.find(({ event }) => event === point.oldest)?.after
    if (point === undefined || afterOldest === undefined) return undefined

    const { next, oldest, waited, configuration } = point
    const { space } = this.valences
    const schedules = yield* this.valences.search(configuration)
    const futures = (['0', '1'] as const).flatMap((value) => {
      const events = schedules[value]
      if (events === undefined) return []
      const actors = space.nodes.filter((id) => events.some((event) => space.actor(event) === id))
      return [{ value, actors }]
    })

    const valenceAfterOldest = yield* this.valences.search(afterOldest)
    return { next, oldest, waited, futures, valence: valenceText(valenceAfterOldest) }
  }

  /** Advances by one step. Returns false if the path has ended, or is no longer possible with the current code. */
  private replayStep(): boolean {
    const { waiting, valences, path, points } = this
    const step = points.length
    const previous = points.at(-1)
    if (previous !== undefined) {
      const reached = previous.possible.find(({ event }) => event === previous.next)
      if (reached === undefined) return false
      this.now = reached.after
      waiting.happened(reached.event, step)
    }

    const possible = valences.successors(this.now)
    waiting.update(possible, step)

    const pathStep = path[step]
    // Several events may have the same text, and `alternative` selects one of them.
    const named = possible.filter(({ event }) => valences.space.eventText(event) === pathStep?.event)
    const oldest = waiting.oldest()
    points.push({
      next: named[pathStep?.alternative ?? 0]?.event,
      oldest,
      waited: waiting.waited(oldest, step),
      configuration: this.now,
      possible,
    })
    return true
  }
}
