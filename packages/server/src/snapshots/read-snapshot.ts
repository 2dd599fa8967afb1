import { createHash } from 'node:crypto'
import { createReadStream, statSync } from 'node:fs'
import { Malformed } from 'synod/internal/core'
import { nativeChecksum } from 'synod/internal/runtime'
import { ReplicatedStore } from 'synod/internal/store'
import { messageOf } from '../base/exit.ts'
import { readAuthBuckets } from './auth-rows.ts'
import { BboltFile } from './bbolt-reader.ts'
import { bucketNames, compactionRows, deletionsKeptRows, readChange, readLease, readRevision } from './etcd-rows.ts'
import type { ChangeRow } from './etcd-rows.ts'
import { NewestChanges } from './newest-changes.ts'
import { SnapshotUnusable } from './snapshot-unusable.ts'
import { StateWriter } from './state-writer.ts'

export interface ReadOptions {
  /** The file is a copy of a member's database, without the checksum that a saved snapshot ends with. */
  readonly skipHashCheck: boolean
  /** The amount to add to the newest revision. */
  readonly bumpRevision: number
  /** Marks the newest revision as compacted, so that watches from before the restore fail instead of resuming. */
  readonly markCompacted: boolean
}

export interface ReadSnapshot {
  /** SHA-256 of the database, in hexadecimal. */
  readonly digest: string
  readonly machine: ReplicatedStore
}

/**
 * The length of the SHA-256 that ends a saved snapshot. It shows in the file's size, since pages are multiples of 512.
 */
const digestBytes = 32
const smallestPage = 512

/**
 * Verifies a file written by Synod's or etcd's `snapshot save`, and builds a store from it. The file is an etcd
 * database (see etcd-rows.ts), followed by its SHA-256. Throws `SnapshotUnusable`.
 */
export async function readSnapshot(path: string, options: ReadOptions): Promise<ReadSnapshot> {
  const file = open(path)
  try {
    const digest = await checkedDigest(file, options.skipHashCheck)
    const machine = new ReplicatedStore(nativeChecksum)
    new StateReader(file, options).readInto(machine)
    return { digest, machine }
  } catch (error) {
    if (!(error instanceof Malformed)) throw error
    throw new SnapshotUnusable(`${path} is damaged: ${error.message}. Copy or save it again`)
  } finally {
    file.close()
  }
}

function open(path: string): BboltFile {
  try {
    return new BboltFile(path)
  } catch (error) {
    if (error instanceof SnapshotUnusable) throw error
    throw new SnapshotUnusable(`${path} cannot be read: ${messageOf(error)}`)
  }
}

/**
 * Returns the database's SHA-256. Unless `skipHashCheck` is set, it throws if the checksum at the end of the file is
 * missing or differs.
 */
async function checkedDigest({ path, end }: BboltFile, skipHashCheck: boolean): Promise<string> {
  const { size } = statSync(path)
  const hasDigest = size % smallestPage === digestBytes
  if (!hasDigest && !skipHashCheck) {
    throw new SnapshotUnusable(
      `${path} does not end with a checksum: it is truncated, or is a copy of an etcd member's database. ` +
        "Name etcd's data directory or a saved snapshot instead, or use --skip-hash-check to read the copy",
    )
  }

  const hash = createHash('sha256')
  const lastByte = (hasDigest ? size - digestBytes : end) - 1
  for await (const piece of createReadStream(path, { end: lastByte })) hash.update(piece as Buffer)
  const digest = hash.digest('hex')
  if (!hasDigest || skipHashCheck) return digest

  const stored: Buffer[] = []
  for await (const piece of createReadStream(path, { start: size - digestBytes })) stored.push(piece as Buffer)
  if (Buffer.concat(stored).toString('hex') === digest) return digest
  throw new SnapshotUnusable(
    `${path} does not match its checksum: it has changed since it was saved. Copy or save it again`,
  )
}

/**
 * What happens to a change. It is `obsolete` if a compaction has made it unreadable, and `detached` if it is the newest
 * change of a key that still exists although its lease is gone.
 */
const fates = { kept: 0, obsolete: 1, detached: 2 } as const

/**
 * Reads keys, leases, users and roles from an etcd database into a store. It goes through the changes three times: to
 * find the newest revision, to decide the fate of each change, and to write those that are kept.
 */
class StateReader {
  private readonly file: BboltFile
  private readonly options: ReadOptions
  /** The TTL in seconds, by lease ID. */
  private readonly leases = new Map<bigint, number>()
  private revision = 1
  /** The revision of the last compaction, or 0 if there was none. */
  private compacted = 0
  /** Whether the file still has all changes of the compacted revision, including its deletions. */
  private hasCompactedRevision = false
  private changeCount = 0

  constructor(file: BboltFile, options: ReadOptions) {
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
    const writer = new StateWriter(machine.install(), nativeChecksum, head)
    for (const [id, ttlSeconds] of leases) writer.lease(id, ttlSeconds)

    let number = 0
    for (const { kv, modRevision, position } of this.changes()) {
      number++
      const fate = fateByChange[number]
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
    const compactions: readonly string[] = Object.values(compactionRows)
    const keptDeletionsMarks: readonly string[] = Object.values(deletionsKeptRows)
    let keepsDeletions = false
    for (const { key, value } of this.file.rows(bucketNames.meta)) {
      keepsDeletions ||= keptDeletionsMarks.includes(textOf(key))
      if (!compactions.includes(textOf(key))) continue
      // A scheduled compaction counts too, because a restarted etcd would finish it.
      this.compacted = Math.max(this.compacted, readRevision(value)?.modRevision ?? 0)
    }

    for (const { key } of this.file.rows(bucketNames.keys)) {
      const revision = readRevision(key)
      if (revision === undefined) throw this.damaged('a revision of a key cannot be read')
      this.revision = Math.max(this.revision, revision.modRevision)
      // etcd before 3.5.16 drops the deletions of the compacted revision, although it writes the mark. So that revision
      // counts as complete only if the file still has one of its changes.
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

  /** The fate of each change, indexed by its number, starting at 1. */
  private decideFates(): Uint8Array {
    const fateByChange = new Uint8Array(this.changeCount + 1)
    const newest = new NewestChanges(this.changeCount)
    // The revisions up to `partialThrough` are not kept in full: only each key's newest value survives from them.
    // `lastPartial` is the number of the last change so far in those revisions.
    const partialThrough = this.hasCompactedRevision ? this.compacted - 1 : this.compacted
    let lastPartial = 0

    let number = 0
    for (const { kv, modRevision, isDeletion } of this.changes()) {
      number++
      const before = newest.replace(kv.key, number)
      const isCompacted = modRevision <= partialThrough
      if (isCompacted) lastPartial = number

      // Decide about the key's previous change, which this one replaces. Compaction has removed it if it is in a
      // partial revision and this change is not after the compacted one. Otherwise it stays, with its lease, as
      // history. For a key's first change, `before` is 0, which is an unused slot.
      if (modRevision <= this.compacted && before <= lastPartial) fateByChange[before] = fates.obsolete
      else if (fateByChange[before] === fates.detached) fateByChange[before] = fates.kept

      // Decide about this change, as long as no later one replaces it.
      if (isCompacted && isDeletion) fateByChange[number] = fates.obsolete
      else if (kv.lease !== 0n && !this.leases.has(kv.lease)) fateByChange[number] = fates.detached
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

function textOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('latin1')
}
