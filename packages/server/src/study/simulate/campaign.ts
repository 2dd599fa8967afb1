import type { Result } from './tasks.ts'
import { ThreadDied } from '../../simulation/task-thread.ts'

/** The seeds to run: starting at `first`, and limited by a number of seeds or of simulated hours. */
export interface SeedRange {
  readonly first: number
  readonly seeds: number | undefined
  readonly hours: number | undefined
}

/** Runs one seed at a time. `run` resolves to undefined if it was stopped, and rejects with `ThreadDied`. */
export interface Runner<Run = Result> {
  run(seed: number, withTimeline: boolean): Promise<Run | undefined>
}

/** Adds up the runs of a campaign. */
export interface Tally<Run> {
  readonly hours: number
  begin?(seed: number): void
  add(seed: number, result: Run): void
  died?(seed: number): void
}

interface Checked {
  readonly violation: unknown
}

/** A failed seed: its run violated an invariant, or crashed its thread. */
export type Finding<Run = Result> =
  | { readonly seed: number; readonly result: Run; readonly death?: undefined }
  | { readonly seed: number; readonly result?: undefined; readonly death: string }

/**
 * Hands out seeds in order to idle threads, until all have run or one fails. Earlier seeds always finish, so the result
 * is the lowest failing seed, whatever the number of threads. Returns undefined if no seed that ran has failed.
 */
export async function campaign<Run extends Checked>(
  threads: readonly Runner<Run>[],
  seedRange: SeedRange,
  coverage: Tally<Run>,
  withTimeline: boolean,
): Promise<Finding<Run> | undefined> {
  let next = seedRange.first
  let found: Finding<Run> | undefined
  const isOver = (): boolean =>
    found !== undefined ||
    (seedRange.seeds !== undefined && next >= seedRange.first + seedRange.seeds) ||
    (seedRange.hours !== undefined && coverage.hours >= seedRange.hours)
  const work = async (thread: Runner<Run>): Promise<void> => {
    while (!isOver()) {
      const seed = next++
      coverage.begin?.(seed)
      const finding = await attempt(thread, seed, coverage, withTimeline)
      if (finding === 'stopped') return
      if (finding !== undefined && (found === undefined || seed < found.seed)) found = finding
    }
  }
  await Promise.all(threads.map(work))
  return found
}

async function attempt<Run extends Checked>(
  thread: Runner<Run>,
  seed: number,
  coverage: Tally<Run>,
  withTimeline: boolean,
): Promise<Finding<Run> | 'stopped' | undefined> {
  try {
    const result = await thread.run(seed, withTimeline)
    if (result === undefined) return 'stopped'
    coverage.add(seed, result)
    return result.violation === undefined ? undefined : { seed, result }
  } catch (error) {
    if (!(error instanceof ThreadDied)) throw error
    coverage.died?.(seed)
    return { seed, death: error.message }
  }
}
