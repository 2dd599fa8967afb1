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
  // An iterator, which does a part of the measurement at each `next`.
  const steps = store.log.measure(compactedRevision)

  // Does one step, and returns true if more are needed.
  const step = (): boolean => {
    if (steps.next().done !== true) return true

    // After another compaction or an installed snapshot, the measurement has to start again.
    const isCurrent = etcd.member.store === store && store.compacted === compactedRevision
    if (isCurrent) then()
    else afterMeasuring(etcd, then)
    return false
  }

  // The first step runs at once. The queue `responses.steps` runs the others, and lets calls be served in between.
  if (step()) etcd.responses.steps.add(step)
}
