import type { RandomState } from '../../core/index.ts'
import { pick } from '../../simulator/index.ts'
import { drawWeights, weightsText, type Weights } from '../weights.ts'

/** What the callers of one run do, and how fast. */
export interface Load {
  readonly weights: Weights
  /** The longest pause between two activities of a caller, in milliseconds. */
  readonly thinkMsMax: number
  /** The longest sleep between two statements of an ordinary transaction. */
  readonly pauseMax: number
}

/** A dominant activity then makes up about a quarter of a mix. */
export const dominantWeight = 30

export function drawLoad(stream: RandomState, usual: Weights): Load {
  return {
    weights: drawWeights(stream, usual, dominantWeight),
    thinkMsMax: pick(stream, [40, 200, 200, 600]),
    pauseMax: pick(stream, [0, 12, 12, 25]),
  }
}

export function loadText({ weights, thinkMsMax }: Load): string {
  return `${weightsText(weights)}, with pauses of up to ${thinkMsMax} ms`
}
