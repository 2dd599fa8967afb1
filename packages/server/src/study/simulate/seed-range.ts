import { UsageError } from '../../base/exit.ts'
import type { SeedRange } from './campaign.ts'
import { introductions } from './reports/introductions.ts'
import { seedMax, type SimulateOptions } from './settings.ts'

/** The number of seeds that `synod simulate` normally runs if no flag says otherwise. */
export const usualSeeds = 100

/**
 * Whether the command looks like a newcomer's first try, such as a plain `synod simulate raft`. Such a command chooses
 * no seeds, names no files, and does not ask for JSON.
 */
export function isFirstLook({ seeds, seed, hours, scenario, artefact, svg, json }: SimulateOptions): boolean {
  return json !== true && [seeds, seed, hours, scenario, artefact, svg].every((value) => value === undefined)
}

/**
 * The seeds that `synod simulate` runs. `argument` is the protocol's name or file.
 *
 * A first look should finish quickly, so each built-in protocol has an introduction that sets its own number of seeds.
 * Any other command keeps the usual number, because scripts that read `--json` or test their own protocol rely on it.
 */
export function seedRangeOf(argument: string, options: SimulateOptions): SeedRange {
  const { seeds, seed, hours } = options
  const first = seed ?? 1
  if (seeds !== undefined || hours !== undefined) return { first, seeds, hours }
  if (seed !== undefined) return { first, seeds: 1, hours }

  const introduction = isFirstLook(options) ? introductions.get(argument) : undefined
  return { first: introduction?.firstSeed ?? first, seeds: introduction?.seeds ?? usualSeeds, hours }
}

/**
 * Converts one machine's share of a campaign to `--seed` and `--seeds`, so that a job scheduler needs no arithmetic:
 * `--seed-index 3 --seed-count 1000` means seeds 3001 to 4000. Throws `UsageError`.
 */
export function resolveSeedShare(options: SimulateOptions): SimulateOptions {
  const { seedIndex, seedCount, seeds, ...others } = options
  if (seedIndex === undefined && seedCount === undefined) return options
  if (seedIndex === undefined || seedCount === undefined)
    throw new UsageError('--seed-index and --seed-count must be used together')
  if (seeds !== undefined) throw new UsageError('--seeds cannot be combined with --seed-count: omit --seeds')

  const first = (options.seed ?? 1) + seedIndex * seedCount
  const last = first + seedCount - 1
  if (last > seedMax)
    throw new UsageError(
      `--seed-index ${seedIndex} with --seed-count ${seedCount} ends at seed ${last}, beyond the last seed, ${seedMax}`,
    )

  return { ...others, seed: first, seeds: seedCount }
}
