import type { Milliseconds } from 'synod/internal/core'

/** The leader reads this clock twice a second to expire leases, so a longer gap means that the process did not run. */
const gapMax: Milliseconds = 2000

/**
 * A clock for leases that leaves out long pauses of this process, in which no holder could renew. If all members are
 * paused together, the leader is still the leader afterwards, and with an ordinary clock would expire every lease at
 * once.
 *
 * The clock never goes back or runs fast, so no lease expires early, and none that has run out is revived.
 */
export function clockWithoutPauses(): () => Milliseconds {
  let lastReadAt = performance.now()
  let counted = 0

  return () => {
    const now = performance.now()
    const gap = now - lastReadAt
    lastReadAt = now

    if (gap <= gapMax) counted += gap
    return counted
  }
}
