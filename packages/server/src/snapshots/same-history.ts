import type { BboltFile } from './bbolt/bbolt-reader.ts'
import { bucketNames, readChange, type ChangeRow } from './etcd-rows.ts'
import { readOrigin } from './origin.ts'
import { SnapshotUnusable } from './snapshot-unusable.ts'
import { readCompaction } from './state-reader.ts'

// Compares two snapshot files, to tell whether the store of one has grown out of the other's. The cluster's ID does not
// suffice: members that have all lost their disks begin a new history under the same ID, and older files lack the ID.

/**
 * Returns undefined if `existing` is an earlier snapshot of the history of `fresh`, or has the same revision. Otherwise
 * describes `existing` for the user. Throws `SnapshotUnusable` if a file is damaged.
 */
export function describeUnlessEarlier(existing: BboltFile, fresh: BboltFile): string | undefined {
  const existingOrigin = readOrigin(existing)
  const freshOrigin = readOrigin(fresh)
  if (areKnownToDiffer(existingOrigin.cluster, freshOrigin.cluster))
    return 'a snapshot of another cluster, or one from before a restore'
  if (areKnownToDiffer(existingOrigin.generation, freshOrigin.generation))
    return 'a snapshot from the other side of a recovery'

  const existingRevision = revisionOf(existing)
  const freshRevision = revisionOf(fresh)
  if (existingRevision > freshRevision)
    return `a snapshot at revision ${existingRevision}, but the new one is only at revision ${freshRevision}`

  const differingRevision = firstMissingPut(existing, fresh, existingRevision)
  if (differingRevision !== undefined)
    return `a snapshot of another history, which differs at revision ${differingRevision}`
  return undefined
}

function areKnownToDiffer(one: string | undefined, other: string | undefined): boolean {
  return one !== undefined && other !== undefined && one !== other
}

function revisionOf(file: BboltFile): number {
  // An empty store is at revision 1.
  let revision = Math.max(1, readCompaction(file).compacted)
  for (const { modRevision } of changesIn(file)) revision = Math.max(revision, modRevision)
  return revision
}

/**
 * Returns the revision of the first put that `fresh` has, and that `existing` lacks although it is at
 * `existingRevision` already. Within one history there is none, because compactions only ever remove puts.
 */
function firstMissingPut(existing: BboltFile, fresh: BboltFile, existingRevision: number): number | undefined {
  // Both files are in the order of their changes, so one pass through each suffices.
  const candidates = changesIn(existing)
  const isAmongCandidates = (put: ChangeRow): boolean => {
    for (let next = candidates.next(); next.done !== true; next = candidates.next())
      if (isSameChange(next.value, put)) return true
    return false
  }

  for (const change of changesIn(fresh)) {
    if (change.modRevision > existingRevision) break
    // Programs differ in which deletions they keep at a compaction.
    if (!change.isDeletion && !isAmongCandidates(change)) return change.modRevision
  }
  return undefined
}

function isSameChange(one: ChangeRow, other: ChangeRow): boolean {
  return (
    one.modRevision === other.modRevision &&
    Buffer.compare(one.kv.key, other.kv.key) === 0 &&
    Buffer.compare(one.kv.value, other.kv.value) === 0
  )
}

function* changesIn(file: BboltFile): Generator<ChangeRow, void> {
  for (const row of file.rows(bucketNames.keys)) {
    const change = readChange(row)
    if (change === undefined) throw new SnapshotUnusable(`${file.path} is damaged: a change of a key cannot be read`)
    yield change
  }
}
