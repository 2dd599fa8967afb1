import { counted } from 'synod/internal/simulator'
import { sizeOf, type Plan } from 'synod/internal/simulator'
import { CommandError } from '../../base/exit.ts'
import { writeArtefactFile } from './files/artefact-file.ts'
import type { Finding } from './campaign.ts'
import type { Interruption } from '../../terminal/interruption.ts'
import type { ProgressLine } from '../../terminal/progress-line.ts'
import type { Protocol } from './protocols.ts'
import { planSizeText } from './plan-size.ts'
import type { Result, ShrunkRun } from './tasks.ts'
import { ThreadDied } from '../../simulation/task-thread.ts'
import type { Thread } from './thread.ts'

// What `synod simulate` does with a failed seed. It shrinks the run, by removing faults and requests from its plan for
// as long as the same invariant still fails. It then saves the smallest plan as a replay file.
//
// A plan is the script of a run, and its size is its number of faults and requests. The output calls those "events".

/**
 * Shrinking stops once all its runs together have taken this many steps of the simulator. A limit on real time would
 * give a worse result on a busy machine.
 */
const simulatorStepsMax = 5_000_000

interface ShrinkStatistics {
  /** The size of the original plan. */
  readonly from: number
  /** The size of the smallest plan. */
  readonly to: number
  /** The number of runs that shrinking took. */
  readonly runs: number
  readonly seconds: number
  /**
   * Why shrinking stopped early, if it did. Despite its name, `time limit` means that `simulatorStepsMax` was reached.
   * The name cannot change, because scripts read it from `--json`.
   */
  readonly stoppedBy?: 'time limit' | 'interruption'
}

/** A failed run as it is saved: its plan, the hash of all that happened in it (`trace`), and its violation. */
export interface SavedFailure extends Pick<Result, 'plan' | 'trace'> {
  readonly violation: NonNullable<Result['violation']>
  /** How the run was shrunk. Undefined if that failed, in which case the original run is saved. */
  readonly shrunk: ShrinkStatistics | undefined
  /** Set exactly if `shrunk` is not: the reason why the run could not be shrunk. */
  readonly unshrunk: string | undefined
  /** Where the run was saved, or why it could not be. */
  readonly place: ReplayFile | NotWritten
}

export interface ReplayFile {
  readonly file: string
  readonly bytes: number
  /** True if the run of a user's protocol was too long to record. The playground then needs the protocol's module. */
  readonly needsModule: boolean
}

/** Takes the place of a `ReplayFile` that could not be written. */
export interface NotWritten {
  readonly file?: undefined
  readonly why: string
}

/** A seed whose run has violated an invariant, as opposed to one that crashed its thread. */
export type FailedSeed = Extract<Finding, { readonly result: Result }>

/**
 * Shrinks a failing run in the first of the threads, and writes it to `file`. After Ctrl-C the smallest run so far is
 * written.
 */
export async function saveFailure(
  { seed, result }: FailedSeed,
  file: string,
  protocol: Protocol,
  [thread]: readonly Thread[],
  progress: ProgressLine,
  interruption: Interruption,
): Promise<SavedFailure> {
  const { plan, trace, violation } = result
  if (violation === undefined) throw new TypeError(`seed ${seed} has no violation`)

  const began = performance.now()
  const attempt: ShrinkAttempt = interruption.happened
    ? { whyNot: 'it was interrupted' }
    : await shrinkInThread(thread, plan, violation.invariant, progress, interruption)
  const seconds = (performance.now() - began) / 1000

  if ('whyNot' in attempt) {
    const place = writeReplayFile(file, { plan, trace, violation }, protocol)
    return { plan, trace, violation, shrunk: undefined, unshrunk: attempt.whyNot, place }
  }

  const { smallest } = attempt
  const statistics = { from: sizeOf(plan), to: sizeOf(smallest.plan), runs: smallest.runs, seconds }
  // This is used only if shrinking stopped early. Without Ctrl-C, the cause must have been `simulatorStepsMax`.
  const stoppedBy = interruption.happened ? 'interruption' : 'time limit'
  const shrunk: ShrinkStatistics = smallest.stoppedEarly ? { ...statistics, stoppedBy } : statistics
  return { ...smallest, shrunk, unshrunk: undefined, place: writeReplayFile(file, smallest, protocol) }
}

/** The smallest failing run, or the reason why the run could not be shrunk. */
type ShrinkAttempt = { readonly smallest: ShrunkRun } | { readonly whyNot: string }

async function shrinkInThread(
  thread: Thread | undefined,
  plan: Plan,
  invariant: string,
  progress: ProgressLine,
  interruption: Interruption,
): Promise<ShrinkAttempt> {
  // `endBy` sets what Ctrl-C does. A shrinking thread receives no messages, so it is told through shared memory.
  const stopFlag = new Int32Array(new SharedArrayBuffer(4))
  interruption.endBy(() => void Atomics.store(stopFlag, 0, 1))

  // The progress line calls this function whenever it is redrawn, and so shows the latest text.
  let progressText = `shrinking: ${planSizeText(plan)}`
  progress.setText(() => progressText)

  try {
    // `eventsMax` counts the simulator's steps, and not the plan's faults and requests.
    const task = { plan, invariant, eventsMax: simulatorStepsMax, stopFlag }
    const smallest = await thread?.shrink(task, (sizeText, runs) => {
      progressText = `shrinking: ${sizeText} after ${counted(runs, 'run')}`
    })
    return smallest === undefined ? { whyNot: 'it did not fail again, so it is not deterministic' } : { smallest }
  } catch (error) {
    if (!(error instanceof ThreadDied)) throw error
    return { whyNot: `the thread that shrank it died: ${error.message}` }
  }
}

function writeReplayFile(
  file: string,
  { plan, trace, violation }: Pick<SavedFailure, 'plan' | 'trace' | 'violation'>,
  { record }: Protocol,
): ReplayFile | NotWritten {
  const { invariant, message } = violation

  try {
    // Only a user's protocol has `record`, which records the run for the playground, or returns null if it is too long.
    const recording = record?.(plan)
    const bytes = writeArtefactFile(file, { plan, trace, violation: { invariant, message } }, recording)
    return { file, bytes, needsModule: recording === null }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    return { why: error.message }
  }
}
