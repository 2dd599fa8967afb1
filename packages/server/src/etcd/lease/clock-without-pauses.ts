import type { Milliseconds } from 'synod/internal/core'

/** A leader's lessor reads its clock twice a second, so a longer gap than this means that the process did not run. */
const gapMax: Milliseconds = 2000

/**
 * A clock for leases that leaves out long pauses of this process, in which no holder could renew. A leader keeps its
 * term through a pause that the other members share, and would otherwise expire every lease at once afterwards.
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
