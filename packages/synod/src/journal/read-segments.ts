import { DiskError, type Checksum, type Disk } from '../core/index.ts'
import { encodeHead, type ByteRange, type SegmentFile, type SegmentHead } from './format.ts'
import { segmentFileName } from './segments.ts'

/**
 * The unit in which unreadable bytes are located: a page, and on most disks a sector. `headAlignment` has the same
 * value.
 */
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
    // One file is added for each ID, so their count is the position of the next ID.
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

      const whole = new Uint8Array(size)
      const unreadable: ByteRange[] = []
      readAround(disk, name, whole, { from: 0, to: size }, unreadable, (error) => {
        done(error ?? { id, bytes: whole, unreadable })
      })
    })
  })
}

/**
 * Bisects a range that failed to read, down to single blocks. It fills `into`, and adds the bad blocks to `unreadable`.
 */
function readAround(
  disk: Disk,
  name: string,
  into: Uint8Array,
  { from, to }: ByteRange,
  unreadable: ByteRange[],
  done: (error: DiskError | undefined) => void,
): void {
  if (to - from <= blockBytes) {
    // Merge adjacent bad blocks into one range.
    const last = unreadable.at(-1)
    if (last?.to === from) unreadable.splice(-1, 1, { from: last.from, to })
    else unreadable.push({ from, to })
    return done(undefined)
  }

  const readHalf = (part: ByteRange, then: () => void): void =>
    disk.read(name, part.from, part.to - part.from, (bytes) => {
      if (!(bytes instanceof DiskError)) {
        into.set(bytes, part.from)
        return then()
      }
      if (bytes.code !== 'unreadable') return done(bytes)
      readAround(disk, name, into, part, unreadable, (error) => (error === undefined ? then() : done(error)))
    })

  const middle = from + Math.ceil((to - from) / 2 / blockBytes) * blockBytes
  readHalf({ from, to: middle }, () => readHalf({ from: middle, to }, () => done(undefined)))
}

/** Returns the writes that store this range of the file again, unchanged. They skip the parts that were unreadable. */
export function readablePatches({ id, bytes, unreadable }: SegmentFile, { from, to }: ByteRange): Patch[] {
  const patches: Patch[] = []
  let at = from
  // The empty gap at the end makes the loop include the part after the last unreadable range.
  for (const gap of [...unreadable, { from: to, to }]) {
    const end = Math.min(gap.from, to)
    if (end > at) patches.push({ file: segmentFileName(id), offset: at, bytes: bytes.slice(at, end) })
    at = Math.max(at, gap.to)
  }
  return patches
}

/**
 * Returns the writes that repair a file's unreadable parts: the head where it belongs, and zeros elsewhere. They cover
 * whole blocks, so nothing has to be read first. `head` is undefined if the file is not a segment in use.
 */
export function unreadablePatches(file: SegmentFile, head: SegmentHead | undefined, checksum: Checksum): Patch[] {
  const { id, bytes, unreadable } = file
  const copy = head === undefined ? undefined : encodeHead(head, checksum)
  return unreadable.map(({ from, to }) => {
    const patch = bytes.slice(from, to)
    if (copy !== undefined) {
      // The head belongs at both ends of the file. Copy the part of it that overlaps this range.
      for (const offset of [0, bytes.length - copy.length]) {
        const first = Math.max(from, offset)
        const end = Math.min(to, offset + copy.length)
        if (first < end) patch.set(copy.subarray(first - offset, end - offset), first - from)
      }
    }
    return { file: segmentFileName(id), offset: from, bytes: patch }
  })
}
