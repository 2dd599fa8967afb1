import { readSync } from 'node:fs'
import { magic, metaBytes, metaChecksum, metaOffsets, pageHeadBytes, version } from './bbolt-format.ts'
import { SnapshotUnusable } from '../snapshot-unusable.ts'

// Reads the meta pages of a bbolt database. There are two, at the start of the file, and commits alternate between
// them. The newer one says where the database's current contents are.

/** The contents of a meta page. */
export interface Meta {
  readonly pageBytes: number
  /** The page at the top of the root bucket, whose rows are the other buckets. */
  readonly root: number
  /** The number of pages in the file. */
  readonly pages: number
  readonly transaction: bigint
}

/** The first meta page is at offset 0. The second is one page later, so each possible page size is a candidate. */
const metaPageOffsets = [0, 512, 1024, 2048, 4096, 8192, 16_384, 32_768, 65_536]
/** A snapshot file in a Synod member's data directory begins with this text. */
const internalSnapshotMagic = 'SYNODSNP'

/**
 * Returns the newer of the two meta pages, or the only valid one. We have to search for the second, because the page
 * size is itself stored in the meta pages, and the first may be damaged. Throws `SnapshotUnusable` if neither is valid.
 */
export function newestMeta(descriptor: number, path: string): Meta {
  const found: Meta[] = []
  for (const at of metaPageOffsets) {
    const meta = readMeta(readBytes(descriptor, at + pageHeadBytes, metaBytes))
    // A second meta page is real only if it lies where its own page size says that it should.
    if (meta !== undefined && (at === 0 || at === meta.pageBytes)) found.push(meta)
  }

  const [newest] = found.toSorted((a, b) => Number(b.transaction - a.transaction))
  if (newest !== undefined) return newest

  // This is not a bbolt database. A likely mistake is to name a snapshot file from a member's data directory.
  const start = readBytes(descriptor, 0, internalSnapshotMagic.length)
  const isInternalSnapshot = start.toString('latin1') === internalSnapshotMagic
  throw new SnapshotUnusable(
    isInternalSnapshot
      ? `${path} is a member's internal snapshot, or a backup of the library. Back up a server with synod snapshot save, and restore the library's backups with synod replicate import or restoreFromBackup()`
      : `${path} is not a snapshot, or its first pages are damaged: expected a file from synod snapshot save or etcdctl snapshot save`,
  )
}

/** Reads from the offset `at` of an open file. Returns fewer than `length` bytes if the file ends first. */
export function readBytes(descriptor: number, at: number, length: number): Buffer {
  const bytes = Buffer.alloc(length)
  let filled = 0
  while (filled < length) {
    const count = readSync(descriptor, bytes, filled, length - filled, at + filled)
    if (count === 0) break
    filled += count
  }
  return bytes.subarray(0, filled)
}

/** Returns undefined unless the bytes are a meta page with a valid checksum. */
function readMeta(bytes: Buffer): Meta | undefined {
  if (bytes.length < metaBytes) return undefined
  if (bytes.readUInt32LE(metaOffsets.magic) !== magic) return undefined
  if (bytes.readUInt32LE(metaOffsets.version) !== version) return undefined

  // The last field is the checksum of all that precede it.
  const checksum = metaChecksum(bytes.subarray(0, metaOffsets.checksum))
  if (bytes.readBigUInt64LE(metaOffsets.checksum) !== checksum) return undefined

  return {
    pageBytes: bytes.readUInt32LE(metaOffsets.pageBytes),
    root: Number(bytes.readBigUInt64LE(metaOffsets.root)),
    pages: Number(bytes.readBigUInt64LE(metaOffsets.pages)),
    transaction: bytes.readBigUInt64LE(metaOffsets.transaction),
  }
}
