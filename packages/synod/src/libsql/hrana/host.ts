import { randomUUID } from 'node:crypto'
import { setImmediate, setTimeout } from 'node:timers/promises'
import { startInterval } from '../../platform/index.ts'

/** The clock, timers and randomness of a member's URL. A simulation has its own. No timer keeps the process alive. */
export interface UrlHost {
  /** Reads a monotonic clock, in milliseconds. */
  now(): number
  /** Calls `action` periodically, until the returned function is called. */
  repeat(periodMs: number, action: () => void): () => void
  sleep(milliseconds: number): Promise<void>
  /** Resolves once the member has had a chance to serve its peers. */
  nextTick(): Promise<void>
  /** Returns a text that nobody can guess. */
  newKey(): string
}

export const nodeHost: UrlHost = {
  now: () => performance.now(),
  repeat: (periodMs, action) => {
    const timer = startInterval(action, periodMs).unref()
    return () => clearInterval(timer)
  },
  sleep: (milliseconds) => setTimeout(milliseconds, undefined, { ref: false }),
  nextTick: () => setImmediate(),
  newKey: () => randomUUID(),
}
