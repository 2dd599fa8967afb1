import { counted, grouped } from 'synod/internal/simulator'
import { sizeOf, type Plan } from 'synod/internal/simulator'
import { CommandError } from '../../base/exit.ts'
import { invocation, quoted } from '../../base/shell.ts'
import { writeArtefactFile } from './artefact-file.ts'
import type { Finding } from './campaign.ts'
import type { Interruption } from '../../terminal/interruption.ts'
import type { ProgressLine } from '../../terminal/progress-line.ts'
import type { Protocol } from './protocols.ts'
import { eventsText, headingText, violationText } from './timeline.ts'
import type { Result, ShrunkRun } from './tasks.ts'
import { ThreadDied } from '../../simulation/task-thread.ts'
import type { Thread } from './thread.ts'

// What `synod simulate` does with a failed seed. It shrinks the run, by removing faults and requests from its plan for
// as long as the same invariant still fails. It then saves the smallest plan as a replay file, and describes it.
//
// The size of a plan is its number of faults and requests. The output calls those "events".

/**
 * Shrinking stops once all its runs together have taken this many steps of the simulator. A limit on real time would
 * give a worse result on a busy machine.
 */
const shrinkWorkMax = 5_000_000

interface ShrinkStatistics {
  /** The size of the original plan. */
  readonly from: number
  /** The size of the smallest plan. */
  readonly to: number
  /** The number of runs that shrinking took. */
  readonly runs: number
  readonly seconds: number
  /**
   * Why shrinking stopped early, if it did. Despite its name, `time limit` means that `shrinkWorkMax` was reached.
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
  readonly place: ReplayFile | NotWritten
}

interface ReplayFile {
  readonly file: string
  readonly bytes: number
  /** True if the run of a user's protocol was too long to record. The playground then needs the protocol's module. */
  readonly needsModule: boolean
}

/** Takes the place of a `ReplayFile` that could not be written. */
interface NotWritten {
  readonly file?: undefined
  readonly why: string
}

/** A seed whose run has violated an invariant, as opposed to one that crashed its thread. */
export type Failed = Extract<Finding, { readonly result: Result }>

/**
 * Shrinks a failing run in the first of the threads, and writes it to `file`. After Ctrl-C the smallest run so far is
 * written.
 */
export async function saveFailure(
  { seed, result }: Failed,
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
  // If shrinking stopped early, only two things can have caused that.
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
  // The thread receives no messages while it shrinks, so Ctrl-C reaches it through a flag in shared memory.
  const stopFlag = new Int32Array(new SharedArrayBuffer(4))
  interruption.endBy(() => void Atomics.store(stopFlag, 0, 1))

  // The progress line calls this function whenever it is redrawn, and so shows the latest text.
  let progressText = `shrinking: ${counted(sizeOf(plan), 'event')}`
  progress.setText(() => progressText)

  try {
    const task = { plan, invariant, work: shrinkWorkMax, enough: stopFlag }
    const smallest = await thread?.shrink(task, (planSize, runs) => {
      progressText = `shrinking: ${counted(planSize, 'event')} after ${counted(runs, 'run')}`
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
    // Only a user's protocol has a recording. It is null if the run was too long for one.
    const tape = record?.(plan)
    const bytes = writeArtefactFile(file, { plan, trace, violation: { invariant, message } }, tape)
    return { file, bytes, needsModule: tape === null }
  } catch (error) {
    if (!(error instanceof CommandError)) throw error
    return { why: error.message }
  }
}

/** The command that replays a failed seed: from its file if that was written, and otherwise from the seed. */
export function replayCommand(
  saved: SavedFailure | undefined,
  seed: number,
  protocol: Protocol,
  scenario?: string,
): string {
  const { name, argument } = protocol
  if (saved?.place.file !== undefined) {
    // The replay file's protocol name is enough to find a built-in protocol. A user's protocol needs its source file,
    // which was the `argument` on the command line.
    const isBuiltIn = name === argument
    const protocolFile = isBuiltIn ? '' : `${quoted(argument)} `
    return `${invocation()} simulate ${protocolFile}--artefact ${quoted(saved.place.file)}`
  }

  const scenarioFlag = scenario === undefined ? '' : ` --scenario ${quoted(scenario)}`
  return `${invocation()} simulate ${quoted(argument)} --seed ${seed}${scenarioFlag}`
}

/** Describes how the run was shrunk, what happens in it, and where it was saved. */
export function savedFailureText(saved: SavedFailure, protocol: Protocol): string {
  const { plan, violation, place } = saved
  const run = `${headingText(plan)}${eventsText(plan, protocol)}${violationText(violation)}`
  return `${shrinkingText(saved)}\n${run}\n\n${placeText(place)}\n`
}

function shrinkingText({ shrunk, unshrunk }: SavedFailure): string {
  if (shrunk === undefined) return `Not shrunk, because ${unshrunk}.`

  const { from, to, runs, seconds, stoppedBy } = shrunk
  const text = `Shrunk from ${counted(from, 'event')} to ${grouped(to)}, in ${counted(runs, 'run')} and ${grouped(seconds, 1)} s.`
  if (stoppedBy === undefined) return text

  const reason = stoppedBy === 'time limit' ? 'reached its work limit' : 'was interrupted'
  return `${text} Shrinking ${reason}, so a smaller run may also fail.`
}

function placeText(place: ReplayFile | NotWritten): string {
  if (place.file === undefined) return `Not written: ${place.why}`

  return `Written to ${place.file}, ${counted(place.bytes, 'byte')}.`
}

/** The JSON form of `savedFailureText`. */
export function savedFailureJson({ plan, violation, shrunk, unshrunk, place }: SavedFailure): object {
  return {
    shrunk: shrunk ?? null,
    ...(unshrunk === undefined ? {} : { unshrunk }),
    smallest: { nodes: plan.nodes.length, events: sizeOf(plan), message: violation.message },
    artefact: place.file ?? null,
    ...(place.file === undefined ? { notWritten: place.why } : { bytes: place.bytes }),
  }
}
