import { present } from '../../core/index.ts'
import { flpSpace } from './flp-model.ts'
import { fairRun } from './fair-run.ts'
import type { Configuration } from './configurations.ts'
import { Valences, valenceText } from './valence.ts'

// Finds a stage of the never-deciding run from the proof by Fischer, Lynch and Paterson (FLP), for picture.ts to draw.
// A "configuration" is the state of the whole system. Its "valence" says which values can still be decided from it: it
// is "bivalent" if both 0 and 1 can, and "univalent" if only one can.

/** Returns a `Valences`, which explores the configurations that follow from these input bits. */
function valencesOf(inputs: string): Valences {
  return new Valences(flpSpace(inputs))
}

/**
 * One stage of the never-deciding run, as a tree that can be drawn. The run consists of stages, each of which ends with
 * the event that has waited longest. If that event alone would lead to a univalent configuration, the stage makes a
 * "detour": other events come first.
 */
export interface ValenceTree {
  /** The number of events before this stage. */
  readonly depth: number
  /** The event that has waited longest, with which the stage ends. */
  readonly waiting: string
  readonly steps: readonly TreeStep[]
}

/** A bivalent configuration within the stage. It has a branch for each possible event, of which the run takes one. */
export interface TreeStep {
  readonly branches: readonly { readonly event: string; readonly valence: string; readonly isTaken: boolean }[]
}

/** The length of the run in which `firstDetour` searches. */
const detourSearchSteps = 60

/** Returns the first stage of the run that makes a detour. If there is no such stage, the tree has no steps. */
export function firstDetour(inputs: string): ValenceTree {
  const valences = valencesOf(inputs)
  let configuration = valences.initial()
  const run = fairRun(valences, configuration, detourSearchSteps)

  // Replay the run, one stage at a time. `run.stages` has the position in `run.events` at which each stage ends.
  let stageStart = 0
  for (const stageEnd of run.stages) {
    const stageEvents = run.events.slice(stageStart, stageEnd)
    const waiting = present(stageEvents.at(-1), 'a stage has an event')

    const hasDetour = stageEvents.length > 1
    if (hasDetour) {
      const steps = treeSteps(valences, configuration, stageEvents)
      return { depth: stageStart, waiting: valences.space.eventText(waiting), steps }
    }

    configuration = afterEvent(valences, configuration, waiting)
    stageStart = stageEnd
  }
  return { depth: stageStart, waiting: '', steps: [] }
}

/** Replays the events of a stage, and lists at each step all the events that were possible. */
function treeSteps(valences: Valences, from: Configuration, stageEvents: readonly number[]): TreeStep[] {
  const steps: TreeStep[] = []
  let configuration = from

  for (const taken of stageEvents) {
    const branches = valences.successors(configuration).map(({ event, after }) => ({
      event: valences.space.eventText(event),
      valence: valenceText(valences.of(after)),
      isTaken: event === taken,
    }))
    steps.push({ branches })
    configuration = afterEvent(valences, configuration, taken)
  }
  return steps
}

function afterEvent(valences: Valences, from: Configuration, event: number): Configuration {
  return present(valences.apply(from, event), 'each event of the run can happen')
}
