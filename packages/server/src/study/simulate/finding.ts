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

// What `synod simulate` does with a failed seed: it shrinks the run by removing events for as long as the same
// invariant fails, saves the result as a replay file, and describes it.

/** The limit on shrinking, in simulated events. A limit on real time would give a worse result on a busy machine. */
const shrinkWork = 5_000_000

/** Shrinking statistics. `from` and `to` are the event counts before and after. */
interface Shrinking {
  readonly from: number
  readonly to: number
  readonly runs: number
  readonly seconds: number
  /**
   * Why it stopped before it was finished, if it did. `time limit` means `shrinkWork`: `--json` has always called it
   * so.
   */
  readonly stoppedBy?: 'time limit' | 'interruption'
}

/** A failed run as it is saved: the shrunk run, or the original and the reason why it was not shrunk. */
export interface SavedFailure extends Pick<Result, 'plan' | 'trace'> {
  readonly violation: NonNullable<Result['violation']>
  readonly shrunk: Shrinking | undefined
  /** Why the run was not shrunk. */
  readonly unshrunk: string | undefined
  /**
   * The replay file, or why it was not written. `needsModule` means that the run of a user's protocol was too long to
   * record, so that the playground can show it only with the protocol's module.
   */
  readonly place:
    | { readonly file: string; readonly bytes: number; readonly needsModule: boolean }
    | { readonly file?: undefined; readonly why: string }
}

/** A seed whose run has violated an invariant, as opposed to one that crashed its thread. */
export type Failed = Extract<Finding, { readonly result: Result }>

/** Shrinks a failing run in one thread, and writes it to `file`. After Ctrl-C the smallest run so far is written. */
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
  // The smallest failing run, or a string with the reason why there is none.
  const smallest = interruption.happened
    ? 'it was interrupted'
    : await shrinkIn(thread, plan, violation.invariant, progress, interruption)
  const seconds = (performance.now() - began) / 1000

  if (typeof smallest === 'string') {
    const place = writeReplayFile(file, { plan, trace, violation }, protocol)
    return { plan, trace, violation, shrunk: undefined, unshrunk: smallest, place }
  }

  const statistics = { from: sizeOf(plan), to: sizeOf(smallest.plan), runs: smallest.runs, seconds }
  const stoppedBy = interruption.happened ? 'interruption' : 'time limit'
  const shrunk: Shrinking = smallest.stoppedEarly ? { ...statistics, stoppedBy } : statistics
  return { ...smallest, shrunk, unshrunk: undefined, place: writeReplayFile(file, smallest, protocol) }
}

/** Returns the shrunk run, or the reason why shrinking failed. */
async function shrinkIn(
  thread: Thread | undefined,
  plan: Plan,
  invariant: string,
  progress: ProgressLine,
  interruption: Interruption,
): Promise<ShrunkRun | string> {
  // The thread receives no messages while it shrinks, so Ctrl-C reaches it through shared memory.
  const enough = new Int32Array(new SharedArrayBuffer(4))
  interruption.endBy(() => void Atomics.store(enough, 0, 1))

  let text = `shrinking: ${counted(sizeOf(plan), 'event')}`
  progress.become(() => text)

  try {
    const smallest = await thread?.shrink({ plan, invariant, work: shrinkWork, enough }, (events, runs) => {
      text = `shrinking: ${counted(events, 'event')} after ${counted(runs, 'run')}`
    })
    return smallest ?? 'it did not fail again, so it is not deterministic'
  } catch (error) {
    if (!(error instanceof ThreadDied)) throw error
    return `the thread that shrank it died: ${error.message}`
  }
}

function writeReplayFile(
  file: string,
  { plan, trace, violation }: Pick<SavedFailure, 'plan' | 'trace' | 'violation'>,
  { record }: Protocol,
): SavedFailure['place'] {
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
    // A replay file names a built-in protocol, but not the file of a user's protocol.
    const module = name === argument ? '' : `${quoted(argument)} `
    return `${invocation()} simulate ${module}--artefact ${quoted(saved.place.file)}`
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

function placeText(place: SavedFailure['place']): string {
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
