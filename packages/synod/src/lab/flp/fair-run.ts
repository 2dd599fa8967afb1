// Builds the run from the impossibility proof by Fischer, Lynch and Paterson (FLP). The run is fair, in that every
// message is delivered, and yet nobody ever decides.
//
// A "configuration" is the state of the whole system. An "event" is a number that stands for the delivery of a message
// or the firing of a timer, and a "schedule" is a sequence of events. A configuration is "bivalent" if both 0 and 1 can
// still be decided from it. FLP's Lemma 3 says that any pending event can happen without losing bivalence, provided
// that a suitable schedule comes first. The run applies this lemma again and again.

import { assert, present } from '../../core/index.ts'
import { PendingEvents } from './pending-events.ts'
import { isDelivery, type Configuration } from './configurations.ts'
import { isBivalent, type Valence, type Valences } from './valence.ts'

/** A way to let `event` happen that keeps the configuration bivalent. */
export interface BivalentStage {
  readonly event: number
  /** The schedule that must come first. It is empty if the event can happen at once. */
  readonly before: readonly number[]
  /** The configuration after that schedule and the event. */
  readonly after: Configuration
  /** The proof that `after` is bivalent: a schedule that decides 0, and one that decides 1. */
  readonly valence: Valence
}

/** The maximum length of a schedule before the event. */
const scheduleLengthMax = 6
/** How many configurations are tried for one event. */
const configurationsMax = 400

/**
 * Applies Lemma 3: searches for a short schedule from a bivalent configuration, after which `event` leads to another
 * bivalent one. Returns undefined if there is none within the limits above.
 */
export function keepBivalent(valences: Valences, from: Configuration, event: number): BivalentStage | undefined {
  const { space } = valences

  // A delivery to another participant gives the same result whether it comes before or after `event`, so it is unlikely
  // to help. The first search therefore uses only timers, and deliveries to the participant (`actor`) of `event`.
  const isPromising = (other: number): boolean => !isDelivery(other) || space.actor(other) === space.actor(event)
  const anyEvent = (): boolean => true
  return searchSchedule(valences, from, event, isPromising) ?? searchSchedule(valences, from, event, anyEvent)
}

/** A configuration that the search has reached, and the schedule that leads to it. */
interface Reached {
  readonly configuration: Configuration
  readonly schedule: readonly number[]
}

/** Tries the schedules that consist of events that `mayUse` accepts, the shortest first. */
function searchSchedule(
  valences: Valences,
  from: Configuration,
  event: number,
  mayUse: (other: number) => boolean,
): BivalentStage | undefined {
  let frontier: readonly Reached[] = [{ configuration: from, schedule: [] }]
  // A configuration is an array of integers, so joining them gives a key.
  const seen = new Set<string>([from.join()])

  for (let length = 0; length <= scheduleLengthMax && seen.size < configurationsMax; length++) {
    const nextFrontier: Reached[] = []

    for (const { configuration, schedule } of frontier) {
      // Try `event` after this schedule. If the schedule has made the event impossible, it is a dead end.
      const possible = valences.successors(configuration)
      const after = possible.find((next) => next.event === event)?.after
      if (after === undefined) continue

      const valence = valences.of(after)
      if (isBivalent(valence)) return { event, before: schedule, after, valence }

      // The event would lose bivalence here, so extend the schedule by each of the other events.
      for (const next of possible) {
        if (next.event === event || !mayUse(next.event)) continue
        const key = next.after.join()
        if (seen.has(key)) continue
        seen.add(key)
        nextFrontier.push({ configuration: next.after, schedule: [...schedule, next.event] })
      }
    }
    frontier = nextFrontier
  }
  return undefined
}

/**
 * A run as FLP constructs it. It consists of stages, and each stage ends by delivering the message that has waited
 * longest. A timer fires only if that is needed to keep the configuration bivalent, or if no message is in flight.
 */
export interface FairRun {
  readonly events: readonly number[]
  /** For each stage, the position in `events` at which it ends. */
  readonly stages: readonly number[]
  /** The number of stages in which other events had to come before the longest-waiting one. */
  readonly detours: number
  /** The longest time for which a message had to wait, in steps. */
  readonly longestWait: number
}

/** Runs for at least `steps` steps from a bivalent configuration. */
export function fairRun(valences: Valences, from: Configuration, steps: number): FairRun {
  const events: number[] = []
  const stages: number[] = []
  const waiting = new PendingEvents()
  let detours = 0
  let configuration = from
  waiting.update(valences.successors(configuration), events.length)

  while (events.length < steps) {
    const stage = present(
      keepBivalent(valences, configuration, waiting.oldest()),
      'Lemma 3: a schedule keeps it bivalent',
    )
    if (stage.before.length > 0) detours++

    for (const event of [...stage.before, stage.event]) {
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
