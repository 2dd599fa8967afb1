import type { RandomState } from 'synod/internal/core'
import { pick } from 'synod/internal/simulator'
import { drawWeights, weightsText, type Weights } from '../weights.ts'

/** What the callers of one run do, and how fast. */
export interface Load {
  readonly weights: Weights
  readonly callersPerMember: number
  /** The longest pause between two activities of a caller, in milliseconds. */
  readonly thinkMsMax: number
  /** The longest sleep between two statements of an ordinary transaction. */
  readonly pauseMax: number
}

/** A dominant activity then makes up about a quarter of a mix. */
export const dominantWeight = 30

export function drawLoad(stream: RandomState, usual: Weights, members: number): Load {
  return {
    callersPerMember: members > 3 ? 2 : 3,
    weights: drawWeights(stream, usual, dominantWeight),
    thinkMsMax: pick(stream, [40, 200, 200, 600]),
    pauseMax: pick(stream, [0, 12, 12, 25]),
  }
}

/** Every seed has pipelines of short calls. The other activities take the lock away from the leader, so they are mostly rare. */
export function drawPipelineLoad(stream: RandomState): Load {
  const rarely = (): number => pick(stream, [0, 0, 1, 4])
  const weights = {
    'short pipeline': 12,
    'short pipeline on its own client': pick(stream, [0, 6]),
    'read between short writes': rarely(),
    counters: pick(stream, [0, 1, 4]),
    'temporary table': rarely(),
    pipeline: pick(stream, [0, 1, 4, 24]),
    write: rarely(),
  }

  return { weights, callersPerMember: pick(stream, [1, 1, 2]), thinkMsMax: pick(stream, [10, 30, 100]), pauseMax: 12 }
}

/** These activities show whether a result comes from the attempt that was applied, and from a state that has existed. */
export function drawLoadOfLostAttempts(stream: RandomState): Load {
  const usual = {
    counters: 8,
    'temporary table': 2,
    'short pipeline': 4,
    pipeline: 4,
    'failing transaction': 2,
    blind: 2,
  }
  const weights = { 'long pipeline': 24, ...drawWeights(stream, usual, 8) }

  return { weights, callersPerMember: pick(stream, [1, 2]), thinkMsMax: pick(stream, [10, 40, 100]), pauseMax: 4 }
}

export function loadText({ weights, thinkMsMax }: Load): string {
  return `${weightsText(weights)}, with pauses of up to ${thinkMsMax} ms`
}
