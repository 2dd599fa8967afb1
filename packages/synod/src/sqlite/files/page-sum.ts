import { crc32 } from 'node:zlib'

/**
 * The offsets of the 4-byte fields in a database's header that the checksum leaves out. They change when the checksum
 * is stored, or when SQLite's backup API copies the file, although the data stays the same.
 */
const volatileOffsets = Object.values({
  changeCounter: 24,
  schemaCookie: 40,
  userVersion: 60,
  applicationId: 68,
  versionValidFor: 92,
  sqliteVersion: 96,
})

/**
 * A checksum that detects damage to a database file: the sum of the hashes of its pages, as a signed 32-bit integer.
 * Because it is a sum, a commit can update it without reading the pages that it has not changed.
 */
export class PageSum {
  sum = 0
  /** How many pages, from the start of the file, the sum covers so far. */
  pages = 0
  private readonly pageBytes: number
  private readonly crcOfZeros: number

  constructor(pageBytes: number) {
    this.pageBytes = pageBytes
    this.crcOfZeros = crc32(new Uint8Array(pageBytes))
  }

  /** Adds the next pages of the file. */
  append(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += this.pageBytes) {
      const hash = this.hash(this.pages, bytes.subarray(at, at + this.pageBytes))
      this.sum = (this.sum + hash) | 0
      this.pages++
    }
  }

  /** Called when a commit has changed a page's hash by `change`. A page that is not covered yet will be read later. */
  adjust(page: number, change: number): void {
    if (page < this.pages) this.sum = (this.sum + change) | 0
  }

  /** Returns the hash of a page's contents at its position in the file. Pages are numbered from 0. */
  hash(page: number, bytes: Uint8Array): number {
    const crc = crc32(page === 0 ? withoutVolatileFields(bytes) : bytes)

    // This is 0 for a page of zeros, so such a page counts the same as one that was never written.
    const contentHash = crc ^ this.crcOfZeros
    // The factor makes the hash depend on the page's position. It is odd, so the multiplication loses no bits.
    return Math.imul(contentHash, 2 * page + 1)
  }
}

function withoutVolatileFields(firstPage: Uint8Array): Uint8Array {
  const copy = new Uint8Array(firstPage)
  for (const offset of volatileOffsets) copy.fill(0, offset, offset + 4)
  return copy
}
