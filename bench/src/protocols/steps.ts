import type { Milliseconds, NodeId } from 'synod/internal/core'
import type { Duration } from 'synod/internal/simulator'

// In these simulations, every frame takes the same time, every sync a much shorter time, and everything else none. An
// elapsed time therefore shows exactly how many message delays and syncs it contains.

const delay: Milliseconds = 1
const sync: Milliseconds = 1 / 1024

/** The simulator settings for those durations. */
export const times: {
  readonly latency: Duration
  readonly diskTime: Duration
  readonly syncTime: Duration
} = { latency: always(delay), diskTime: always(0), syncTime: always(sync) }

function always(time: Milliseconds): Duration {
  return { kind: 'uniform', min: time, max: time }
}

/** The number of sequential message delays and syncs. */
export interface Steps {
  readonly delays: number
  readonly syncs: number
}

export function stepsIn(time: Milliseconds): Steps {
  const delays = Math.floor(time / delay)
  return { delays, syncs: (time - delays * delay) / sync }
}

export function names(n: number): NodeId[] {
  return Array.from({ length: n }, (_, i) => `n${i}`)
}
