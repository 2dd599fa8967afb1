import { DiskError, type Checksum, type Disk } from '../core/index.ts'
import { encodeHead, type ByteRange, type SegmentFile, type SegmentHead } from './format.ts'
import { segmentFileName } from './segments.ts'

// Reads the journal's files (its _segments_) at startup, even from a disk with bad sectors.
//
// After reading, the journal writes some parts of those files again: data that may not have been synced, and blocks
// that were unreadable. This file also prepares those writes, which are called _patches_.

/** The unit in which unreadable bytes are located: a page, and on most disks a sector. */
const blockBytes = 4096

/** Bytes to write, with their file and offset. */
export interface Patch {
  readonly file: string
  readonly offset: number
  readonly bytes: Uint8Array
}

/**
 * Reads these segments in order, for the journal's recovery. A file that fails to read as a whole is read in parts,
 * with zeros in place of its unreadable blocks.
 */
export function readSegments(
  disk: Disk,
  ids: readonly number[],
  done: (outcome: readonly SegmentFile[] | DiskError) => void,
): void {
  const files: SegmentFile[] = []
  const readNext = (): void => {
    // The files are read one after the other, so the number of results so far says which ID is next.
    const id = ids[files.length]
    if (id === undefined) return done(files)

    readSegment(disk, id, (file) => {
      if (file instanceof DiskError) return done(file)
      files.push(file)
      readNext()
    })
  }
  readNext()
}

function readSegment(disk: Disk, id: number, done: (outcome: SegmentFile | DiskError) => void): void {
  const name = segmentFileName(id)
  disk.size(name, (size) => {
    if (size instanceof DiskError) return done(size)

    disk.read(name, 0, size, (bytes) => {
      if (!(bytes instanceof DiskError)) return done({ id, bytes, unreadable: [] })
      if (bytes.code !== 'unreadable') return done(bytes)

      // Some sector is bad. Read as much of the file as possible.
      const whole = new Uint8Array(size)
      const unreadable: ByteRange[] = []
      readAroundBadBlocks(disk, name, whole, { from: 0, to: size }, unreadable, (error) => {
        done(error ?? { id, bytes: whole, unreadable })
      })
    })
  })
}

/**
 * Reads what it can of a range that has failed to read as a whole. It tries each half, and splits a half that fails
 * again, down to single blocks. Readable bytes go into `into`, and bad blocks are added to `unreadable`.
 */
function readAroundBadBlocks(
  disk: Disk,
  name: string,
  into: Uint8Array,
  { from, to }: ByteRange,
  unreadable: ByteRange[],
  done: (error: DiskError | undefined) => void,
): void {
  if (to - from <= blockBytes) {
    // This is a single bad block. If it directly follows the previous bad range, extend that.
    const last = unreadable.at(-1)
    if (last?.to === from) unreadable.splice(-1, 1, { from: last.from, to })
    else unreadable.push({ from, to })
    return done(undefined)
  }

  // Reads one half, and continues with `then`. An error other than a bad sector skips `then`, and goes straight to
  // `done`.
  const readHalf = (part: ByteRange, then: () => void): void =>
    disk.read(name, part.from, part.to - part.from, (bytes) => {
      if (!(bytes instanceof DiskError)) {
        into.set(bytes, part.from)
        return then()
      }
      if (bytes.code !== 'unreadable') return done(bytes)
      readAroundBadBlocks(disk, name, into, part, unreadable, (error) => (error === undefined ? then() : done(error)))
    })

  // Split at a block boundary.
  const middle = from + Math.ceil((to - from) / 2 / blockBytes) * blockBytes
  readHalf({ from, to: middle }, () => readHalf({ from: middle, to }, () => done(undefined)))
}

/** Returns the writes that store this range of the file again, unchanged. They skip the parts that were unreadable. */
export function readablePatches({ id, bytes, unreadable }: SegmentFile, { from, to }: ByteRange): Patch[] {
  const patches: Patch[] = []
  const addPatch = (start: number, end: number): void => {
    if (end > start) patches.push({ file: segmentFileName(id), offset: start, bytes: bytes.slice(start, end) })
  }

  let at = from
  for (const gap of unreadable) {
    addPatch(at, Math.min(gap.from, to))
    at = Math.max(at, gap.to)
  }
  addPatch(at, to)
  return patches
}

/**
 * Returns the writes that overwrite a file's unreadable blocks, which makes the disk replace the bad sectors. They
 * cover whole blocks, so nothing has to be read first.
 *
 * The blocks are filled with zeros, except where they hold the segment's `head`, which is stored at both ends of the
 * file. Pass undefined as `head` if the file is not in use.
 */
export function unreadablePatches(file: SegmentFile, head: SegmentHead | undefined, checksum: Checksum): Patch[] {
  const { id, bytes, unreadable } = file
  const headBytes = head === undefined ? undefined : encodeHead(head, checksum)
  return unreadable.map(({ from, to }) => {
    // `bytes` has zeros in the unreadable ranges.
    const patch = bytes.slice(from, to)
    if (headBytes !== undefined) {
      // For each of the head's two places, copy the part that lies within this range.
      for (const offset of [0, bytes.length - headBytes.length]) {
        const first = Math.max(from, offset)
        const end = Math.min(to, offset + headBytes.length)
        if (first < end) patch.set(headBytes.subarray(first - offset, end - offset), first - from)
      }
    }
    return { file: segmentFileName(id), offset: from, bytes: patch }
  })
}
