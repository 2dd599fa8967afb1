import type { Result } from './tasks.ts'
import { ThreadDied } from '../../simulation/task-thread.ts'

// A campaign runs many seeds of `synod simulate` on several threads. The type parameter `Run` is the result of one
// seed, which differs between a protocol's campaign and those in verify/campaigns.

/** The seeds to run: starting at `first`, and limited by a number of seeds or of simulated hours. */
export interface SeedRange {
  readonly first: number
  readonly seeds: number | undefined
  readonly hours: number | undefined
}

/**
 * A thread that runs one seed at a time. `withTimeline` asks it to record the run's events for display. `run` resolves
 * to undefined if the thread was stopped, as by Ctrl-C, and rejects with `ThreadDied` if the thread crashed.
 */
export interface Runner<Run = Result> {
  run(seed: number, withTimeline: boolean): Promise<Run | undefined>
}

/** Adds up the runs of a campaign. */
export interface Tally<Run> {
  /** The simulated time so far. */
  readonly hours: number
  /** Called when a seed's run starts. */
  begin?(seed: number): void
  /** Called when a seed's run has finished, whether it passed or failed. */
  add(seed: number, result: Run): void
  /** Called in place of `add` if the seed crashed its thread. */
  died?(seed: number): void
}

/** The result of any run. `violation` is undefined if it has passed. */
interface RunWithVerdict {
  readonly violation: unknown
}

/** A failed seed. Either its run violated an invariant, or it crashed its thread, and `death` says how. */
export type Finding<Run = Result> =
  | { readonly seed: number; readonly result: Run; readonly death?: undefined }
  | { readonly seed: number; readonly result?: undefined; readonly death: string }

/**
 * Hands out seeds in ascending order to idle threads, until all have run or one fails. After a failure, the runs in
 * progress still finish, and one of them may fail with a lower seed. So the result is always the lowest failing seed,
 * whatever the number of threads. Returns undefined if no seed that ran has failed.
 */
export async function campaign<Run extends RunWithVerdict>(
  threads: readonly Runner<Run>[],
  seedRange: SeedRange,
  tally: Tally<Run>,
  withTimeline: boolean,
): Promise<Finding<Run> | undefined> {
  const { first, seeds, hours } = seedRange
  let nextSeed = first
  let lowestFailure: Finding<Run> | undefined

  const isOver = (): boolean =>
    lowestFailure !== undefined ||
    (seeds !== undefined && nextSeed >= first + seeds) ||
    (hours !== undefined && tally.hours >= hours)

  const keepThreadBusy = async (thread: Runner<Run>): Promise<void> => {
    while (!isOver()) {
      const seed = nextSeed++
      tally.begin?.(seed)

      const outcome = await runSeed(thread, seed, tally, withTimeline)
      if (outcome === 'stopped') return
      if (outcome === 'passed') continue
      if (lowestFailure === undefined || seed < lowestFailure.seed) lowestFailure = outcome
    }
  }

  await Promise.all(threads.map(keepThreadBusy))
  return lowestFailure
}

/** Runs one seed, and adds it to the tally. Returns a finding if the seed fails. */
async function runSeed<Run extends RunWithVerdict>(
  thread: Runner<Run>,
  seed: number,
  tally: Tally<Run>,
  withTimeline: boolean,
): Promise<Finding<Run> | 'stopped' | 'passed'> {
  try {
    const result = await thread.run(seed, withTimeline)
    if (result === undefined) return 'stopped'

    tally.add(seed, result)
    return result.violation === undefined ? 'passed' : { seed, result }
  } catch (error) {
    if (!(error instanceof ThreadDied)) throw error
    tally.died?.(seed)
    return { seed, death: error.message }
  }
}
