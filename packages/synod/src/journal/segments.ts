import { present, type Disk, type DiskError } from '../core/index.ts'
import { checkpointLost, type SegmentFile, type SegmentHead } from './format.ts'

const pattern = /^journal-\d{10}$/
const temporaryName = 'journal-aside'
/**
 * The files of released segments are reused, because overwriting a file needs no new space or zero-filling, and avoids
 * the disk stalls of allocation and deletion. At least this many released files are kept, and more while there are at
 * most `filesMax` files in total.
 */
const keptFilesMin = 2
/** The initial and lowest value of `Segments.filesMax`. */
const filesMaxAtFirst = 8
/** A journal longer than this had a backlog, and the excess space is freed immediately. */
const keptBytesMax = 512 * 1024 * 1024

export function segmentFileName(id: number): string {
  return `journal-${String(id).padStart(10, '0')}`
}

export function isSegmentFileName(name: string): boolean {
  return pattern.test(name)
}

/** The events that `Segments` reports to its journal. */
export interface SegmentsDependencies {
  /** The next segment's file is prepared. */
  ready(): void
  /** `low` means that there is no space for the next file. `ready` ends that. */
  room(state: 'ready' | 'low', cause: DiskError | undefined): void
  failed(error: DiskError): void
}

/**
 * Manages a journal's files: the live segments, the preallocated next one, and the released ones. Only one rename or
 * removal is in progress at a time, and each is durable before the next begins. The oldest segment therefore always
 * disappears first, and a power loss never leaves a gap that looks like corruption.
 *
 * A file goes through this cycle, which `Journal` drives:
 *
 *     allocated --> next --`advance`--> in use --`cut`--> reusable --> renamed to be the next one, or removed
 */
export class Segments {
  readonly disk: Disk
  readonly segmentBytes: number
  readonly dependencies: SegmentsDependencies

  /** The heads of the live segments, oldest first. */
  inUse: SegmentHead[] = []
  /** Size of the last segment's file. */
  fileBytes = 0
  /** Whether the next segment's file is prepared. */
  nextReady = false
  /** A failure was reported, and nothing more is written. */
  halted = false

  /** Size of the next segment's file. */
  private nextBytes = 0
  /** The size that the next segment needs. It exceeds the usual size only if the checkpoint is very large. */
  private neededBytes = 0
  /** The lowest ID that the next segment may have. Set by `skipTo`. */
  private nextIdMin = 0
  /** The cache of `file`. */
  private fileId = 0
  private fileName = segmentFileName(0)
  /** Released segments, oldest first, still under their names. */
  private reusable: string[] = []
  /** Number of files that the journal needs between two snapshots, so that it can keep reusing the same ones. */
  private filesMax = filesMaxAtFirst
  /** Whether a file is being prepared or removed. */
  private maintaining = false
  /** Whether a lack of space has been reported. */
  private low = false

  constructor(disk: Disk, segmentBytes: number, dependencies: SegmentsDependencies) {
    this.disk = disk
    this.segmentBytes = segmentBytes
    this.dependencies = dependencies
  }

  get lastId(): number {
    return this.inUse.at(-1)?.id ?? 0
  }

  get nextId(): number {
    return Math.max(this.lastId + 1, this.nextIdMin)
  }

  /** The last segment's file name. It is cached, because every write needs it. */
  get file(): string {
    const { lastId } = this
    if (lastId !== this.fileId) {
      this.fileId = lastId
      this.fileName = segmentFileName(lastId)
    }
    return this.fileName
  }

  /** The value with which the checksums of the last segment's records begin. */
  get seed(): number {
    return present(this.inUse.at(-1), 'a segment is in use').seed
  }

  /** How many files there are, the next segment included. */
  private get files(): number {
    return this.inUse.length + 1 + this.reusable.length
  }

  /** The offset of the last segment's first record. */
  get firstOffset(): number {
    return this.inUse.at(-1)?.length ?? 0
  }

  /** The position at which the oldest live segment starts. */
  get start(): number {
    return this.inUse[0]?.start ?? 0
  }

  /**
   * The smallest index to which a log may be compacted so that the journal, which ends at `position`, then fits in
   * `bytes`. A segment's `index` is the last log index when it began, or `checkpointLost` if its head was unreadable.
   */
  indexWithin(bytes: number, position: number): number {
    const known = this.inUse.filter((segment) => segment.index !== checkpointLost)
    for (const segment of known) if (position - segment.start <= bytes) return segment.index
    return known.at(-1)?.index ?? 0
  }

  /** The greatest index to which the log may be compacted so that the journal keeps `bytes`, or 0 if it has fewer. */
  indexBefore(bytes: number, position: number): number {
    return this.inUse.findLast(({ index, start }) => index !== checkpointLost && position - start >= bytes)?.index ?? 0
  }

  /** Creates the first segment of a new journal. */
  create(id: number, head: Uint8Array, done: (error: DiskError | undefined) => void): void {
    this.allocate(segmentFileName(id), head, done)
  }

  /**
   * Adopts the files found at startup. Files after the last segment were preallocated, or started and torn. Files
   * before the first one were released. All of them are reused, beginning with the one that already has the next
   * segment's name.
   */
  restore(heads: readonly SegmentHead[], files: readonly SegmentFile[], fileBytes: number): void {
    this.inUse = [...heads]
    this.fileBytes = fileBytes

    const firstId = heads[0]?.id ?? 0
    const beyond = files.filter(({ id }) => id > this.lastId)
    const before = files.filter(({ id }) => id < firstId)
    this.reusable = [...beyond, ...before].map(({ id }) => segmentFileName(id))
  }

  /** Makes the next segment's ID at least `id`. The files in between are left alone until a later startup. */
  skipTo(id: number): void {
    this.nextIdMin = id
    this.reusable = this.reusable.filter((name) => name < this.file || name >= segmentFileName(id))
  }

  /** Whether the prepared file is large enough. If not, a larger one is made, and `ready` is called again. */
  isReadyFor(bytes: number): boolean {
    if (!this.nextReady || bytes <= this.nextBytes) return this.nextReady

    this.neededBytes = bytes
    this.nextReady = false
    this.maintain()
    return false
  }

  /** Begins the segment that was prepared. `bytes` is its encoded head. Returns the error if writing that fails. */
  advance(head: SegmentHead, bytes: Uint8Array): DiskError | undefined {
    this.inUse.push(head)
    this.fileBytes = this.nextBytes
    this.neededBytes = 0
    this.nextReady = false

    const error = this.writeHead(segmentFileName(head.id), bytes, this.fileBytes)
    this.maintain()
    return error
  }

  /**
   * Writes the head at the beginning of the file and again at its end, so that one damaged sector never hides a whole
   * segment.
   */
  writeHead(file: string, bytes: Uint8Array, fileBytes: number): DiskError | undefined {
    return this.disk.write(file, 0, bytes) ?? this.disk.write(file, fileBytes - bytes.length, bytes)
  }

  /** Where the last segment's records must end. */
  get endOffset(): number {
    return this.fileBytes - this.firstOffset
  }

  /** Releases the segments that a log compacted up to `index` does not need. */
  cut(index: number): void {
    const first = this.inUse.findLastIndex((segment) => segment.index <= index)
    if (first > 0) {
      // Keep enough files for a third more segments than this snapshot needed, and for the preallocated next one.
      const wanted = Math.ceil((4 / 3) * this.inUse.length) + 1
      this.filesMax = Math.max(filesMaxAtFirst, Math.min(wanted, keptBytesMax / this.segmentBytes))

      const released = this.inUse.splice(0, first)
      this.reusable.push(...released.map((segment) => segmentFileName(segment.id)))
    }
    this.maintain()
  }

  /** Preallocates the next segment and removes surplus files. Call it again after a failure for lack of space. */
  maintain(): void {
    if (this.maintaining || this.halted) return

    if (!this.nextReady) {
      this.maintaining = true
      const name = segmentFileName(this.nextId)
      const done = (error: DiskError | undefined): void => this.onPrepared(error)
      const oldest = this.reusable[0]
      if (oldest === undefined || this.neededBytes > this.segmentBytes) this.allocate(name, undefined, done)
      else this.reuse(oldest, name, done)
    } else if (this.reusable.length > keptFilesMin && this.files > this.filesMax) {
      const oldest = present(this.reusable[0], 'there is an old segment')
      this.maintaining = true
      this.disk.remove(oldest, (error) => this.syncName(error, () => this.onRemoved(oldest)))
    }
  }

  private onRemoved(name: string): void {
    this.maintaining = false
    this.reusable = this.reusable.filter((other) => other !== name)
    this.maintain()
  }

  private onPrepared(error: DiskError | undefined): void {
    this.maintaining = false

    // A lack of a resource, such as space, is not fatal. It is reported once, and `maintain` can try again.
    if (error?.lacks !== undefined) {
      if (!this.low) this.dependencies.room('low', error)
      this.low = true
      return
    }
    if (error !== undefined) return this.dependencies.failed(error)

    this.nextReady = true
    if (this.low) this.dependencies.room('ready', undefined)
    this.low = false

    this.maintain()
    this.dependencies.ready()
  }

  /** Renames an old file for the next segment. A file of another size is removed, and another one is tried. */
  private reuse(old: string, name: string, done: (error: DiskError | undefined) => void): void {
    this.disk.size(old, (size) => {
      const isError = typeof size === 'object'
      if (isError) return done(size)

      if (size !== this.segmentBytes && old === name) {
        // Replace the file in one step, because recovery concludes from the names whether a segment is missing.
        this.reusable.shift()
        return this.allocate(name, undefined, done)
      }
      if (size !== this.segmentBytes) {
        this.disk.remove(old, (error) => this.syncName(error, () => this.onRemoved(old)))
        return
      }

      this.nextBytes = size
      const renamed = (error: DiskError | undefined): void =>
        this.syncName(error, () => {
          this.reusable = this.reusable.filter((other) => other !== old)
          done(undefined)
        })
      if (old === name) renamed(undefined)
      else this.disk.rename(old, name, renamed)
    })
  }

  /**
   * Creates a file under a temporary name, and renames it once it is durable. It has room for both copies of `head`.
   */
  private allocate(name: string, head: Uint8Array | undefined, done: (error: DiskError | undefined) => void): void {
    const needed = head === undefined ? this.neededBytes : 2 * head.length
    const size = Math.max(1, Math.ceil(needed / this.segmentBytes)) * this.segmentBytes
    this.nextBytes = size

    this.disk.allocate(temporaryName, size, (error) => {
      const failure = error ?? (head === undefined ? undefined : this.writeHead(temporaryName, head, size))
      if (failure !== undefined) return this.disk.remove(temporaryName, () => done(failure))

      this.disk.sync(temporaryName, (syncError) => {
        if (syncError !== undefined) return done(syncError)
        this.disk.rename(temporaryName, name, (renameError) => {
          if (renameError !== undefined) return done(renameError)
          this.disk.syncDirectory(done)
        })
      })
    })
  }

  /** Called with the outcome of a rename or removal. Makes it durable before anything else happens. */
  private syncName(error: DiskError | undefined, then: () => void): void {
    if (error !== undefined) {
      this.maintaining = false
      return this.dependencies.failed(error)
    }

    this.disk.syncDirectory((syncError) => {
      if (syncError === undefined) return then()
      this.maintaining = false
      this.dependencies.failed(syncError)
    })
  }
}
