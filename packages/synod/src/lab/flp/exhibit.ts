// Demonstrates the impossibility result of Fischer, Lynch and Paterson (FLP) on Paxos, lemma by lemma. A schedule is a
// sequence of events. A configuration is bivalent if both 0 and 1 can still be decided from it, and univalent
// otherwise.

import { present } from '../../core/index.ts'
import { flpSpace, termination } from './flp-model.ts'
import { fairRun, keepBivalent, type FairRun } from './fair-run.ts'
import { Valences, valenceText } from './valence.ts'

/** A step of a path, as the model checker describes it. */
export interface ToldStep {
  readonly event: string
  /** Which one is meant, if several events have this text. */
  readonly alternative: number
}

/** The results of the search for FLP's execution. */
export interface Exhibit {
  /** Lemma 2: the valence of each initial configuration, by its input bits. */
  readonly initial: readonly { readonly inputs: string; readonly valence: string }[]
  /** The inputs of the first bivalent initial configuration. */
  readonly inputs: string
  /** Two schedules from that configuration that decide different values. */
  readonly witnesses: { readonly '0': readonly ToldStep[]; readonly '1': readonly ToldStep[] }
  /** Lemma 3: for each pending event, a schedule after which the event leads to a bivalent configuration. */
  readonly kept: readonly { readonly event: string; readonly before: readonly string[] }[]
  /** The theorem: a run in which each message is delivered, and no participant ever decides. */
  readonly run: FairRun
  readonly path: readonly ToldStep[]
  /** The property that the run violates. */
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
  const { '0': decidingZero = [], '1': decidingOne = [] } = valences.of(start)

  // Lemma 3: each pending event can happen without losing bivalence.
  const kept = valences.successors(start).map(({ event }) => {
    const { before } = present(keepBivalent(valences, start, event), 'Lemma 3: a schedule keeps it bivalent')
    return { event: space.eventText(event), before: before.map((earlier) => space.eventText(earlier)) }
  })

  // The theorem: applying Lemma 3 again and again gives a fair run without a decision.
  const run = fairRun(valences, start, steps)

  return {
    initial,
    inputs,
    witnesses: { '0': describePath(valences, decidingZero), '1': describePath(valences, decidingOne) },
    kept,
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

/** Returns the object that computes valences, for participants with these input bits. */
function valencesOf(inputs: string): Valences {
  return new Valences(flpSpace(inputs))
}

function describePath({ space }: Valences, events: readonly number[]): ToldStep[] {
  return events.map((event) => ({ event: space.eventText(event), alternative: 0 }))
}

/**
 * One stage of a run as a tree. The waiting event alone would have led to a univalent configuration, so other events
 * come first.
 */
export interface ValenceTree {
  /** The number of events before this stage. */
  readonly depth: number
  /** The waiting event. */
  readonly waiting: string
  readonly steps: readonly TreeStep[]
}

/** A bivalent configuration on the way, with all possible events and the one that happens. */
export interface TreeStep {
  readonly branches: readonly { readonly event: string; readonly valence: string; readonly isTaken: boolean }[]
}

/** The length of the run in which `firstDetour` searches. */
const detourSearchSteps = 60

/**
 * The first stage in which the event that had waited longest would have led to a univalent configuration. If there is
 * no such stage, the tree has no steps.
 */
export function firstDetour(inputs: string): ValenceTree {
  const valences = valencesOf(inputs)
  const { space } = valences
  let configuration = valences.initial()
  const run = fairRun(valences, configuration, detourSearchSteps)
  const advance = (event: number): void => {
    configuration = present(valences.apply(configuration, event), 'each event of the run can happen')
  }

  let depth = 0
  for (const end of run.stages) {
    // A stage ends with the event that has waited longest. Any events before it are the detour.
    const stage = run.events.slice(depth, end)
    const waiting = present(stage.at(-1), 'a stage has an event')
    if (stage.length === 1) {
      advance(waiting)
      depth = end
      continue
    }

    const steps: TreeStep[] = []
    for (const taken of stage) {
      const branches = valences.successors(configuration).map((next) => ({
        event: space.eventText(next.event),
        valence: valenceText(valences.of(next.after)),
        isTaken: next.event === taken,
      }))
      steps.push({ branches })
      advance(taken)
    }
    return { depth, waiting: space.eventText(waiting), steps }
  }
  return { depth, waiting: '', steps: [] }
}
