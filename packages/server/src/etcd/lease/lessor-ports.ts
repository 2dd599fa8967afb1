import { randomBytes } from 'node:crypto'
import type { LessorPorts } from 'synod/internal/store'

/**
 * The clock, timers and random numbers of the lessor, which tracks when leases expire. The lessor is deterministic, and
 * gets them from here. Tests may pass their own clock.
 */
export function lessorPorts(now: () => number = () => performance.now()): LessorPorts {
  return {
    now,
    every: (interval, run) => {
      const timer = setInterval(run, interval).unref()
      return () => clearInterval(timer)
    },
    later: (run) => void setImmediate(run),
    // The ID that matches a question about a lease with the leader's response.
    newQuestion: () => randomBytes(8).readBigInt64BE(),
  }
}
