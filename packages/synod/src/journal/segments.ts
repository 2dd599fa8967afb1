import { present, type Disk, type DiskError } from '../core/index.ts'
import { checkpointLost, type SegmentFile, type SegmentHead } from './format.ts'

// The journal is stored in files of fixed size, called _segments_. Each begins with a _head_, which summarizes the
// state at that point, and ends with a copy of the head. An _offset_ counts the bytes of one file, and a _position_
// counts the record bytes of the whole journal.
//
// This file uses these fields of a head:
//
// - `id`: the segment's number, which is also in its file name.
// - `start`: the position of the segment's first record.
// - `index`: the last log index when the segment began, or `checkpointLost` if the head was unreadable.
// - `length`: the size of the head itself.
// - `seed`: the value with which the checksums of the segment's records begin.

const segmentFilePattern = /^journal-\d{10}$/
/** A new file has this name until it is complete and synced. */
const temporaryName = 'journal-aside'

// Once the log is compacted, its old segments are no longer needed, and are _released_. Their files are kept and
// reused, because overwriting a file needs no new space or zero-filling, and avoids the disk stalls of allocation and
// deletion.

/** At least this many released files are kept. More are kept while the total number is within `Segments.filesMax`. */
const keptFilesMin = 2
/** The initial and lowest value of `Segments.filesMax`. */
const filesMaxAtFirst = 8
/** `filesMax` is not raised beyond this total size. A journal gets that long only through an unusual backlog. */
const keptBytesMax = 512 * 1024 * 1024

export function segmentFileName(id: number): string {
  return `journal-${String(id).padStart(10, '0')}`
}

export function isSegmentFileName(name: string): boolean {
  return segmentFilePattern.test(name)
}

/** The events that `Segments` reports to its journal. */
export interface SegmentsDependencies {
  /** The next segment's file is prepared. */
  ready(): void
  /**
   * Reports free space: `low` when there is too little to create the next file, and `ready` when there is enough again.
   */
  room(state: 'ready' | 'low', cause: DiskError | undefined): void
  failed(error: DiskError): void
}

/**
 * Manages a journal's files. At any time, a file has one of three roles:
 *
 * 1. It is _prepared_ for the next segment, so that the journal need not wait when the current one is full. `maintain`
 *    makes that file by renaming a released one, or else by allocating a new one.
 * 2. It is _in use_, from the call of `advance` that begins its segment.
 * 3. It is _released_, by `cut`. It then waits to be prepared again, or is removed if there are too many files.
 *
 * For example, with each file given by the ID in its name:
 *
 *                                  released   in use   prepared
 *     at first                                1 2 3    4
 *     `cut` releases two segments  1 2        3        4
 *     `advance` begins segment 4   1 2        3 4
 *     `maintain` renames 1 to 5    2          3 4      5
 *
 * Only one rename or removal is in progress at a time, and each is durable before the next begins. The oldest segment
 * therefore always disappears first, and a power loss never leaves a gap that looks like corruption.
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

  /** The size of the file that is prepared, or being prepared, for the next segment. */
  private preparedBytes = 0
  /** Normally 0. If the prepared file was too small for a head and one record, this is the size that they need. */
  private neededBytes = 0
  /** The lowest ID that the next segment may have. Set by `skipTo`. */
  private nextIdMin = 0
  /** The segment whose name the getter `file` has cached. */
  private cachedFileId = 0
  private cachedFileName = segmentFileName(0)
  /** The names of the released files, in the order in which they will be reused. */
  private released: string[] = []
  /** Number of files that the journal needs between two snapshots, so that it can keep reusing the same ones. */
  private filesMax = filesMaxAtFirst
  /** Whether a file is being prepared or removed. */
  private isMaintaining = false
  /** Whether a lack of space has been reported. */
  private isLowReported = false

  constructor(disk: Disk, segmentBytes: number, dependencies: SegmentsDependencies) {
    this.disk = disk
    this.segmentBytes = segmentBytes
    this.dependencies = dependencies
  }

  /** The number of the newest segment file. */
  get lastId(): number {
    return this.inUse.at(-1)?.id ?? 0
  }

  get nextId(): number {
    return Math.max(this.lastId + 1, this.nextIdMin)
  }

  /** The last segment's file name. It is cached, because every write needs it. */
  get file(): string {
    const { lastId } = this
    if (lastId !== this.cachedFileId) {
      this.cachedFileId = lastId
      this.cachedFileName = segmentFileName(lastId)
    }
    return this.cachedFileName
  }

  /** The value with which the checksums of the last segment's records begin. */
  get seed(): number {
    return present(this.inUse.at(-1), 'a segment is in use').seed
  }

  /** How many files there are, the next segment included. */
  private get fileCount(): number {
    return this.inUse.length + 1 + this.released.length
  }

  /** The offset of the last segment's first record, which follows the head. `length` is the size of that head. */
  get firstOffset(): number {
    return this.inUse.at(-1)?.length ?? 0
  }

  /** The position at which the oldest live segment starts. */
  get start(): number {
    return this.inUse[0]?.start ?? 0
  }

  /**
   * Returns the log index up to which to compact, so that the journal shrinks to at most `bytes`. `position` is the
   * journal's end. If no compaction is enough, it returns the index that releases the most.
   *
   * Compacting up to a segment's `index` releases all segments before it. So this looks for the oldest segment that
   * starts within `bytes` of the end. For example, with segments that start at 0, 100 and 200, an end at 250, and a
   * limit of 160 bytes, it returns the second segment's `index`, which leaves 150 bytes.
   *
   * It skips any segment whose head was unreadable, because the journal's first segment must have a head.
   */
  indexWithin(bytes: number, position: number): number {
    const candidates = this.inUse.filter((segment) => segment.index !== checkpointLost)
    for (const segment of candidates) if (position - segment.start <= bytes) return segment.index
    return candidates.at(-1)?.index ?? 0
  }

  /**
   * Like `indexWithin`, but with a lower limit instead of an upper one: returns the highest index up to which the log
   * can be compacted while at least `bytes` of the journal remain. Returns 0 if there is none.
   */
  indexBefore(bytes: number, position: number): number {
    return this.inUse.findLast(({ index, start }) => index !== checkpointLost && position - start >= bytes)?.index ?? 0
  }

  /** Creates the first segment of a new journal. */
  create(id: number, head: Uint8Array, done: (error: DiskError | undefined) => void): void {
    this.allocate(segmentFileName(id), head, done)
  }

  /**
   * Adopts the files found at startup. `heads` are those of the segments in use, and `fileBytes` is the last one's
   * size.
   */
  restore(heads: readonly SegmentHead[], files: readonly SegmentFile[], fileBytes: number): void {
    this.inUse = [...heads]
    this.fileBytes = fileBytes

    // Files before the first segment were released. Files after the last one were prepared, and at most partly written.
    // Both kinds can be reused. The prepared ones go first, because one of them already has the next segment's name.
    const firstId = heads[0]?.id ?? 0
    const preparedFiles = files.filter(({ id }) => id > this.lastId)
    const releasedFiles = files.filter(({ id }) => id < firstId)
    this.released = [...preparedFiles, ...releasedFiles].map(({ id }) => segmentFileName(id))
  }

  /**
   * Makes the next segment's ID at least `id`. The files between the last segment and `id` are damaged, and are not
   * reused until a later startup.
   */
  skipTo(id: number): void {
    this.nextIdMin = id
    // Keep the files before the last segment (`this.file`), and those from `id` on. The IDs in the names are padded
    // with zeros, so the names compare as the IDs do.
    this.released = this.released.filter((name) => name < this.file || name >= segmentFileName(id))
  }

  /** Whether the next file is prepared and large enough. If it is too small, this starts to prepare a larger one. */
  isReadyFor(bytes: number): boolean {
    if (!this.nextReady) return false
    if (bytes <= this.preparedBytes) return true

    this.neededBytes = bytes
    this.nextReady = false
    this.maintain()
    return false
  }

  /** Begins the segment that was prepared. `bytes` is its encoded head. Returns the error if writing that fails. */
  advance(head: SegmentHead, bytes: Uint8Array): DiskError | undefined {
    this.inUse.push(head)
    this.fileBytes = this.preparedBytes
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

  /** Where the last segment's records must end, to leave room for the copy of the head. */
  get endOffset(): number {
    return this.fileBytes - this.firstOffset
  }

  /** Releases the segments that a log compacted up to `index` does not need. */
  cut(index: number): void {
    const firstNeeded = this.inUse.findLastIndex((segment) => segment.index <= index)
    if (firstNeeded > 0) {
      // The next snapshot interval will probably need about as many segments as are in use now. Keep files for a third
      // more than that, and one for the prepared next segment.
      const wanted = Math.ceil((4 / 3) * this.inUse.length) + 1
      this.filesMax = Math.max(filesMaxAtFirst, Math.min(wanted, keptBytesMax / this.segmentBytes))

      const unneeded = this.inUse.splice(0, firstNeeded)
      this.released.push(...unneeded.map((segment) => segmentFileName(segment.id)))
    }
    this.maintain()
  }

  /**
   * Prepares the next segment's file, or else removes a surplus file. Call it again after a lack of space.
   *
   * It starts one task at a time. A successful task ends in `onPrepared` or `onRemoved`, which call this method again,
   * until nothing is left to do.
   */
  maintain(): void {
    if (this.isMaintaining || this.halted) return

    if (!this.nextReady) this.prepareNext()
    else if (this.released.length > keptFilesMin && this.fileCount > this.filesMax) this.removeOldest()
  }

  private prepareNext(): void {
    this.isMaintaining = true
    const name = segmentFileName(this.nextId)
    const done = (error: DiskError | undefined): void => this.onPrepared(error)

    // Only files of the usual size are reused, so a segment that must be larger always gets a new file.
    const oldest = this.released[0]
    if (oldest === undefined || this.neededBytes > this.segmentBytes) this.allocate(name, undefined, done)
    else this.reuse(oldest, name, done)
  }

  private removeOldest(): void {
    const oldest = present(this.released[0], 'there is an old segment')
    this.isMaintaining = true
    this.disk.remove(oldest, (error) => this.syncDirectoryAfter(error, () => this.onRemoved(oldest)))
  }

  private onRemoved(name: string): void {
    this.isMaintaining = false
    this.released = this.released.filter((other) => other !== name)
    this.maintain()
  }

  private onPrepared(error: DiskError | undefined): void {
    this.isMaintaining = false

    // A lack of a resource, such as space, is not fatal. It is reported once, and `maintain` can try again.
    if (error?.lacks !== undefined) {
      if (!this.isLowReported) this.dependencies.room('low', error)
      this.isLowReported = true
      return
    }
    if (error !== undefined) return this.dependencies.failed(error)

    this.nextReady = true
    if (this.isLowReported) this.dependencies.room('ready', undefined)
    this.isLowReported = false

    this.maintain()
    this.dependencies.ready()
  }

  /**
   * Turns the released file `old` into the next segment's file, `name`. The steps are: check its size, rename it unless
   * it has that name already, sync the directory, and only then take it off the list of released files.
   */
  private reuse(old: string, name: string, done: (error: DiskError | undefined) => void): void {
    this.disk.size(old, (size) => {
      // The outcome is either the size or a `DiskError`.
      if (typeof size !== 'number') return done(size)

      if (size !== this.segmentBytes) return this.discard(old, name, done)

      this.preparedBytes = size
      const onRenamed = (error: DiskError | undefined): void =>
        this.syncDirectoryAfter(error, () => {
          this.released = this.released.filter((other) => other !== old)
          done(undefined)
        })
      if (old === name) onRenamed(undefined)
      else this.disk.rename(old, name, onRenamed)
    })
  }

  /**
   * Gets rid of the released file `old`, which cannot become the file `name` because it does not have the usual size.
   */
  private discard(old: string, name: string, done: (error: DiskError | undefined) => void): void {
    if (old === name) {
      // Replace the file in one step. If it were removed first, a start after a crash would conclude from the missing
      // name that a segment is lost.
      this.released.shift()
      this.allocate(name, undefined, done)
    } else {
      // `done` is not called here, because `onRemoved` starts the preparation again.
      this.disk.remove(old, (error) => this.syncDirectoryAfter(error, () => this.onRemoved(old)))
    }
  }

  /**
   * Creates the file `name`, so that a crash never leaves it half made. The steps are: allocate it under a temporary
   * name, write `head` if there is one, sync the file, rename it, and sync the directory.
   *
   * `head` is given only for the first segment of a new journal. Later segments get theirs in `advance`.
   */
  private allocate(name: string, head: Uint8Array | undefined, done: (error: DiskError | undefined) => void): void {
    // Round up to a multiple of the usual size. A head needs twice its length, because the file ends with a copy.
    const needed = head === undefined ? this.neededBytes : 2 * head.length
    const size = Math.max(1, Math.ceil(needed / this.segmentBytes)) * this.segmentBytes
    this.preparedBytes = size

    this.disk.allocate(temporaryName, size, (allocationError) => {
      // The head is written only if the allocation has succeeded. If either fails, the temporary file is removed.
      const failure = allocationError ?? (head === undefined ? undefined : this.writeHead(temporaryName, head, size))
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

  /** Takes the outcome of a rename or removal, makes that change durable, and calls `then`. Any error is fatal. */
  private syncDirectoryAfter(error: DiskError | undefined, then: () => void): void {
    if (error !== undefined) {
      this.isMaintaining = false
      return this.dependencies.failed(error)
    }

    this.disk.syncDirectory((syncError) => {
      if (syncError === undefined) return then()
      this.isMaintaining = false
      this.dependencies.failed(syncError)
    })
  }
}
