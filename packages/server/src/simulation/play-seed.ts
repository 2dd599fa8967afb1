import { differenceBetween, failureText, nondeterminismAdvice, shrinkFailure, shrinkingNotice } from './failure.ts'
import type { Failure } from './failure.ts'
import { runSeed } from './run.ts'
import type { Run, Setup } from './run.ts'
import { timelineText } from './timeline/text.ts'

/** One seed to run. It may be sent to another thread. */
export interface SeedTask {
  readonly seed: number
  /** If set, the task is a replay: it runs exactly once, with only the random faults that have these numbers. */
  readonly onlyFaults: readonly number[] | undefined
  /** Whether a run that passes is repeated and compared, to check that the scenario is deterministic. */
  readonly isRepeated: boolean
}

/** A seed that has passed. */
export interface Pass extends Pick<Run, 'duration' | 'faults' | 'sideEffects'> {
  /** The report on a second run that was different. Undefined if that run was the same, or if there was none. */
  readonly difference: string | undefined
}

/**
 * Runs one seed of `simulateCluster`. If the seed fails, this rejects with an error whose message is the whole report.
 * The caller must already have called `intercept`, which puts the timers and sockets of Node.js under the simulation.
 */
export async function playSeed(setup: Setup, { seed, onlyFaults, isRepeated }: SeedTask): Promise<Pass> {
  const runOnce = async (): Promise<Run> => {
    const run = await runSeed(setup, seed, onlyFaults)
    if (setup.signal?.aborted === true) throw abortedIn(seed, setup.signal, timelineText(run, 'aborted'))
    return run
  }

  const run = await runOnce()
  if (run.failure !== undefined) {
    const isReplay = onlyFaults !== undefined
    if (isReplay) throw reportOf({ run, remark: 'This was a replay.' })

    // Before reporting, "shrink" the failure: repeat the seed with fewer faults, for as long as it still fails.
    if (run.randomFaults.length > 0) process.stderr.write(shrinkingNotice(run))
    throw reportOf(await shrinkFailure(setup, run))
  }

  // A replay that passes proves nothing if one of its faults did not occur, as may happen after the program has
  // changed.
  const missedFault = onlyFaults?.find((number) => !run.randomFaults.includes(number))
  if (missedFault !== undefined)
    throw new Error(
      `onlyFaults: fault ${missedFault} did not occur in seed ${seed}. Remove onlyFaults, and run the seed again`,
    )

  // A run with side effects has changed real files or run real programs. It is not repeated, because the second run
  // would do that again, and would differ anyway when it finds the files of the first.
  const { duration, faults, sideEffects } = run
  if (!isRepeated || sideEffects.size > 0) return { duration, faults, sideEffects, difference: undefined }

  const secondRun = await runOnce()
  if (secondRun.failure !== undefined)
    throw reportOf({
      run: secondRun,
      remark: `This seed passed, and failed when it was repeated. ${nondeterminismAdvice}`,
    })
  return { duration, faults, sideEffects, difference: differenceBetween(run, secondRun) }
}

function reportOf(failure: Failure): Error {
  const { run } = failure
  const replay = `{ seed: ${run.seed}, onlyFaults: [${run.randomFaults.join(', ')}] }`
  return new Error(failureText(failure, replay), { cause: run.failure?.error })
}

/** The `AbortError` for a simulation that its signal has stopped during this seed. */
export function abortedIn(seed: number, signal: AbortSignal, ...details: string[]): Error {
  const headline = `simulateCluster was aborted in seed ${seed}. Run it alone with { seed: ${seed}, seeds: 1 }`
  const error = new Error([headline, ...details].join('\n\n'), { cause: signal.reason })
  return Object.assign(error, { name: 'AbortError' })
}
