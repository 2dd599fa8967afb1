// The terms of the impossibility proof by Fischer, Lynch and Paterson (FLP), applied to a model of Paxos. An event is
// the delivery of a message or the firing of a timer, encoded as a number. A schedule is a sequence of events.
// A configuration is the state of all participants and all messages in flight. It is bivalent if both 0 and 1 can still
// be decided from it, and univalent (0-valent or 1-valent) if only one of them can.

import { assert, choose, present, seeded, type NodeId, type RandomState } from '../../core/index.ts'
import { Configurations, isDelivery, type Configuration, type Next } from './configurations.ts'

/** Which values can be decided from a configuration. Each value that can has a schedule that decides it, as proof. */
export interface Valence {
  readonly '0'?: readonly number[]
  readonly '1'?: readonly number[]
}

/**
 * How many schedules are tried before a configuration counts as univalent. With three participants, `tryToDecide` has
 * nine kinds of schedule, so each is tried twice.
 */
const schedulesMax = 18
/** The maximum length of a schedule. */
const stepsMax = 60

/**
 * Finds out which values can be decided from a configuration, by trying a few schedules with at most one crash each.
 * Two schedules that decide differently prove that it is bivalent. "Univalent" is only an estimate: it means that no
 * schedule for the other value was found.
 *
 * The base class has the model. `successors` lists a configuration's possible events, each with the configuration
 * `after` it. `decided` returns its decided value, if any, and `space.actor` says at which participant an event occurs.
 */
export class Valences extends Configurations {
  /** Returns the valence of a configuration. */
  of(from: Configuration): Valence {
    const search = this.search(from)
    for (;;) {
      const { done, value } = search.next()
      if (done === true) return value
    }
  }

  /** Does the work of `of` in pieces: it yields after each schedule, so that a web page can render meanwhile. */
  *search(from: Configuration): Generator<void, Valence> {
    const found: { '0'?: readonly number[]; '1'?: readonly number[] } = {}
    for (let seed = 0; seed < schedulesMax; seed++) {
      const schedule = this.tryToDecide(from, seed)
      if (schedule !== undefined) found[schedule.value] ??= schedule.events
      if (isBivalent(found)) break
      yield
    }
    return found
  }

  /**
   * Tries one schedule, and returns it with the value that it decides. Returns undefined if it decides nothing within
   * `stepsMax` steps. To decide quickly, the schedule favors one participant, whose ballot is meant to win.
   */
  private tryToDecide(from: Configuration, seed: number): { value: '0' | '1'; events: number[] } | undefined {
    // Successive seeds go through all pairs of a favored participant and a crashed one, where undefined means no crash.
    // With a, b and c, seeds 0 to 2 favor each in turn and crash the first other one, seeds 3 to 5 crash the second
    // other one, and seeds 6 to 8 crash none.
    const { nodes } = this.space
    const favored = present(nodes[seed % nodes.length], 'there are participants')
    const crashCandidates = [...nodes.filter((id) => id !== favored), undefined]
    const crashed = crashCandidates[Math.floor(seed / nodes.length) % nodes.length]

    const stream = seeded(seed)
    const events: number[] = []
    let configuration = from

    for (let step = 0; step < stepsMax; step++) {
      const value = this.decided(configuration)
      if (value !== undefined) return { value, events }

      const possible = this.successors(configuration).filter(({ event }) => this.space.actor(event) !== crashed)
      const next = this.chooseEvent(possible, favored, step === 0, stream)
      if (next === undefined) return undefined

      events.push(next.event)
      configuration = next.after
    }
    return undefined
  }

  /** Chooses the event that best helps the favored participant to decide, or undefined if there is none. */
  private chooseEvent(
    possible: readonly Next[],
    favored: NodeId,
    isFirstStep: boolean,
    stream: RandomState,
  ): Next | undefined {
    // Begin with the favored participant's timer, which makes it start a new, higher ballot.
    const favoredTimer = possible.find(({ event }) => !isDelivery(event) && this.space.actor(event) === favored)
    if (isFirstStep && favoredTimer !== undefined) return favoredTimer

    // Then deliver the messages of its ballots. An event's text includes the ballot as JSON, with its owner as `id`.
    const deliveries = possible.filter(({ event }) => isDelivery(event))
    const preferred = deliveries.filter(({ event }) => this.space.eventText(event).includes(`"id":"${favored}"`))
    if (preferred.length > 0) {
      // Take one of the last three. Those are the newest, and so belong to the current ballot.
      const fromEnd = choose(stream, Math.min(3, preferred.length))
      return preferred[preferred.length - 1 - fromEnd]
    }

    // Its ballot has no messages left. Let it start another, or failing that, deliver any message.
    if (favoredTimer !== undefined) return favoredTimer
    return deliveries[choose(stream, deliveries.length)]
  }
}

export function isBivalent(valence: Valence): boolean {
  return valence['0'] !== undefined && valence['1'] !== undefined
}

/** The valence as text. */
export function valenceText(valence: Valence): string {
  if (isBivalent(valence)) return 'bivalent'
  assert(valence['0'] !== undefined || valence['1'] !== undefined, 'some schedule decides')
  return valence['0'] === undefined ? '1-valent' : '0-valent'
}
