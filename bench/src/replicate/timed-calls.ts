import { setTimeout as sleep } from 'node:timers/promises'
import { median } from '../median.ts'
import type { LoadRequest } from './load.ts'

export interface Timing {
  readonly perSecond: number
  /** The median, in milliseconds. */
  readonly latency: number
}

export interface CountedTiming extends Timing {
  readonly calls: number
}

export interface Callers extends LoadRequest {
  /** How long a caller waits after each call. It does not count as latency. Default: no pause. */
  readonly pauseMs?: number
}

/** Each caller makes its next call when the last one has returned. */
export async function timeCalls(
  { callers, seconds, pauseMs = 0 }: Callers,
  call: (caller: number) => unknown,
): Promise<CountedTiming> {
  const latencies: number[] = []
  const began = performance.now()
  const end = began + 1000 * seconds

  const loop = async (_: unknown, caller: number): Promise<void> => {
    for (let before = began; before < end; before = performance.now()) {
      await call(caller)
      latencies.push(performance.now() - before)
      if (pauseMs > 0) await sleep(pauseMs)
    }
  }
  await Promise.all(Array.from({ length: callers }, loop))

  const calls = latencies.length
  return { calls, perSecond: (1000 * calls) / (performance.now() - began), latency: median(latencies) }
}
