import type { Milliseconds } from 'synod/internal/core'

/**
 * The leader reads this clock twice a second to expire leases. A gap of more than this between two readings therefore
 * means that the process did not run.
 */
const gapMax: Milliseconds = 2000

/**
 * Returns a clock for leases that stands still during long pauses of this process.
 *
 * Suppose that all members are paused together for a minute. No client can renew its lease in that time. Afterwards the
 * leader is still the leader, and with an ordinary clock, it would expire every lease at once.
 *
 * This clock never runs fast, so no lease expires early. It never goes back, so no expired lease is revived.
 */
export function clockWithoutPauses(): () => Milliseconds {
  let lastReadAt = performance.now()
  let timeWithoutPauses = 0

  return () => {
    const now = performance.now()
    const gap = now - lastReadAt
    lastReadAt = now

    if (gap <= gapMax) timeWithoutPauses += gap
    return timeWithoutPauses
  }
}
