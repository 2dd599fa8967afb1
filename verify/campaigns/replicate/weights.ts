import type { RandomState } from 'synod/internal/core'
import { chance, pick } from 'synod/internal/simulator'

/** The frequency of each activity in a mix, by its name. */
export type Weights<Name extends string = string> = Readonly<Partial<Record<Name, number>>>

const dominantCount = 3

/**
 * Switches half of the activities off, and gives up to three the weight `dominant`. With the same weights in every seed,
 * a rare activity would almost never meet a second rare condition.
 */
export function drawWeights<Name extends string>(
  stream: RandomState,
  usual: Weights<Name>,
  dominant: number,
): Weights<Name> {
  const names = Object.keys(usual) as Name[]
  const weights: Partial<Record<Name, number>> = {}

  for (const name of names) if (chance(stream, 0.5)) weights[name] = usual[name]
  for (let left = dominantCount; left > 0; left--) weights[pick(stream, names)] = dominant
  return weights
}

/** Lists each name as often as its weight says. */
export function weightedNames<Name extends string>(weights: Weights<Name>): Name[] {
  const names = Object.keys(weights) as Name[]
  return names.flatMap((name) => Array.from({ length: weights[name] ?? 0 }, () => name))
}

export function weightsText(weights: Weights): string {
  const highest = Math.max(...Object.values(weights).map((weight) => weight ?? 0))
  const dominant = Object.keys(weights).filter((name) => weights[name] === highest)
  return `mostly ${dominant.map((name) => `"${name}"`).join(', ')}`
}
