import type { SeedRange } from './campaign.ts'
import { introductions } from './reports/introductions.ts'
import type { SimulateOptions } from './settings.ts'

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
