import { alarmTypes, countsOf, indexShare } from 'synod/internal/store'
import type { Store } from 'synod/internal/store'
import { size } from '../../base/size.ts'

// Tells an operator why a member has no space for writes, and what to do about it. The texts appear in the log, in the
// member's status, and with the error that a client gets.

/**
 * Describes which of its limits on memory the store has reached, or returns undefined if it has reached none. Reaching
 * the fraction `share` of a limit counts as reaching it.
 */
export function describeMemoryShortage(store: Store, heapLimitBytes: number, share: number): string | undefined {
  // The heap use of the index of keys is estimated as a fixed fraction, `indexShare`, of the size of the data.
  const indexBytes = Math.floor(store.sizeBytes * indexShare)
  const heapBytes = store.heapBytes + indexBytes
  if (heapBytes >= share * heapLimitBytes) {
    return (
      `the store uses ${size(heapBytes)} of the Node.js heap on this member, and its limit is ${size(heapLimitBytes)}: ` +
      'delete keys and compact, revoke leases, or give the members a larger heap, as in NODE_OPTIONS=--max-old-space-size=8192'
    )
  }

  // The store also limits how many items of each kind it holds, such as keys.
  for (const [noun, count, limit] of countsOf(store)) {
    if (count >= share * limit)
      return `the store has ${count} ${noun}, and its limit is ${limit}: delete keys and compact, or revoke leases`
  }
  return undefined
}

/**
 * Explains a lack of space that is not caused by the memory of this member, `self`. `compactedBytes` is the size of the
 * compacted revisions that have not been freed yet.
 */
export function describeQuotaShortage(store: Store, self: bigint, quotaBytes: number, compactedBytes: number): string {
  // A member that reaches a limit raises the NOSPACE alarm, which stops writes in the whole cluster.
  const noSpaceAlarms = store.alarms.list.filter(({ alarm }) => alarm === alarmTypes.noSpace)
  const others = noSpaceAlarms.filter(({ member }) => member !== self).map(({ member }) => member.toString(16))
  if (others.length > 0) return `member ${others.join(', ')} raised the alarm: its log says which limit was reached`

  const advice =
    compactedBytes > 0
      ? `${size(compactedBytes)} are compacted, and are freed when the backups, snapshots and reads in progress have ended`
      : 'delete keys and compact'
  return `the store uses ${size(store.sizeBytes)} of its quota of ${size(quotaBytes)}: ${advice}`
}
