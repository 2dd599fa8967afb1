import { median } from '../median.ts'
import type { LoadRequest } from './load.ts'

export interface Timing {
  readonly perSecond: number
  /** The median, in milliseconds. */
  readonly latency: number
}

/** Each caller makes its next call when the last one has returned. */
export async function timeCalls({ callers, seconds }: LoadRequest, call: (caller: number) => unknown): Promise<Timing> {
  const latencies: number[] = []
  const began = performance.now()
  const loop = async (_: unknown, caller: number): Promise<void> => {
    for (let now = began; now < began + 1000 * seconds;) {
      const before = now
      await call(caller)
      now = performance.now()
      latencies.push(now - before)
    }
  }
  await Promise.all(Array.from({ length: callers }, loop))
  return { perSecond: (1000 * latencies.length) / (performance.now() - began), latency: median(latencies) }
}
