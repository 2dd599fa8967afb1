import type { ChangeRow } from './etcd-rows.ts'
import { NewestChanges } from './newest-changes.ts'

// Decides which changes in an etcd database are imported. A change is a put or a deletion of one key. A compaction at
// revision N keeps only the last of each key's changes up to N, but the file may still have the others.

/** What the import does with a change. */
export const fates = {
  /** It is imported as it is. This is 0, so that it is the default in a new array. */
  kept: 0,
  /** It is left out, because a compaction has made it unreadable. */
  obsolete: 1,
  /** It is imported without its lease. It is the current value of a key whose lease no longer exists. */
  detached: 2,
} as const

/** What a database says about the last compaction. */
export interface Compaction {
  /** Its revision, or 0 if there was none. */
  readonly compacted: number
  /**
   * Whether the file still has all changes that were made at the revision `compacted` itself, including its deletions.
   * They are then imported too, so that a watch can start at that revision.
   */
  readonly hasCompactedRevision: boolean
}

/**
 * Returns the fate of each change, indexed by the change's number, starting at 1. `changes` must be in the order of
 * their revisions, and there must be at most `changeCount`. `leases` has the leases that still exist.
 *
 * Suppose that a key was put at the revisions 3, 5 and 9, and the store was compacted at 7. The put at 3 is obsolete.
 * The put at 5 is kept, because it was the key's value at the compaction. The put at 9 is kept, like every change after
 * the compaction. Had the change at 5 been a deletion, it would be obsolete too.
 */
export function decideFates(
  changes: Iterable<ChangeRow>,
  changeCount: number,
  { compacted, hasCompactedRevision }: Compaction,
  leases: ReadonlyMap<bigint, unknown>,
): Uint8Array {
  const fateByChange = new Uint8Array(changeCount + 1)
  const newest = new NewestChanges(changeCount)

  // Every change from this revision on is imported, and forms the store's _history_. Of a key's changes before the
  // history, only the one that was its value at the compaction is imported.
  const historyStart = hasCompactedRevision ? compacted : compacted + 1
  // Changes come in order, so those with a number up to this one are before the history.
  let lastBeforeHistory = 0

  let changeNumber = 0
  for (const { kv, modRevision, isDeletion } of changes) {
    changeNumber++
    // The number of the key's previous change. For a new key it is 0, whose slot in `fateByChange` is never imported.
    const previous = newest.replace(kv.key, changeNumber)
    const isBeforeHistory = modRevision < historyStart
    if (isBeforeHistory) lastBeforeHistory = changeNumber

    // First settle the fate of the key's previous change, which this one replaces:
    //
    // - It is obsolete if it is before the history, and had already been replaced at the time of the compaction.
    // - Otherwise, if it was detached, it gets its lease ID back, because only a current value is detached.
    const wasReplacedAtCompaction = modRevision <= compacted
    const isPreviousBeforeHistory = previous <= lastBeforeHistory
    if (wasReplacedAtCompaction && isPreviousBeforeHistory) fateByChange[previous] = fates.obsolete
    else if (fateByChange[previous] === fates.detached) fateByChange[previous] = fates.kept

    // Then decide about this change as if it were the key's last. A later change may revise that, as above.
    const isLeaseGone = kv.lease !== 0n && !leases.has(kv.lease)
    if (isBeforeHistory && isDeletion) fateByChange[changeNumber] = fates.obsolete
    else if (isLeaseGone) fateByChange[changeNumber] = fates.detached
  }
  return fateByChange
}
