import type { RandomState } from '../../core/index.ts'
import { chance, pick } from '../../simulator/index.ts'
import type { Weights } from './workload.ts'

/** What the callers of one run do, and how fast. */
export interface Load {
  readonly weights: Weights
  /** The longest pause between two activities of a caller, in milliseconds. */
  readonly thinkMsMax: number
  /** The longest sleep between two statements of an ordinary transaction. */
  readonly pauseMax: number
}

/** A dominant activity then makes up about a quarter of a mix. */
const dominantWeight = 30

export function drawLoad(stream: RandomState, usual: Weights): Load {
  return {
    weights: drawWeights(stream, usual),
    thinkMsMax: pick(stream, [40, 200, 200, 600]),
    pauseMax: pick(stream, [0, 12, 12, 25]),
  }
}

/**
 * Switches half of the activities off, and lets up to three dominate. With the same weights in every seed, a rare
 * activity would almost never meet a second rare condition.
 */
export function drawWeights(stream: RandomState, usual: Weights): Weights {
  const weights = Object.fromEntries(Object.entries(usual).filter(() => chance(stream, 0.5)))
  for (let left = 3; left > 0; left--) weights[pick(stream, Object.keys(usual))] = dominantWeight
  return weights
}

export function loadText({ weights, thinkMsMax }: Load): string {
  const dominant = Object.entries(weights).filter(([, weight]) => weight === dominantWeight)
  return `mostly ${dominant.map(([name]) => `"${name}"`).join(', ')}, with pauses of up to ${thinkMsMax} ms`
}
