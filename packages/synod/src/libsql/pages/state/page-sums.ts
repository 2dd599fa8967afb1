import { readAt } from '../file/io.ts'
import { hashOfPage, lockPage, pageBytes } from '../file/page.ts'
import { stepBytes, withoutPauses, type Steps } from './steps.ts'

const pagesPerRead = stepBytes / pageBytes

/** The hash of every page of a database, and their sum, which is the database's checksum. It takes 1 MiB for each GiB. */
export class PageSums {
  pageCount = 0
  /** An unsigned 32-bit integer. */
  sum = 0
  /** By page number less one. The entries beyond `pageCount` are 0. */
  private hashes = new Uint32Array(1024)

  /** Reads a whole database file. */
  static ofFile(file: number, pageCount: number): PageSums {
    return withoutPauses(PageSums.ofFileInSteps(file, pageCount))
  }

  static *ofFileInSteps(file: number, pageCount: number): Steps<PageSums> {
    const sums = new PageSums()
    const buffer = new Uint8Array(pagesPerRead * pageBytes)

    while (sums.pageCount < pageCount) {
      const pages = Math.min(pagesPerRead, pageCount - sums.pageCount)
      sums.append(readAt(file, buffer.subarray(0, pages * pageBytes), sums.pageCount * pageBytes))
      yield pages * pageBytes
    }
    return sums
  }

  /** The inverse of `toBytes`. */
  static fromBytes(bytes: Uint8Array): PageSums {
    const sums = new PageSums()
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length)
    for (let at = 0; at + 4 <= bytes.length; at += 4) sums.set(sums.pageCount + 1, view.getUint32(at, true))
    return sums
  }

  toBytes(): Uint8Array {
    const view = new DataView(new ArrayBuffer(4 * this.pageCount))
    for (let page = 1; page <= this.pageCount; page++) view.setUint32(4 * (page - 1), this.hashOf(page), true)
    return new Uint8Array(view.buffer)
  }

  hashOf(page: number): number {
    return this.hashes[page - 1] ?? 0
  }

  /** Adds whole pages at the end. */
  append(images: Uint8Array): void {
    for (let start = 0; start < images.length; start += pageBytes) {
      const page = this.pageCount + 1
      const image = page === lockPage ? new Uint8Array(pageBytes) : images.subarray(start, start + pageBytes)
      this.set(page, hashOfPage(page, image))
    }
  }

  /** A page beyond the end extends the database. */
  set(page: number, hash: number): void {
    if (page > this.hashes.length) {
      const hashes = new Uint32Array(Math.ceil(1.5 * page))
      hashes.set(this.hashes)
      this.hashes = hashes
    }

    this.sum = (this.sum - this.hashOf(page) + hash) >>> 0
    this.hashes[page - 1] = hash
    this.pageCount = Math.max(this.pageCount, page)
  }

  truncate(pageCount: number): void {
    for (let page = pageCount + 1; page <= this.pageCount; page++) this.set(page, 0)
    this.pageCount = pageCount
  }
}
