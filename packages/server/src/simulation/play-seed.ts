import { differenceBetween, differenceCauses, failureText, shrinkFailure, shrinkingNotice } from './failure.ts'
import type { Failure } from './failure.ts'
import { runSeed } from './run.ts'
import type { Run, Setup } from './run.ts'
import { timelineText } from './timeline/text.ts'

/** One seed to run. It may be sent to another thread. */
export interface SeedTask {
  readonly seed: number
  /** If set, the task is a replay: it runs exactly once, with only the random faults that have these numbers. */
  readonly onlyFaults: readonly number[] | undefined
  /** Whether a run that passes is repeated and compared. */
  readonly isRepeated: boolean
}

/** A seed that has passed. */
export interface Pass extends Pick<Run, 'duration' | 'faults' | 'sideEffects'> {
  /** The report on a second run that was different. Undefined if that run was the same, or if there was none. */
  readonly difference: string | undefined
}

/** Runs one seed of `simulateCluster`. Rejects with the report if it fails. Node.js must already be intercepted. */
export async function playSeed(setup: Setup, { seed, onlyFaults, isRepeated }: SeedTask): Promise<Pass> {
  const play = async (): Promise<Run> => {
    const run = await runSeed(setup, seed, onlyFaults)
    if (setup.signal?.aborted === true) throw abortedIn(seed, setup.signal, timelineText(run, 'aborted'))
    return run
  }

  const run = await play()
  if (run.failure !== undefined) {
    if (onlyFaults !== undefined) throw errorOf({ run, remark: 'This was a replay.' })

    if (run.randomFaults.length > 0) process.stderr.write(shrinkingNotice(run))
    throw errorOf(await shrinkFailure(setup, run))
  }

  const missed = onlyFaults?.find((number) => !run.randomFaults.includes(number))
  if (missed !== undefined)
    throw new Error(
      `onlyFaults: fault ${missed} did not occur in seed ${seed}. Remove onlyFaults, and run the seed again`,
    )

  const { duration, faults, sideEffects } = run
  // A second run would repeat the side effects, and find the files of the first.
  if (!isRepeated || sideEffects.size > 0) return { duration, faults, sideEffects, difference: undefined }

  const again = await play()
  if (again.failure !== undefined)
    throw errorOf({ run: again, remark: `This seed passed, and failed when it was repeated. ${differenceCauses}` })
  return { duration, faults, sideEffects, difference: differenceBetween(run, again) }
}

function errorOf(failure: Failure): Error {
  const { run } = failure
  const replay = `{ seed: ${run.seed}, onlyFaults: [${run.randomFaults.join(', ')}] }`
  return new Error(failureText(failure, replay), { cause: run.failure?.error })
}

export function abortedIn(seed: number, signal: AbortSignal, ...details: string[]): Error {
  const headline = `simulateCluster was aborted in seed ${seed}. Run it alone with { seed: ${seed}, seeds: 1 }`
  const error = new Error([headline, ...details].join('\n\n'), { cause: signal.reason })
  return Object.assign(error, { name: 'AbortError' })
}
