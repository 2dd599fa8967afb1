// The contents of one file on a `VirtualDisk`, and what writes, bad blocks and power failures do to them.

import type { FaultName } from '../plan/faults.ts'

/** The unit that a disk writes atomically. A power failure may keep one sector of a write, and lose the next. */
export const sectorBytes = 512
/** The unit that becomes unreadable. It is a page of the page cache, which is read whole before a part is written. */
export const blockBytes = 4096

/** The bytes of one write, and their offset in the file. */
export interface Write {
  readonly offset: number
  readonly bytes: Uint8Array
}

/**
 * The state of a bad block. Reading a bad block fails in every state. The states differ in what a write can do.
 *
 * - `unnoticed`: no read has hit the block yet. A write still finds the block in the page cache, and so repairs it.
 * - `noticed`: a read has failed on the block, so the process knows that it is bad. Only a write of the whole block
 *   repairs it.
 * - `missed`: like `noticed`, but the process believes that it has repaired the block. Its write was misdirected, which
 *   means that the disk put it at another offset.
 */
type BadBlockState = 'unnoticed' | 'noticed' | 'missed'

/** A file, apart from its name. */
export interface Inode {
  /** The contents that reads return. They include the writes that are only in the page cache. */
  bytes: Uint8Array
  /** The contents that are sure to survive a power failure. */
  synced: Uint8Array
  /** The writes that are not durable yet, oldest first. */
  writes: Write[]
  /** The last few writes that landed where they should, whether durable or not, oldest first. */
  readonly recent: Write[]
  /** The bad blocks, by block number. */
  unreadable: Map<number, BadBlockState>
}

/** Returns a file with a copy of these contents, all of which are durable. */
export function durableInode(bytes: Uint8Array): Inode {
  return { bytes: bytes.slice(), synced: bytes.slice(), writes: [], recent: [], unreadable: new Map() }
}

/** Whether a range of bytes overlaps none of the file's last few writes. */
export function sparesRecentWrites({ recent }: Inode, offset: number, length: number): boolean {
  return recent.every((write) => offset + length <= write.offset || offset >= write.offset + write.bytes.length)
}

// Writing bytes

let sharedZeros = new Uint8Array(0)

/** Returns an array of zeros that must not be modified, because all newly allocated files share its memory. */
export function zeros(length: number): Uint8Array {
  if (length > sharedZeros.length) sharedZeros = new Uint8Array(length)
  return sharedZeros.subarray(0, length)
}

/** Writes `data` into `bytes`. Returns `bytes`, or a longer array if the data extends beyond its end. */
export function patch(bytes: Uint8Array, offset: number, data: Uint8Array): Uint8Array {
  const end = offset + data.length
  if (end <= bytes.length) {
    bytes.set(data, offset)
    return bytes
  }

  // The file grows. Its buffer is not shared and holds only zeros beyond the file's end, so any spare room in it can be
  // used. A full buffer is replaced by one of twice the size, which avoids a copy at every append.
  const fits = end <= bytes.buffer.byteLength
  const buffer = fits ? bytes.buffer : new ArrayBuffer(Math.max(end, 2 * bytes.length, 512))
  const longer = new Uint8Array(buffer, 0, end)
  if (!fits) longer.set(bytes)

  // The added part is zero already. Copying the zeros of a newly allocated file into it would only make the operating
  // system commit memory for all of its pages.
  const onlyAppendsZeros = data.buffer === sharedZeros.buffer && offset >= bytes.length
  if (!onlyAppendsZeros) longer.set(data, offset)
  return longer
}

// Bad blocks

/** Whether a range of bytes includes any part of the block with this number. */
export function overlapsBlock(block: number, offset: number, length: number): boolean {
  return block * blockBytes < offset + length && offset < (block + 1) * blockBytes
}

/** Whether a range of bytes includes the whole block. The last block of a file may be short. */
function coversBlock(block: number, offset: number, length: number, fileBytes: number): boolean {
  return offset <= block * blockBytes && offset + length >= Math.min((block + 1) * blockBytes, fileBytes)
}

/**
 * How a write has fared with the bad blocks of its file:
 *
 * - `ordinary`: the write succeeds, and has touched no block that the process knew to be bad.
 * - `repaired`: the write succeeds, and has repaired such a block.
 * - `noticed` or `missed`: the write fails, because it covers only a part of a bad block. This is that block's state.
 */
type RepairResult = 'ordinary' | 'repaired' | 'noticed' | 'missed'

/**
 * Applies a write to the bad blocks that it touches. Writing a whole block makes it readable again. To write only a
 * part of a block, the system must first read the rest, which works only while the block is still in the page cache.
 */
export function repairBlocks({ unreadable, bytes, synced }: Inode, offset: number, length: number): RepairResult {
  if (unreadable.size === 0) return 'ordinary'

  let result: RepairResult = 'ordinary'
  for (const [block, state] of unreadable) {
    if (!overlapsBlock(block, offset, length)) continue

    if (state === 'unnoticed') {
      unreadable.delete(block)
    } else if (coversBlock(block, offset, length, bytes.length)) {
      unreadable.delete(block)
      // The bad block's old contents must not come back if the power fails before this write is synced.
      synced.fill(0, block * blockBytes, Math.min((block + 1) * blockBytes, bytes.length))
      result = 'repaired'
    } else {
      return state
    }
  }
  return result
}

/** Marks the bad blocks that a write would have repaired, had it landed at this offset as the process intended. */
export function markMissed({ unreadable, bytes }: Inode, offset: number, length: number): void {
  for (const [block, state] of unreadable)
    if (state === 'noticed' && coversBlock(block, offset, length, bytes.length)) unreadable.set(block, 'missed')
}

// Power failures

/**
 * Applies a power failure to a file. Each sector reaches the disk on its own, so each is treated separately:
 * `countSurvivors` chooses how many of the file's unsynced writes, from the oldest on, have reached that sector.
 * `reportLoss` is called for each sector that loses data.
 */
export function tear(
  inode: Inode,
  countSurvivors: (writes: number) => number,
  reportLoss: (fault: FaultName) => void,
): void {
  for (const sector of sectorsOf(inode.writes)) {
    const survivorCount = countSurvivors(inode.writes.length)
    const survivors = inode.writes.slice(0, survivorCount)

    const losesWrite = inode.writes.slice(survivorCount).some((write) => touchesSector(write, sector))
    if (losesWrite) {
      // The sector is torn if it keeps an earlier write and loses a later one. Otherwise it simply stays as it was.
      const keepsWrite = survivors.some((write) => touchesSector(write, sector))
      reportLoss(keepsWrite ? 'tornWrite' : 'lostWrite')
    }

    // Of each surviving write, the part that lies in this sector becomes durable.
    for (const { offset, bytes } of survivors) {
      const from = Math.max(offset, sector * sectorBytes)
      const to = Math.min(offset + bytes.length, (sector + 1) * sectorBytes)
      if (from < to) inode.synced = patch(inode.synced, from, bytes.subarray(from - offset, to - offset))
    }
  }

  // The page cache is gone, so reads now return the durable contents. If the length is the same, reuse the buffer.
  inode.writes = []
  if (inode.bytes.length === inode.synced.length) inode.bytes.set(inode.synced)
  else inode.bytes = inode.synced.slice()
}

/** Returns the numbers of the sectors that these writes touch, in ascending order. */
function sectorsOf(writes: readonly Write[]): number[] {
  const sectors = new Set<number>()
  for (const { offset, bytes } of writes) {
    for (let sector = Math.floor(offset / sectorBytes); sector * sectorBytes < offset + bytes.length; sector++)
      sectors.add(sector)
  }
  return [...sectors].toSorted((a, b) => a - b)
}

function touchesSector({ offset, bytes }: Write, sector: number): boolean {
  return offset < (sector + 1) * sectorBytes && offset + bytes.length > sector * sectorBytes
}
