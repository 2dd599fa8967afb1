// Builds the run from the proof by Fischer, Lynch and Paterson (FLP): every message is delivered, but nobody ever
// decides. It keeps the configuration bivalent, which means that both 0 and 1 can still be decided. Their Lemma 3 says
// that any pending event can happen without losing bivalence, if suitable other events (a schedule) come first.
//
// An event is a number, which stands for the delivery of a message or the firing of a timer.

import { assert, present } from '../../core/index.ts'
import { isBivalent, isDelivery, type Configuration, type Next, type Valence, type Valences } from './valence.ts'

/** Lemma 3 for one event: after this schedule and the event, the configuration is bivalent. */
export interface Kept {
  readonly event: number
  /** The schedule, excluding the event itself. */
  readonly before: readonly number[]
  readonly after: Configuration
  readonly valence: Valence
}

/** The maximum length of a schedule before the event. */
const scheduleLengthMax = 6
/** How many configurations are tried for one event. */
const configurationsMax = 400

/**
 * Searches for a witness to FLP's Lemma 3: a short schedule from a bivalent configuration, after which `event` leads to
 * another bivalent one. Returns undefined if there is none within the limits. Timers and events at the same participant
 * are tried first, because all others commute with `event`.
 */
export function keepBivalent(valences: Valences, from: Configuration, event: number): Kept | undefined {
  const { space } = valences
  const matters = (other: number): boolean => !isDelivery(other) || space.actor(other) === space.actor(event)
  return searchSchedule(valences, from, event, matters) ?? searchSchedule(valences, from, event, () => true)
}

/** A configuration that the search has reached, and the schedule that leads to it. */
interface Reached {
  readonly at: Configuration
  readonly before: readonly number[]
}

/** Searches breadth first, through the events that `matters` accepts. Returns undefined if it reaches its limits. */
function searchSchedule(
  valences: Valences,
  from: Configuration,
  event: number,
  matters: (other: number) => boolean,
): Kept | undefined {
  let level: readonly Reached[] = [{ at: from, before: [] }]
  const seen = new Set<string>([from.join()])

  for (let length = 0; length <= scheduleLengthMax && seen.size < configurationsMax; length++) {
    const longer: Reached[] = []
    for (const { at, before } of level) {
      const possible = valences.successors(at)
      const after = possible.find((next) => next.event === event)?.after
      if (after === undefined) continue

      const valence = valences.of(after)
      if (isBivalent(valence)) return { event, before, after, valence }

      for (const next of possible) {
        if (next.event === event || !matters(next.event)) continue
        const key = next.after.join()
        if (seen.has(key)) continue
        seen.add(key)
        longer.push({ at: next.after, before: [...before, next.event] })
      }
    }
    level = longer
  }
  return undefined
}

/**
 * A run as FLP constructs it: each stage delivers the message that has waited longest. A timer fires only if that keeps
 * the configuration bivalent, or if no message is in flight.
 */
export interface FairRun {
  readonly events: readonly number[]
  /** The number of events at the end of each stage. */
  readonly stages: readonly number[]
  /** The number of stages in which the event alone would have led to a univalent configuration. */
  readonly detours: number
  /** The longest time for which a message had to wait, in steps. */
  readonly longestWait: number
}

/** Runs for at least `steps` steps from a bivalent configuration. */
export function fairRun(valences: Valences, from: Configuration, steps: number): FairRun {
  const events: number[] = []
  const stages: number[] = []
  const waiting = new Waiting()
  let detours = 0
  let configuration = from
  waiting.update(valences.successors(configuration), 0)

  while (events.length < steps) {
    const kept = present(
      keepBivalent(valences, configuration, waiting.oldest()),
      'Lemma 3: a schedule keeps it bivalent',
    )
    if (kept.before.length > 0) detours++

    for (const event of [...kept.before, kept.event]) {
      configuration = present(valences.apply(configuration, event), 'each event of the schedule can happen')
      assert(valences.decided(configuration) === undefined, 'no process decides in a bivalent configuration')
      events.push(event)
      waiting.happened(event, events.length)
      waiting.update(valences.successors(configuration), events.length)
    }
    stages.push(events.length)
  }

  return { events, stages, detours, longestWait: waiting.longest }
}

/** Tracks how long each event has been pending. */
export class Waiting {
  /** The step at which each event became enabled, oldest first. */
  private since = new Map<number, number>()
  /** The most steps that any delivered message has waited. */
  longest = 0

  /** Starts tracking the events that have become possible, and forgets those that no longer are. */
  update(possible: readonly Next[], step: number): void {
    const pending = new Set(possible.map(({ event }) => event))
    for (const event of this.since.keys()) if (!pending.has(event)) this.since.delete(event)
    for (const event of pending) if (!this.since.has(event)) this.since.set(event, step)
  }

  /**
   * An event that is still possible after it has happened counts as a new one: a duplicate message, or a timer that was
   * set again.
   */
  happened(event: number, step: number): void {
    if (isDelivery(event)) this.longest = Math.max(this.longest, step - (this.since.get(event) ?? step))
    this.since.delete(event)
  }

  /** For how many steps an event has been pending. */
  waited(event: number, step: number): number {
    return step - (this.since.get(event) ?? step)
  }

  /** The message that has waited longest, or else the timer that has. */
  oldest(): number {
    const pending = [...this.since.keys()]
    return present(pending.find(isDelivery) ?? pending[0], 'some event must be enabled')
  }
}
