import type { SeedRange } from './campaign.ts'
import { introductions } from './introductions.ts'
import type { SimulateOptions } from './settings.ts'

/** The number of seeds that `synod simulate` runs by default, unless it is a first look. */
export const usualSeeds = 100

/** A first look is a command that leaves the size of the campaign open, and prints only text for a person to read. */
export function isFirstLook({ seeds, seed, hours, scenario, artefact, svg, json }: SimulateOptions): boolean {
  return json !== true && [seeds, seed, hours, scenario, artefact, svg].every((value) => value === undefined)
}

/**
 * The seeds that `synod simulate` runs. `argument` is the protocol's name or file. Only a first look at a built-in
 * protocol is shortened: a script that reads `--json`, or tests its own protocol, relies on the usual number.
 */
export function seedRangeOf(argument: string, options: SimulateOptions): SeedRange {
  const { seeds, seed, hours } = options
  const first = seed ?? 1
  if (seeds !== undefined || hours !== undefined) return { first, seeds, hours }
  if (seed !== undefined) return { first, seeds: 1, hours }

  const introduction = isFirstLook(options) ? introductions.get(argument) : undefined
  return { first: introduction?.firstSeed ?? first, seeds: introduction?.seeds ?? usualSeeds, hours }
}
