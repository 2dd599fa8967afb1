// Fischer, Lynch and Paterson (FLP) proved that every asynchronous consensus protocol that tolerates a crash has a run
// in which it never decides. This file follows their proof on this library's Paxos, and collects the evidence.
//
// A "configuration" is the state of the whole system. An "event", or "step", delivers a message or fires a timer, and a
// "schedule" is a sequence of events. The "valence" of a configuration says which values can still be decided from it:
// it is "bivalent" if both 0 and 1 can, and "univalent" if only one can. The proof has three parts:
//
// - Lemma 2: some initial configuration is bivalent.
// - Lemma 3: from a bivalent configuration, any pending event can happen without losing bivalence, provided that a
//   suitable schedule comes first.
// - The theorem: applying Lemma 3 again and again delivers every message, and yet nobody ever decides.

import { present } from '../../core/index.ts'
import { flpSpace, termination } from './flp-model.ts'
import { fairRun, keepBivalent, type FairRun } from './fair-run.ts'
import { Valences, valenceText } from './valence.ts'

/** An event in the form that the model checker can replay. */
export interface ToldStep {
  /** The event's text, such as `a: the timer election fires`. */
  readonly event: string
  /** If several possible events have this text, the position of the intended one among them, counting from 0. */
  readonly alternative: number
}

/** The evidence for each part of the proof. Inputs are written as one bit per participant, such as "011". */
export interface Exhibit {
  /** Lemma 2: the valence of each initial configuration, by its input bits. */
  readonly initial: readonly { readonly inputs: string; readonly valence: string }[]
  /** The inputs of the first bivalent initial configuration. */
  readonly inputs: string
  /** Two schedules from that configuration that decide different values. */
  readonly witnesses: { readonly '0': readonly ToldStep[]; readonly '1': readonly ToldStep[] }
  /** Lemma 3: each event that is pending at the start. Bivalence is kept if the events in `before` come first. */
  readonly kept: readonly { readonly event: string; readonly before: readonly string[] }[]
  /** The theorem: a run in which each message is delivered, and no participant ever decides. */
  readonly run: FairRun
  /** The events of `run`, for a replay. */
  readonly path: readonly ToldStep[]
  /** The name of the property that the run violates, which is termination. */
  readonly property: string
}

/**
 * Runs the construction of FLP (1985) on this library's Paxos, where one participant may crash. The resulting run has
 * at least `steps` steps.
 */
export function exhibitFlp(participants: number, steps: number): Exhibit {
  // Lemma 2: some combination of inputs is bivalent.
  const allInputs = Array.from({ length: 2 ** participants }, (_, i) => i.toString(2).padStart(participants, '0'))
  const initial = allInputs.map((inputs) => ({ inputs, valence: initialValence(inputs) }))
  const bivalent = initial.find(({ valence }) => valence === 'bivalent')
  const { inputs } = present(bivalent, 'Lemma 2: there is a bivalent initial configuration')

  const valences = valencesOf(inputs)
  const { space } = valences
  const start = valences.initial()
  // The valence comes with its proof: for each of the two values, a schedule that decides it.
  const { '0': decidingZero = [], '1': decidingOne = [] } = valences.of(start)

  // Lemma 3: each pending event can happen without losing bivalence.
  const keptBivalent = valences.successors(start).map(({ event }) => {
    const { before } = present(keepBivalent(valences, start, event), 'Lemma 3: a schedule keeps it bivalent')
    return { event: space.eventText(event), before: before.map((earlier) => space.eventText(earlier)) }
  })

  // The theorem: applying Lemma 3 again and again gives a fair run without a decision.
  const run = fairRun(valences, start, steps)

  return {
    initial,
    inputs,
    witnesses: { '0': describePath(valences, decidingZero), '1': describePath(valences, decidingOne) },
    kept: keptBivalent,
    run,
    path: describePath(valences, run.events),
    property: termination,
  }
}

/** The valence of the initial configuration with these input bits. */
export function initialValence(inputs: string): string {
  const valences = valencesOf(inputs)
  return valenceText(valences.of(valences.initial()))
}

/** Returns a `Valences`, which explores the configurations that follow from these input bits. */
function valencesOf(inputs: string): Valences {
  return new Valences(flpSpace(inputs))
}

/**
 * Converts events, which are numbers in the model's state space, to the form for a replay. Each step names the first
 * possible event that has its text.
 */
function describePath({ space }: Valences, events: readonly number[]): ToldStep[] {
  return events.map((event) => ({ event: space.eventText(event), alternative: 0 }))
}
