import { nativeChecksum } from 'synod/internal/runtime'
import type { ReplicatedStore } from 'synod/internal/store'
import { readAuthBuckets } from './auth-rows.ts'
import type { BboltFile } from './bbolt-reader.ts'
import { bucketNames, compactionRows, deletionsKeptRows, readChange, readLease, readRevision } from './etcd-rows.ts'
import type { ChangeRow } from './etcd-rows.ts'
import { NewestChanges } from './newest-changes.ts'
import { SnapshotUnusable } from './snapshot-unusable.ts'
import { StateWriter } from './state-writer.ts'

/** How an import changes the store's newest revision. */
export interface RevisionOptions {
  /** The amount to add to the newest revision. */
  readonly bumpRevision: number
  /** Marks the newest revision as compacted, so that watches from before the restore fail instead of resuming. */
  readonly markCompacted: boolean
}

/** What the import does with a change. */
const fates = {
  /** It is imported as it is. This is 0, so that it is the default in a new array. */
  kept: 0,
  /** It is left out, because a compaction has made it unreadable. */
  obsolete: 1,
  /** It is imported without its lease. It is the current value of a key whose lease no longer exists. */
  detached: 2,
} as const

/**
 * Reads keys, leases, users and roles from an etcd database into a store.
 *
 * The database has a row for each "change", which is a put or a deletion of one key, in the order of their revisions. A
 * compaction at revision N discards history: of each key's changes up to N, it keeps only the last, and not even that
 * if it is a deletion. The file may still have such obsolete changes, which must be left out. So this class goes
 * through the changes three times: to find the newest revision, to decide the fate of each change, and to write those
 * that are kept.
 */
export class StateReader {
  private readonly file: BboltFile
  private readonly options: RevisionOptions
  /** The TTL in seconds, by lease ID. */
  private readonly leases = new Map<bigint, number>()
  /** The newest revision. An empty store is at revision 1. */
  private revision = 1
  /** The revision of the last compaction, or 0 if there was none. */
  private compacted = 0
  /**
   * Whether the file still has all changes that were made at the revision `compacted` itself, including its deletions.
   * They are then imported too, so that a watch can start at that revision.
   */
  private hasCompactedRevision = false
  private changeCount = 0

  constructor(file: BboltFile, options: RevisionOptions) {
    this.file = file
    this.options = options
  }

  readInto(machine: ReplicatedStore): void {
    this.readLeases()
    this.readRevisions()
    const fateByChange = this.decideFates()

    const { revision, compacted, hasCompactedRevision, leases } = this
    const users = readAuthBuckets(this.file)
    if (users === undefined) throw this.damaged('a user or a role cannot be read')

    const head = { revision, compacted, hasCompactedRevision, leases: leases.size, users }
    // The store is filled by installing one of its own snapshots, which `StateWriter` encodes.
    const writer = new StateWriter(machine.install(), nativeChecksum, head)
    for (const [id, ttlSeconds] of leases) writer.lease(id, ttlSeconds)

    let changeNumber = 0
    for (const { kv, modRevision, position } of this.changes()) {
      changeNumber++
      const fate = fateByChange[changeNumber]
      if (fate === fates.obsolete) continue
      writer.change({ ...kv, modRevision, lease: fate === fates.detached ? 0n : kv.lease }, position)
    }

    writer.finish()
  }

  private readLeases(): void {
    for (const row of this.file.rows(bucketNames.leases)) {
      const lease = readLease(row)
      if (lease === undefined) throw this.damaged('a lease cannot be read')
      this.leases.set(lease.id, lease.ttlSeconds)
    }
  }

  /** Finds the newest revision, the compacted revision and the number of changes. */
  private readRevisions(): void {
    const { bumpRevision, markCompacted } = this.options
    const { compacted, keepsDeletions } = readCompaction(this.file)
    this.compacted = compacted

    for (const { key } of this.file.rows(bucketNames.keys)) {
      const revision = readRevision(key)
      if (revision === undefined) throw this.damaged('a revision of a key cannot be read')
      this.revision = Math.max(this.revision, revision.modRevision)
      // `keepsDeletions` may be wrong, because etcd before 3.5.16 drops the deletions of the compacted revision anyway.
      // So it is believed only if the file still has a change from that revision.
      if (revision.modRevision === this.compacted) this.hasCompactedRevision = keepsDeletions
      this.changeCount++
    }

    this.revision = Math.max(this.revision, this.compacted) + bumpRevision
    if (!Number.isSafeInteger(this.revision)) {
      throw new SnapshotUnusable(
        `the newest revision of ${this.file.path} would exceed 2^53 - 1. Use a smaller --bump-revision`,
      )
    }

    if (!markCompacted) return
    this.compacted = this.revision
    this.hasCompactedRevision = false
  }

  /**
   * Returns the fate of each change, indexed by the change's number, starting at 1.
   *
   * Suppose that a key was put at the revisions 3, 5 and 9, and the store was compacted at 7. The put at 3 is obsolete.
   * The put at 5 is kept, because it was the key's value at the compaction. The put at 9 is kept, like every change
   * after the compaction. Had the change at 5 been a deletion, it would be obsolete too.
   */
  private decideFates(): Uint8Array {
    const fateByChange = new Uint8Array(this.changeCount + 1)
    const newest = new NewestChanges(this.changeCount)

    // The store's history begins at this revision: every change from there on is imported.
    const historyStart = this.hasCompactedRevision ? this.compacted : this.compacted + 1
    // The number of the last change before the history, so far. The changes come in the order of their revisions.
    let lastBeforeHistory = 0

    let changeNumber = 0
    for (const { kv, modRevision, isDeletion } of this.changes()) {
      changeNumber++
      // The number of the key's previous change. For a new key it is 0, whose slot in `fateByChange` is never imported.
      const previous = newest.replace(kv.key, changeNumber)
      const isBeforeHistory = modRevision < historyStart
      if (isBeforeHistory) lastBeforeHistory = changeNumber

      // First settle the fate of the key's previous change, which this one replaces. If it stays, it is no longer the
      // key's current value, so it keeps its lease ID even if that lease is gone.
      const wasReplacedAtCompaction = modRevision <= this.compacted
      const isPreviousBeforeHistory = previous <= lastBeforeHistory
      if (wasReplacedAtCompaction && isPreviousBeforeHistory) fateByChange[previous] = fates.obsolete
      else if (fateByChange[previous] === fates.detached) fateByChange[previous] = fates.kept

      // Then decide about this change as if it were the key's last. A later change may revise that, as above.
      const isLeaseGone = kv.lease !== 0n && !this.leases.has(kv.lease)
      if (isBeforeHistory && isDeletion) fateByChange[changeNumber] = fates.obsolete
      else if (isLeaseGone) fateByChange[changeNumber] = fates.detached
    }
    return fateByChange
  }

  private *changes(): Generator<ChangeRow> {
    for (const row of this.file.rows(bucketNames.keys)) {
      const change = readChange(row)
      if (change === undefined) throw this.damaged('a change of a key cannot be read')
      // Skip a change with an empty key. etcd writes one to bump the revision of a restored cluster.
      if (change.kv.key.length > 0) yield change
    }
  }

  private damaged(what: string): SnapshotUnusable {
    return new SnapshotUnusable(`${this.file.path} is damaged: ${what}. Copy or save it again`)
  }
}

/**
 * Reads from the bucket `meta` the revision of the last compaction, and whether the program that wrote the file is one
 * that keeps the deletions of that revision.
 */
function readCompaction(file: BboltFile): { readonly compacted: number; readonly keepsDeletions: boolean } {
  const compactionNames: readonly string[] = Object.values(compactionRows)
  const deletionsKeptNames: readonly string[] = Object.values(deletionsKeptRows)

  let compacted = 0
  let keepsDeletions = false
  for (const { key, value } of file.rows(bucketNames.meta)) {
    const name = textOf(key)
    keepsDeletions ||= deletionsKeptNames.includes(name)
    // There is a row for the last finished compaction and one for the last scheduled. The scheduled one counts too,
    // because a restarted etcd would finish it.
    if (compactionNames.includes(name)) compacted = Math.max(compacted, readRevision(value)?.modRevision ?? 0)
  }
  return { compacted, keepsDeletions }
}

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}
