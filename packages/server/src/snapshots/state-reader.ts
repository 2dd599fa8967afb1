import { nativeChecksum } from 'synod/internal/runtime'
import type { ReplicatedStore } from 'synod/internal/store'
import { readAuthBuckets } from './auth-rows.ts'
import type { BboltFile } from './bbolt/bbolt-reader.ts'
import { decideFates, fates, type Compaction } from './change-fates.ts'
import { bucketNames, compactionRows, deletionsKeptRows, readChange, readLease, readRevision } from './etcd-rows.ts'
import type { ChangeRow } from './etcd-rows.ts'
import { SnapshotUnusable } from './snapshot-unusable.ts'
import { StateWriter } from './state-writer.ts'

/** How an import changes the store's newest revision. */
export interface RevisionOptions {
  /**
   * The amount to add to the newest revision. Unless it is 0, the result is also marked as compacted, so that watches
   * from before the restore fail instead of resuming.
   */
  readonly bumpRevision: number
}

/**
 * The result of the first pass through the changes. Two fields come from `Compaction`. `compacted` is the revision of
 * the last compaction. `hasCompactedRevision` says that the file still has all changes of that very revision, including
 * its deletions. Those are then imported too, so that a watch can start there.
 */
interface Revisions extends Compaction {
  /** The newest revision. */
  readonly revision: number
  readonly changeCount: number
}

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

  constructor(file: BboltFile, options: RevisionOptions) {
    this.file = file
    this.options = options
  }

  readInto(machine: ReplicatedStore): void {
    const leases = this.readLeases()
    const { revision, changeCount, ...compaction } = this.readRevisions()
    const fateByChange = decideFates(this.changes(), changeCount, compaction, leases)

    const users = readAuthBuckets(this.file)
    if (users === undefined) throw this.damaged('a user or a role cannot be read')

    const head = { revision, ...compaction, leases: leases.size, users }
    // The store is filled by installing one of its own snapshots, which `StateWriter` encodes.
    const writer = new StateWriter(machine.install(), nativeChecksum, head)
    for (const [id, ttlSeconds] of leases) writer.lease(id, ttlSeconds)

    // `fateByChange` numbers the changes from 1. `position` orders the changes within one revision.
    let changeNumber = 0
    for (const { kv, modRevision, position } of this.changes()) {
      changeNumber++
      const fate = fateByChange[changeNumber]
      if (fate === fates.obsolete) continue

      // A key is `detached` if its lease no longer exists. It is imported with the lease ID 0, which means none.
      const lease = fate === fates.detached ? 0n : kv.lease
      writer.change({ ...kv, modRevision, lease }, position)
    }

    writer.finish()
  }

  /** Returns the TTL in seconds, by lease ID. */
  private readLeases(): Map<bigint, number> {
    const leases = new Map<bigint, number>()
    for (const row of this.file.rows(bucketNames.leases)) {
      const lease = readLease(row)
      if (lease === undefined) throw this.damaged('a lease cannot be read')
      leases.set(lease.id, lease.ttlSeconds)
    }
    return leases
  }

  /** Finds the newest and the compacted revision, as the options adjust them, and counts the changes. */
  private readRevisions(): Revisions {
    const { compacted, keepsDeletions } = readCompaction(this.file)

    // An empty store is at revision 1.
    let newestInFile = 1
    let hasChangeAtCompaction = false
    let changeCount = 0
    for (const { key } of this.file.rows(bucketNames.keys)) {
      const modRevision = readRevision(key)?.modRevision
      if (modRevision === undefined) throw this.damaged('a revision of a key cannot be read')
      newestInFile = Math.max(newestInFile, modRevision)
      if (modRevision === compacted) hasChangeAtCompaction = true
      changeCount++
    }

    const revision = Math.max(newestInFile, compacted) + this.options.bumpRevision
    if (!Number.isSafeInteger(revision)) {
      throw new SnapshotUnusable(
        `the newest revision of ${this.file.path} would exceed 2^53 - 1. Use a smaller --bump-revision`,
      )
    }
    if (this.options.bumpRevision > 0)
      return { revision, compacted: revision, hasCompactedRevision: false, changeCount }

    // `keepsDeletions` may be wrong, because etcd before 3.5.16 drops the deletions of the compacted revision anyway.
    // So it is believed only if the file still has a change from that revision.
    return { revision, compacted, hasCompactedRevision: keepsDeletions && hasChangeAtCompaction, changeCount }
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
 * that keeps the deletions of that revision. etcd and Synod each leave a row by which they are recognized as such.
 */
export function readCompaction(file: BboltFile): { readonly compacted: number; readonly keepsDeletions: boolean } {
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
