import { assert, DiskError, finish, present, Reader, Writer } from '../core/index.ts'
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

/** The journal's dependencies on its member. Each event is reported in its own tick. */
export interface JournalDependencies<Durable> {
  /** Returns the engine's current checkpoint and last log index, with which a new segment starts. */
  checkpoint(): { readonly record: Durable; readonly index: number }
  /** A small record that changes nothing; by default the checkpoint. */
  mark?(): Durable
  /** The first `count` records appended since startup are durable. */
  durable(count: number): void
  /** A write or sync failed, and the node stops: a later success would prove nothing (Rebello et al., ATC'20). */
  failed(error: DiskError): void
  /**
   * `low` means that the next segment cannot be allocated, so only the rest of this one is free. `ready` ends that.
   */
  room(state: 'ready' | 'low', cause: DiskError | undefined): void
}

/** No part of the journal can be read. `cause` is set if the disk failed to read it. */
export class JournalUnreadable extends Error {
  override readonly name = 'JournalUnreadable'
}

/** How many idle writers are kept for reuse. */
const spareWritersMax = 4

/**
 * A member's write-ahead log, stored in segment files of fixed size (format.ts). The member calls `open` and `begin` at
 * startup. It then calls `append` for each record, `flush` once per tick, and `cut` after a compaction.
 *
 * A _flush_ is a batch of records that share one write and one sync. At most one is in progress, and records appended
 * meanwhile go into the next. When the journal becomes idle, it writes a _mark_ (see `mark`). A power loss can
 * therefore tear only the last flush and the mark before it. To _roll_ is to continue in the next segment.
 *
 * Each segment begins with a _head_, which holds a _checkpoint_: a record with the consensus engine's state apart from
 * its log. A copy of the head ends the file. An _epoch_ is the number of a startup.
 */
export class Journal<Durable> {
  readonly disk: Disk
  readonly codec: Pick<Codec<unknown, Durable>, 'record' | 'readRecord'>
  readonly options: JournalOptions
  readonly dependencies: JournalDependencies<Durable>
  readonly segments: Segments

  /** Number of records appended since startup. `durable` counts those that are synced. */
  appended = 0
  durable = 0
  /** Increases with each startup, which keeps command sequence numbers unique. */
  epoch = 0
  /** Where the next record goes, counted from the beginning of the whole journal. */
  position = 0
  /** A write or a sync is in progress. */
  busy = false

  /** The journal is durable up to this position. */
  synced = 0

  /** Where the next record goes in the last segment's file. */
  private offset = 0
  /** Whether that file has writes that are not synced. */
  private dirty = false
  /** Startup found that the last segment's heads must be written again. */
  private isHeadUnsynced = false
  /** The bytes after the last position known to be synced, which startup writes again. */
  private possiblyUnsynced: readonly Patch[] = []
  /** The writes that make unreadable blocks readable again, in the files of unused and of live segments. */
  private unreadablePatches: { readonly unused: readonly Patch[]; readonly used: readonly Patch[] } = {
    unused: [],
    used: [],
  }
  /** Whether the last record is a mark. */
  private marked = false
  /** The journal waits for the next segment. */
  rolling = false
  /** Appends go to the last element, writes take the first. Each element becomes one flush record. */
  private readonly queue: Flush[] = []
  private readonly spareWriters: Writer[] = []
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
      ready: () => this.advance(),
      room: (state, cause) => dependencies.room(state, cause),
      failed: (error) => this.fail(error),
    })
  }

  /**
   * Gives a directory without a journal its first segment: written under a temporary name, synced, renamed, and the
   * directory synced.
   */
  format(bootstrap: Durable, done: (error: DiskError | undefined) => void): void {
    const head = encodeHead(this.buildHead(1, bootstrap, 0), this.options.checksum)
    this.segments.create(1, head, done)
  }

  /**
   * Reads the journal without changing anything on the disk. The caller restores the engine from the items, then calls
   * `begin`. `expected` is a position that is known to have been synced, or `Infinity` if the files are an older copy.
   * `names` lists the files in the directory. `run` may pause between the steps of the scan, and by default does not.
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

  private *recover(
    files: readonly SegmentFile[],
    expected: number,
  ): Steps<Scan<Durable> | JournalUnreadable | UnknownFormat> {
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
    this.synced = Math.max(found.synced, found.lost)
    this.epoch = found.epoch + 1
    // What was read may be only in the page cache, so the file counts as unsynced.
    this.dirty = true
    this.planRewrites(files, found, last)
    this.segments.restore(found.segments, files, found.fileBytes)

    // In a file that was truncated within a block, the copy of the head would share a block with records.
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

    const syncedOffset = last.length + found.synced - last.start
    this.possiblyUnsynced = readablePatches(file, { from: syncedOffset, to: found.offset })
    this.isHeadUnsynced = syncedOffset === last.length || !hasBothHeads(file.bytes, last, checksum)

    const unused: Patch[] = []
    const used: Patch[] = []
    for (const each of files) {
      const head = found.segments.find(({ id }) => id === each.id)
      const patches = head === undefined ? unused : used
      patches.push(...unreadablePatches(each, head, checksum))
    }
    this.unreadablePatches = { unused, used }
  }

  /** The damaged files stay as they are, so that the loss is found again until the next segment has recorded it. */
  private abandonLastSegment(files: readonly SegmentFile[]): void {
    // No record fits at this offset, so the next flush rolls.
    this.offset = Infinity
    this.isHeadUnsynced = false
    this.segments.skipTo(Math.max(...files.map(({ id }) => id)))
  }

  /**
   * Writes the first record of a new epoch, which the caller has also stored elsewhere. Its sync makes everything that
   * was read durable, since after a process crash some of that may be only in the page cache. Completion is reported by
   * `dependencies.durable(1)`.
   */
  begin(epoch: number): void {
    assert(epoch >= this.epoch, 'an epoch is not used twice')
    this.epoch = epoch

    if (this.isHeadUnsynced) this.writeHeadAgain()
    this.writeUnsyncedAgain()
    this.overwriteUnreadable(this.unreadablePatches.unused)
    this.segments.maintain()

    this.append(this.dependencies.checkpoint().record)
    this.flush()
  }

  /**
   * Rewrites both copies of the head if one is damaged, torn or reconstructed, or if no record proves that they were
   * synced. Intact heads are left alone, because a misdirected write could destroy the last records before anything
   * proves that they existed.
   */
  private writeHeadAgain(): void {
    const { inUse, file, fileBytes } = this.segments
    const head = inUse.at(-1)
    if (head === undefined) return

    const error = this.segments.writeHead(file, encodeHead(head, this.options.checksum), fileBytes)
    if (error !== undefined) this.fail(error)
  }

  /**
   * Rewrites the data that was read but is not known to be synced, so that the next sync covers it. It may be only in
   * the page cache and marked clean: after a failed sync, the next one reports no error for the same pages (Rebello et
   * al., ATC'20).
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
   * A disk remaps a bad sector when it is written. In a live segment, that must wait until a durable record covers
   * everything that may be lost. Otherwise the readable zeros would look like the end of the journal.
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
    this.disk.sync(this.segments.file, (error) => this.written(error, first))
  }

  /**
   * Writes a mark: a small record which states that everything before it is synced. The mark itself is not synced. It
   * is written when the journal is idle after a sync. Without a later record, damage to the last flush would look like
   * a torn tail.
   */
  mark(): void {
    if (this.busy || this.rolling || this.marked || this.queue.length > 0 || this.segments.halted) return

    const body = this.spareWriters.pop() ?? new Writer()
    this.codec.record(this.dependencies.mark?.() ?? this.dependencies.checkpoint().record, body)
    if (this.fits(body)) {
      this.write(body)
      this.marked = true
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
   * Whether the record can go into the last segment. It never can if that has an earlier format version: the journal
   * must roll first, so that a release which cannot read the new records finds a head that it refuses.
   */
  private fits(body: Writer): boolean {
    if (this.segments.inUse.at(-1)?.version !== formatVersion) return false
    return this.offset + recordLength(body.length, body.payloadLength) <= this.segments.endOffset
  }

  /** Writes one record without syncing it. Returns false if the write failed, after calling `failed`. */
  private write(body: Writer): boolean {
    const length = recordLength(body.length, body.payloadLength)
    if (length > this.buffer.length) this.buffer = new Uint8Array(Math.max(length, this.buffer.length * 2))

    const header = { position: this.position, synced: this.synced, epoch: this.epoch }
    encodeRecord(header, body, this.segments.seed, this.options.checksum, this.buffer)
    const error = this.disk.write(this.segments.file, this.offset, this.buffer.subarray(0, length))

    this.offset += length
    this.position += length
    this.dirty = true
    this.marked = false
    if (error !== undefined) this.fail(error)
    return error === undefined
  }

  /** Called when the sync of a flush has completed. */
  private written(error: DiskError | undefined, flush: Flush): void {
    this.busy = false
    if (error !== undefined) return this.fail(error)
    this.synced = this.position
    this.dirty = false
    this.durable += flush.records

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
    // More was appended than fits in one flush, so continue without waiting for the next tick.
    if (this.queue.length > 0) this.flush()
  }

  /**
   * Begins the next segment once the one before it is durable to its end. So a head proves that everything before it
   * was synced.
   */
  private roll(): void {
    this.rolling = true
    if (!this.dirty) return this.advance()

    this.busy = true
    this.disk.sync(this.segments.file, (error) => {
      this.busy = false
      if (error !== undefined) return this.fail(error)
      this.synced = this.position
      this.dirty = false
      this.advance()
    })
  }

  /** Completes a roll, as soon as the last segment is synced and the next file is ready. */
  private advance(): void {
    if (!this.rolling || this.busy || this.segments.halted || !this.segments.nextReady) return

    const { record, index } = this.dependencies.checkpoint()
    const head = this.buildHead(this.segments.nextId, record, index)
    const bytes = encodeHead(head, this.options.checksum)

    const { body } = present(this.queue[0], 'a flush waits for the next segment')
    const neededBytes = 2 * bytes.length + recordLength(body.length, body.payloadLength)
    if (!this.segments.isReadyFor(neededBytes)) return

    const error = this.segments.advance({ ...head, length: bytes.length }, bytes)
    if (error !== undefined) return this.fail(error)

    this.offset = bytes.length
    this.dirty = true
    this.rolling = false
    assert(this.fits(body), 'a flush fits into an empty segment')
    this.flush()
  }

  private buildHead(id: number, record: Durable, index: number): Omit<SegmentHead, 'length'> {
    const out = new Writer()
    this.codec.record(record, out)
    assert(out.payloadLength === 0, 'a checkpoint carries no commands')

    const last = this.segments.inUse.at(-1)
    // The first segment's checksums get a random 32-bit seed, and each later seed is derived from the one before.
    const seed = last === undefined ? Math.floor(this.options.random() * 0x1_0000_0000) : seedOf(id, last)
    const checkpoint = out.control.slice(0, out.length)
    return { version: formatVersion, id, start: this.position, index, seed, epoch: this.epoch, checkpoint }
  }

  private fail(error: DiskError): void {
    if (this.segments.halted) return
    this.segments.halted = true
    this.dependencies.failed(error)
  }
}

/** The records of one flush. */
interface Flush {
  readonly body: Writer
  records: number
  /** Whether its write has begun, after which it takes no more records. */
  writing: boolean
}
