import { assert, DiskError, finish, present, Reader, recognizeInAllCopies, Writer } from '../core/index.ts'
import type { Checksum, Codec, Disk, RunSteps, Steps } from '../core/index.ts'
import {
  encodeHead,
  encodeRecord,
  formatVersion,
  hasBothHeads,
  headAlignment,
  recordLength,
  seedOf,
  UnknownFormat,
  type SegmentFile,
  type SegmentHead,
} from './format.ts'
import { readablePatches, readSegments, unreadablePatches, type Patch } from './read-segments.ts'
import { scanInSteps, type Scan } from './recovery.ts'
import { isSegmentFileName, Segments } from './segments.ts'

export interface JournalOptions {
  /** The size of a segment file. Smaller segments cost more directory syncs, and larger ones delay freeing space. */
  readonly segmentBytes: number
  readonly checksum: Checksum
  /**
   * Returns a number in [0, 1). It seeds the first segment's checksums, so another journal's records are never
   * accepted.
   */
  readonly random: () => number
}

/** What the journal needs from its owner, and the events that it reports. Each event is reported in its own tick. */
export interface JournalDependencies<Durable> {
  /** Returns the engine's current checkpoint and last log index, with which a new segment starts. */
  checkpoint(): { readonly record: Durable; readonly index: number }
  /** Returns a small record that changes nothing, for `Journal.mark`. By default the checkpoint is used. */
  mark?(): Durable
  /** The first `count` records appended since startup are durable. */
  durable(count: number): void
  /** The sync that ends a full segment has completed. The waiting records still need their own sync. */
  segmentSynced?(): void
  /**
   * A write or sync failed, and the node must stop. A retry that succeeds would not prove that the data is on the disk
   * (Rebello et al., ATC'20).
   */
  failed(error: DiskError): void
  /**
   * Called with `low` when the next segment cannot be allocated, so that only the rest of the current one is free.
   * Called with `ready` once it could be allocated after all.
   */
  room(state: 'ready' | 'low', cause: DiskError | undefined): void
}

/** No part of the journal can be read. `cause` is set if the disk failed to read it. */
export class JournalUnreadable extends Error {
  static {
    recognizeInAllCopies(this, 'JournalUnreadable')
  }

  override readonly name = 'JournalUnreadable'
}

/** The records that share one write and one sync. */
interface Flush {
  /**
   * The encoded records. A `Writer` has two parts: the encoded fields (`control`, of which `length` bytes are in use),
   * and the bytes of any commands (`payloadLength` in total), which it refers to without a copy.
   */
  readonly body: Writer
  /** How many there are. */
  records: number
  /** Whether the write has begun, after which the flush takes no more records. */
  writing: boolean
}

/** How many idle writers are kept for reuse. */
const spareWritersMax = 4

/**
 * A member's write-ahead log, stored in segment files of fixed size (format.ts). The member calls `open` and `begin` at
 * startup. It then calls `append` for each record, `flush` once per tick, and `cut` after a compaction.
 *
 * Records become durable in batches:
 *
 *     append(a), append(b)
 *     flush()                  writes a and b, and starts a sync
 *     append(c), flush()       c waits, because that sync is in progress
 *     the sync completes       reports `durable(2)`, writes c, and starts the next sync
 *
 * These terms are used below:
 *
 * - A _record_ is one item that the consensus engine appends, such as a vote or some log entries.
 * - A _flush_ is a batch of records that share one write and one sync. At most one is in progress, and records appended
 *   meanwhile go into the next. On disk, a flush is framed as one unit, which is what `encodeRecord` and `recordLength`
 *   from format.ts work on.
 * - A write is _torn_ if a power loss has left it incomplete. Only the journal's unsynced end can be torn. That end was
 *   never acknowledged, so a startup may discard it, whereas damage to synced data is a loss that must be reported.
 * - To tell the two apart, each flush states how far the journal was synced when it was written. A _mark_ is a small
 *   record that an idle journal writes only to make that statement.
 * - A _head_ begins each segment, and a copy of it ends the file. It holds a _checkpoint_: a record with the consensus
 *   engine's state apart from its log.
 * - To _roll_ is to continue in the next segment.
 * - An _epoch_ is the number of a startup.
 * - A _position_ counts bytes from the beginning of the whole journal, and an _offset_ counts them within one file.
 */
export class Journal<Durable> {
  readonly disk: Disk
  readonly codec: Pick<Codec<unknown, Durable>, 'record' | 'readRecord'>
  readonly options: JournalOptions
  readonly dependencies: JournalDependencies<Durable>
  readonly segments: Segments

  // Progress

  /** Number of records appended since startup. */
  appended = 0
  /** How many of those are synced. */
  durable = 0

  /** The number of this startup. The member includes it in its commands' sequence numbers, so that none repeats. */
  epoch = 0
  /** The position at which the next flush is written. */
  position = 0
  /** A write or a sync is in progress. */
  busy = false
  /** The journal is durable up to this position. */
  synced = 0
  /** The offset in the last segment's file at which the next flush is written. */
  private offset = 0
  /** Whether that file has writes that are not synced. */
  private hasUnsyncedWrites = false

  // Repairs. A startup makes them in three stages, and these fields carry the plan from the first to the others:
  //
  // 1. `open` only reads, and plans the writes. A `Patch` is some bytes, with the file and offset at which they belong.
  // 2. `begin` writes again what may not be synced, overwrites bad blocks in unused files, and appends a checkpoint.
  // 3. Once that checkpoint is durable, `onFlushSynced` overwrites the bad blocks in the segments in use.

  /** Whether the last segment's head and its copy must be written again. */
  private mustRewriteHead = false
  /** The bytes that were read beyond the last position known to be synced. */
  private possiblyUnsynced: readonly Patch[] = []
  /**
   * The writes that make bad blocks readable again. `unused` has those for files that hold no live segment, which are
   * made at once. `used` has those for live segments, which must wait for the first sync.
   */
  private unreadablePatches: { readonly unused: readonly Patch[]; readonly used: readonly Patch[] } = {
    unused: [],
    used: [],
  }

  // Writing

  /** Whether the last record is a mark. */
  private endsWithMark = false
  /** Whether a roll has begun and not finished. No flush is written meanwhile. */
  rolling = false
  /** Records are appended to the last flush in the queue, and the first one is written. */
  private readonly queue: Flush[] = []
  private readonly spareWriters: Writer[] = []
  /** A reusable buffer, in which a flush is assembled for its write. */
  private buffer: Uint8Array = new Uint8Array(4096)

  constructor(
    disk: Disk,
    codec: Pick<Codec<unknown, Durable>, 'record' | 'readRecord'>,
    options: JournalOptions,
    dependencies: JournalDependencies<Durable>,
  ) {
    this.disk = disk
    this.codec = codec
    this.options = options
    this.dependencies = dependencies
    this.segments = new Segments(disk, options.segmentBytes, {
      ready: () => this.finishRoll(),
      room: (state, cause) => dependencies.room(state, cause),
      failed: (error) => this.fail(error),
    })
  }

  /**
   * Creates the first segment of a new journal, with `bootstrap` as its checkpoint. After a power loss, the file is
   * either complete or absent.
   */
  format(bootstrap: Durable, done: (error: DiskError | undefined) => void): void {
    const id = 1
    const lastIndex = 0
    const head = encodeHead(this.buildHead(id, bootstrap, lastIndex), this.options.checksum)
    this.segments.create(id, head, done)
  }

  /**
   * Reads the journal without changing anything on the disk. The caller then restores the engine from the result's
   * items, and calls `begin`.
   *
   * - `names` lists the files in the directory.
   * - `run` runs the steps of the scan. It may pause between them, and by default does not.
   * - `expected` is a position that is known to have been synced, so a shorter journal has lost data. Pass `Infinity`
   *   if the files are known to be an older copy.
   */
  open(
    names: readonly string[],
    done: (outcome: Scan<Durable> | JournalUnreadable | UnknownFormat | DiskError) => void,
    run: RunSteps = (steps, then) => then(finish(steps)),
    expected = 0,
  ): void {
    const ids = names.filter(isSegmentFileName).map((name) => Number(name.slice('journal-'.length)))
    const oldestFirst = ids.toSorted((a, b) => a - b)

    readSegments(this.disk, oldestFirst, (files) => {
      if (files instanceof DiskError) done(files)
      else run(this.recover(files, expected), done)
    })
  }

  /** Scans the files, and sets up the journal to continue where they end. */
  private *recover(
    files: readonly SegmentFile[],
    expected: number,
  ): Steps<Scan<Durable> | JournalUnreadable | UnknownFormat> {
    // A checkpoint has no commands, so its reader needs neither a payload nor a checksum function.
    const readCheckpoint = (bytes: Uint8Array, version: number): Durable =>
      this.codec.readRecord(new Reader(bytes, undefined, undefined, version))
    let found: Scan<Durable>
    try {
      found = yield* scanInSteps(files, this.codec, readCheckpoint, this.options.checksum, expected)
    } catch (error) {
      if (error instanceof UnknownFormat) return error
      throw error
    }

    const last = found.segments.at(-1)
    if (last === undefined) {
      const [part] = found.unreadable
      const cause = part && new DiskError('unreadable', `the disk cannot read ${part.file} at ${part.from}`)
      return new JournalUnreadable('no segment of the journal has a readable head', { cause })
    }

    this.position = found.position
    this.offset = found.offset
    // `found.lost` is the end of the last range that the disk could not read. That range may have held acknowledged
    // records, so it counts as synced. Otherwise a later startup could discard it as a torn write.
    this.synced = Math.max(found.synced, found.lost)
    this.epoch = found.epoch + 1
    // What was read may be only in the page cache, so the file counts as unsynced.
    this.hasUnsyncedWrites = true
    this.planRewrites(files, found, last)
    this.segments.restore(found.segments, files, found.fileBytes)

    // The last segment cannot be continued in two cases:
    //
    // - The journal once went further than its files do (`lostEnd`).
    // - The file was truncated in the middle of a block (`headAlignment` bytes), so that the head's copy at its end
    //   would share a block with records.
    const isMisaligned = found.fileBytes % headAlignment !== 0 && found.fileBytes !== this.options.segmentBytes
    if (found.lostEnd !== undefined || isMisaligned) this.abandonLastSegment(files)
    return found
  }

  /** Prepares the writes that `begin` and the first sync will make, while the files' bytes are at hand. */
  private planRewrites(files: readonly SegmentFile[], found: Scan<Durable>, last: SegmentHead): void {
    const { checksum } = this.options
    const file = present(
      files.find(({ id }) => id === last.id),
      'the last segment has a file',
    )

    // Convert the synced position into an offset in the last file. The segment's first record has the position
    // `last.start`, and lies just after the head, at the offset `last.length`. For example, with a head of 4,096 bytes
    // and a start at 50,000, the position 50,300 is at the offset 4,396.
    const syncedOffset = last.length + found.synced - last.start
    this.possiblyUnsynced = readablePatches(file, { from: syncedOffset, to: found.offset })
    // If nothing after the head is known to be synced, the head itself may not be either.
    this.mustRewriteHead = syncedOffset === last.length || !hasBothHeads(file.bytes, last, checksum)

    const unused: Patch[] = []
    const used: Patch[] = []
    for (const each of files) {
      const head = found.segments.find(({ id }) => id === each.id)
      const patches = head === undefined ? unused : used
      patches.push(...unreadablePatches(each, head, checksum))
    }
    this.unreadablePatches = { unused, used }
  }

  /**
   * Makes the journal continue in a new segment. The damaged files stay as they are, so that another startup finds the
   * same loss if this one crashes before it has recorded it.
   */
  private abandonLastSegment(files: readonly SegmentFile[]): void {
    // No record fits at this offset, so the next flush rolls.
    this.offset = Infinity
    this.mustRewriteHead = false
    this.segments.skipTo(Math.max(...files.map(({ id }) => id)))
  }

  /**
   * Starts writing, in a new epoch that the caller has also stored elsewhere. The first record is a checkpoint. When
   * `dependencies.durable(1)` reports it, everything that `open` has read is durable too. Until then, some of that may
   * be only in the page cache, left there by a process that crashed.
   */
  begin(epoch: number): void {
    assert(epoch >= this.epoch, 'an epoch is not used twice')
    this.epoch = epoch

    if (this.mustRewriteHead) this.writeHeadAgain()
    this.writeUnsyncedAgain()
    this.overwriteUnreadable(this.unreadablePatches.unused)

    // Prepare the next segment's file, so that a roll need not wait for it.
    this.segments.maintain()

    this.append(this.dependencies.checkpoint().record)
    this.flush()
  }

  /**
   * Rewrites both copies of the last segment's head. This is done only if one is invalid, or not known to be synced,
   * because every write is a risk at this point. A faulty disk may put it at the wrong offset, on top of the last
   * records. No later record mentions those yet, so their loss would go unnoticed.
   */
  private writeHeadAgain(): void {
    const { inUse, file, fileBytes } = this.segments
    const head = inUse.at(-1)
    if (head === undefined) return

    const error = this.segments.writeHead(file, encodeHead(head, this.options.checksum), fileBytes)
    if (error !== undefined) this.fail(error)
  }

  /**
   * Rewrites the data that was read but is not known to be synced. A sync alone is not enough: if the previous process
   * had a failed sync, the kernel keeps those pages in its cache but marks them clean, and the next sync skips them
   * (Rebello et al., ATC'20).
   */
  private writeUnsyncedAgain(): void {
    for (const { file, offset, bytes } of this.possiblyUnsynced) {
      if (this.segments.halted) return
      const error = this.disk.write(file, offset, bytes)
      if (error !== undefined) this.fail(error)
    }
    this.possiblyUnsynced = []
  }

  /**
   * Overwrites bad sectors with zeros, which makes the disk replace them. In a live segment, the caller must wait until
   * a new record is durable after the bad sectors. Without one, the next startup would take the zeros for the end of
   * the journal, and would not notice that data was lost there.
   */
  private overwriteUnreadable(patches: readonly Patch[]): void {
    for (const { file, offset, bytes } of patches) {
      if (this.segments.halted) return
      const error = this.disk.write(file, offset, bytes)
      if (error !== undefined) return this.fail(error)
    }

    for (const file of new Set(patches.map((patch) => patch.file))) {
      this.disk.sync(file, (error) => {
        if (error !== undefined) this.fail(error)
      })
    }
  }

  /** Encodes the record immediately. It is written by `flush`, and is durable after the sync. */
  append(record: Durable): void {
    this.appended++
    let flush = this.queue.at(-1)
    if (flush === undefined || flush.writing || this.isFull(flush)) {
      flush = { body: this.spareWriters.pop() ?? new Writer(16 * 1024), records: 0, writing: false }
      this.queue.push(flush)
    }

    this.codec.record(record, flush.body)
    flush.records++
  }

  /** A flush takes no more records once it exceeds an eighth of a segment. */
  private isFull({ body }: Flush): boolean {
    return body.length + body.payloadLength > this.options.segmentBytes / 8
  }

  /** Appended bytes that are not on the disk yet. */
  get waiting(): number {
    return this.queue.reduce((sum, flush) => sum + flush.body.length + flush.body.payloadLength, 0)
  }

  /** Whether a record that is appended now shares a write and a sync with earlier ones. */
  get hasOpenBatch(): boolean {
    return this.queue.at(-1)?.writing === false
  }

  /** Called once per tick. Starts one write and one sync, unless one is in progress. */
  flush(): void {
    if (this.busy || this.rolling || this.segments.halted) return
    const first = this.queue[0]
    if (first === undefined) return

    if (!this.fits(first.body)) return this.roll()

    this.busy = true
    first.writing = true
    if (!this.write(first.body)) return
    this.disk.sync(this.segments.file, (error) => this.onFlushSynced(error, first))
  }

  /**
   * Writes a mark, if the journal is idle and does not end with one. Without a later record, damage to the last flush
   * would look like a torn write, and the next startup would silently discard it. The mark itself is not synced.
   */
  mark(): void {
    if (this.busy || this.rolling || this.endsWithMark || this.queue.length > 0 || this.segments.halted) return

    const body = this.spareWriters.pop() ?? new Writer()
    this.codec.record(this.dependencies.mark?.() ?? this.dependencies.checkpoint().record, body)
    if (this.fits(body)) {
      this.write(body)
      this.endsWithMark = true
    }

    body.reset()
    this.spareWriters.push(body)
  }

  /**
   * Releases the segments that a log compacted up to `index` does not need, for reuse or removal. The compaction must
   * be durable.
   */
  cut(index: number): void {
    this.segments.cut(index)
  }

  /** Bytes from the start of the oldest segment to the end. */
  get length(): number {
    return this.position - this.segments.start
  }

  /**
   * Whether the flush can go into the last segment. A segment of an earlier format version takes no more records. The
   * journal rolls first, so that an older release finds a head that it refuses, instead of records that it cannot read.
   */
  private fits(body: Writer): boolean {
    if (this.segments.inUse.at(-1)?.version !== formatVersion) return false
    return this.offset + recordLength(body.length, body.payloadLength) <= this.segments.endOffset
  }

  /** Writes one flush or mark without syncing it. Returns false if the write failed, after calling `failed`. */
  private write(body: Writer): boolean {
    const length = recordLength(body.length, body.payloadLength)
    if (length > this.buffer.length) this.buffer = new Uint8Array(Math.max(length, this.buffer.length * 2))

    const header = { position: this.position, synced: this.synced, epoch: this.epoch }
    encodeRecord(header, body, this.segments.seed, this.options.checksum, this.buffer)
    const error = this.disk.write(this.segments.file, this.offset, this.buffer.subarray(0, length))

    this.offset += length
    this.position += length
    this.hasUnsyncedWrites = true
    this.endsWithMark = false
    if (error !== undefined) this.fail(error)
    return error === undefined
  }

  /** Called when the sync of a flush has completed. */
  private onFlushSynced(error: DiskError | undefined, flush: Flush): void {
    this.busy = false
    if (error !== undefined) return this.fail(error)
    this.synced = this.position
    this.hasUnsyncedWrites = false
    this.durable += flush.records

    // A record of this epoch is durable now, so bad sectors in the segments in use may be overwritten.
    const patches = this.unreadablePatches.used
    if (patches.length > 0) {
      this.unreadablePatches = { unused: [], used: [] }
      this.overwriteUnreadable(patches)
    }

    const oldest = this.queue.shift()
    assert(oldest === flush, 'flushes become durable in the order in which they were written')
    flush.body.reset()
    if (this.spareWriters.length < spareWritersMax) this.spareWriters.push(flush.body)

    this.dependencies.durable(this.durable)
    // If more records are waiting, continue without waiting for the next tick.
    if (this.queue.length > 0) this.flush()
  }

  /**
   * Starts to roll, by syncing the current segment to its end. Recovery relies on that: a head proves that everything
   * before it was synced.
   */
  private roll(): void {
    this.rolling = true
    if (!this.hasUnsyncedWrites) return this.finishRoll()

    this.busy = true
    this.disk.sync(this.segments.file, (error) => {
      this.busy = false
      if (error !== undefined) return this.fail(error)
      this.synced = this.position
      this.hasUnsyncedWrites = false
      this.dependencies.segmentSynced?.()
      this.finishRoll()
    })
  }

  /** Completes a roll, as soon as the last segment is synced and the next file is ready. */
  private finishRoll(): void {
    if (!this.rolling || this.busy || this.segments.halted || !this.segments.nextReady) return

    const { record, index } = this.dependencies.checkpoint()
    const head = this.buildHead(this.segments.nextId, record, index)
    const bytes = encodeHead(head, this.options.checksum)

    // The file must hold both copies of the head, and the waiting flush. If it is too small, a larger one is prepared,
    // and this method is called again.
    const { body } = present(this.queue[0], 'a flush waits for the next segment')
    const neededBytes = 2 * bytes.length + recordLength(body.length, body.payloadLength)
    if (!this.segments.isReadyFor(neededBytes)) return

    const error = this.segments.advance({ ...head, length: bytes.length }, bytes)
    if (error !== undefined) return this.fail(error)

    this.offset = bytes.length
    this.hasUnsyncedWrites = true
    this.rolling = false
    assert(this.fits(body), 'a flush fits into an empty segment')
    this.flush()
  }

  /** Creates the head for a segment that starts now. `record` is the checkpoint, and `index` the last log index. */
  private buildHead(id: number, record: Durable, index: number): Omit<SegmentHead, 'length'> {
    const out = new Writer()
    this.codec.record(record, out)
    assert(out.payloadLength === 0, 'a checkpoint carries no commands')

    const last = this.segments.inUse.at(-1)
    // The first segment's checksums get a random 32-bit seed, and each later seed is derived from the one before.
    const seed = last === undefined ? Math.floor(this.options.random() * 0x1_0000_0000) : seedOf(id, last)
    const checkpoint = out.written.slice()
    return { version: formatVersion, id, start: this.position, index, seed, epoch: this.epoch, checkpoint }
  }

  private fail(error: DiskError): void {
    if (this.segments.halted) return
    this.segments.halted = true
    this.dependencies.failed(error)
  }
}
