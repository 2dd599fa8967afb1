import { crc32 } from 'node:zlib'

/**
 * The header fields that are left out: the change counter, the schema cookie, `user_version`, `application_id` and the
 * version of the last writer. Storing the sum or copying with SQLite's backup API changes them.
 */
const volatileOffsets = [24, 40, 60, 68, 92, 96]

/**
 * The checksum with which `CheckedFile` detects damage: the sum of the hashes of a database's pages. It receives the
 * pages in order, and covers the first `pages` of them. Because it is a sum, a commit can update it without reading
 * other pages.
 */
export class PageSum {
  sum = 0
  pages = 0
  private readonly pageBytes: number
  private readonly crcOfZeros: number

  constructor(pageBytes: number) {
    this.pageBytes = pageBytes
    this.crcOfZeros = crc32(new Uint8Array(pageBytes))
  }

  append(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length; at += this.pageBytes) {
      const hash = this.hash(this.pages, bytes.subarray(at, at + this.pageBytes))
      this.sum = (this.sum + hash) | 0
      this.pages++
    }
  }

  /** Accounts for a commit that has added `change` to the hash of a page. */
  adjust(page: number, change: number): void {
    if (page < this.pages) this.sum = (this.sum + change) | 0
  }

  /**
   * Hashes the page with this number. The factor makes the hash depend on that number, and is odd, so that no bits are
   * lost. The hash is 0 for a page of zeros, which therefore counts like one that is missing.
   */
  hash(page: number, bytes: Uint8Array): number {
    const crc = crc32(page === 0 ? withoutVolatileFields(bytes) : bytes)
    return Math.imul(crc ^ this.crcOfZeros, 2 * page + 1)
  }
}

function withoutVolatileFields(firstPage: Uint8Array): Uint8Array {
  const copy = new Uint8Array(firstPage)
  for (const offset of volatileOffsets) copy.fill(0, offset, offset + 4)
  return copy
}
