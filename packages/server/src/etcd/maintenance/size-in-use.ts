import type { Needs } from '../parts.ts'

/**
 * Calls `then` once the store's `sizeInUseBytes` is cheap to read.
 *
 * That size excludes compacted revisions, so the first reading after a compaction has to measure them. In a large
 * store, that would block the member. This function measures them in steps beforehand. Usually there is nothing to
 * measure, and `then` is called at once.
 */
export function afterMeasuring(etcd: Needs<'member' | 'responses'>, then: () => void): void {
  const { store } = etcd.member
  const { compacted: compactedRevision } = store
  const steps = store.log.measure(compactedRevision)

  // Returns true if more steps are needed. The first runs at once, and the others in later ticks.
  const step = (): boolean => {
    if (steps.next().done !== true) return true

    // After another compaction or an installed snapshot, the measurement has to start again.
    const isCurrent = etcd.member.store === store && store.compacted === compactedRevision
    if (isCurrent) then()
    else afterMeasuring(etcd, then)
    return false
  }

  if (step()) etcd.responses.steps.add(step)
}
