import { present } from 'synod/internal/core'
import type { SnapshotSource } from 'synod/internal/core'
import type { LeaseReader, Store } from 'synod/internal/store'
import type { Row } from './bbolt/bbolt-format.ts'
import { authBuckets } from './auth-rows.ts'
import type { SizedRow } from './bbolt/bbolt-pages.ts'
import { BboltWriter } from './bbolt/bbolt-writer.ts'
import {
  bucketNames,
  compactionRows,
  deletionsKeptRows,
  leaseRow,
  revisionKey,
  storageVersionRow,
} from './etcd-rows.ts'
import { originRows, type Origin } from './origin.ts'
import { PlaceRuns } from './place-runs.ts'
import { StoredChange } from './stored-change.ts'

/** One call of `prepare` scans at most this many changes, or as many leases. */
const changesPerStep = 16_384
/** One call of `prepare` lays out at most this many pages of the database file. */
const pagesPerStep = 64

/**
 * Streams the store's state at one revision as an etcd database, while writes continue. This serves backups and
 * snapshot downloads. The database is a bbolt file, which consists of "buckets" of rows that are sorted by key.
 *
 * Call `prepare` until it returns true, then `next` until it returns undefined, and `close` in any case.
 *
 * The keys are not copied. The store keeps every put and deletion (a "change") in its revision log and never modifies
 * one, so they are read from there. A "place" is the position of one change in that log. A compaction would free old
 * changes, so the store postpones that until this source is closed.
 */
export class StoreDatabase implements SnapshotSource {
  readonly revision: number
  private readonly store: Store
  /** Undefined for a file that is only a step of a restore. */
  private readonly origin: Origin | undefined
  /** The revision of the last compaction, or 0. */
  private readonly compacted: number
  /** Whether the store still has all changes of the compacted revision, so that a watch can start there. */
  private readonly hasCompactedRevision: boolean
  /** The TTL in seconds, by lease ID. */
  private readonly ttls = new Map<bigint, number>()
  /**
   * The lease IDs in the order of their rows. An ID is a signed number, but bbolt sorts rows by the bytes of their
   * keys. Sorting the IDs as unsigned numbers gives that order.
   */
  private leaseIds = new BigUint64Array(0)
  private readonly writer: BboltWriter
  /**
   * The places of the changes that belong in the database, because a read or a watch can still return them. The log may
   * also hold millions of changes that a compaction has made obsolete. The writer goes through the rows twice, and with
   * this set, the log is searched only once. The set stores consecutive places as one _run_.
   */
  private readonly readable = new PlaceRuns()
  /** The preparation, which `prepare` advances. */
  private readonly steps: Iterator<undefined, void>
  /** The bytes of the database, which `next` advances. */
  private readonly chunks: Iterator<Uint8Array, void>
  /** A cursor over the revision log, up to `revision`. While it is open, the store frees no changes. */
  private readonly log: ReturnType<Store['log']['read']>

  constructor(store: Store, origin?: Origin) {
    this.store = store
    this.origin = origin
    this.revision = store.revision
    this.compacted = store.compacted
    this.hasCompactedRevision = store.hasCompactedRevision
    this.log = store.log.read(store.revision)

    // The buckets must be sorted by name. Those for users and roles are left out if there have never been any.
    this.writer = new BboltWriter([
      ...(store.users.isUntouched ? [] : authBuckets(store.users)),
      { name: bucketNames.keys, rows: () => this.changeRows() },
      { name: bucketNames.leases, rows: () => this.leaseRows() },
      { name: bucketNames.meta, rows: () => this.metaRows() },
    ])
    // Both are generators, so nothing runs until they are advanced.
    this.steps = this.preparing(store.leases.read())
    this.chunks = this.writer.chunks()
  }

  /** Does one step of the preparation. Returns true when it is complete and the size is known. */
  prepare(): boolean {
    return this.steps.next().done === true
  }

  /** Collects the leases, finds the readable changes, and lays out the pages. Yields between steps. */
  private *preparing(leases: LeaseReader): Generator<undefined, void> {
    for (let lease = leases.next(); lease !== undefined; lease = leases.next()) {
      this.ttls.set(lease.id, lease.ttlSeconds)
      if (this.ttls.size % changesPerStep === 0) yield undefined
    }
    this.leaseIds = BigUint64Array.from(this.ttls.keys()).toSorted()

    const { log } = this
    for (let changes = 1; log.next(); changes++) {
      // `log.page` is the part of the log that holds the current change. A deletion in the compacted revision itself is
      // obsolete for reads. It is kept anyway, because a watch that starts at that revision must report it.
      const isWatchable = this.hasCompactedRevision && log.page.modRevision(log.place) === this.compacted
      if (isWatchable || !log.page.obsolete(log.place, this.compacted)) this.readable.add(log.place)
      if (changes % changesPerStep === 0) yield undefined
    }

    let pages = 0
    for (const _ of this.writer.layOut()) {
      pages++
      if (pages % pagesPerStep === 0) yield undefined
    }
  }

  /** The size of the database in bytes. Valid once `prepare` has returned true. */
  get size(): number {
    return this.writer.size
  }

  /** Returns the next chunk of the database, or undefined at its end. */
  next(): Uint8Array | undefined {
    return this.chunks.next().value ?? undefined
  }

  close(): void {
    this.steps.return?.()
    this.chunks.return?.()
    this.log.close()
  }

  private *changeRows(): Generator<SizedRow> {
    for (const { start, end } of this.readable.runs())
      for (let place = start; place < end; place++) yield new StoredChange(this.store, place)
  }

  private *leaseRows(): Generator<Row> {
    // Lease IDs are signed, so view the same bytes as signed numbers again.
    for (const id of new BigInt64Array(this.leaseIds.buffer))
      yield leaseRow(id, present(this.ttls.get(id), 'every listed lease has a TTL'))
  }

  /** The rows of the bucket `meta`, sorted by key as the writer needs them. */
  private *metaRows(): Generator<Row> {
    const isCompacted = this.compacted !== 0
    // The value of these rows is the compacted revision, in etcd's encoding.
    const compactionRow = (name: string): Row => ({
      key: Buffer.from(name),
      value: revisionKey(this.compacted, /* position */ 0),
    })

    // etcd records both the last compaction that has finished, and the last that was requested. Here they are the same.
    if (isCompacted) yield* [compactionRow(compactionRows.finished), compactionRow(compactionRows.scheduled)]
    // This row names the etcd version whose format the file has.
    yield storageVersionRow
    if (this.origin !== undefined) yield* originRows(this.origin)
    // This row tells a reader that the file has the deletions of the compacted revision.
    if (isCompacted && this.hasCompactedRevision) yield compactionRow(deletionsKeptRows.synod)
  }
}
