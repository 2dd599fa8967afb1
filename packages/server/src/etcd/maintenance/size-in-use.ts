import type { Needs } from '../parts.ts'

/**
 * Calls `then` once the store's `sizeInUseBytes` is cheap to read. That is at once, except for the first reading after
 * a large store was compacted: the compacted revisions are then measured in steps first.
 */
export function afterMeasuring(etcd: Needs<'member' | 'responses'>, then: () => void): void {
  const { store } = etcd.member
  const { compacted } = store
  const steps = store.log.measure(compacted)

  // Returns true if more steps are needed. The first runs at once, and the others in later ticks.
  const step = (): boolean => {
    if (steps.next().done !== true) return true

    // After another compaction or an installed snapshot, the measurement has to start again.
    const isCurrent = etcd.member.store === store && store.compacted === compacted
    if (isCurrent) then()
    else afterMeasuring(etcd, then)
    return false
  }

  if (step()) etcd.responses.steps.add(step)
}
