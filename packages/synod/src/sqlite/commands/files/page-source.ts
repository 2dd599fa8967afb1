import type { DatabaseSync } from 'node:sqlite'
import type { SnapshotSource } from '../../../core/index.ts'
import { chunkBytes } from '../../medium.ts'
import { openDatabase, orFail } from '../../node-sqlite.ts'
import type { OpenFiles } from '../../files/open-files.ts'
import { PageSum } from '../../files/page-sum.ts'
import type { Pages } from './pages.ts'

/**
 * Streams a snapshot of a database file: all its pages as of the last commit, while later commits go on. Unlike
 * SQLite's backup API, it needs no temporary copy. It holds a read transaction until it is closed, which keeps SQLite
 * from overwriting the pages of that state.
 */
export class PageSource implements SnapshotSource {
  private readonly files: OpenFiles
  /** Reads the pages of that state, from the database file or from SQLite's write-ahead log. */
  private readonly pages: Pages
  private readonly verifySum: (sum: number) => void
  /** The connection that holds the read transaction. */
  private readonly reader: DatabaseSync
  /** The number of pages in the snapshot. */
  private readonly pageCount: number
  /** Counts the pages that were returned so far (`sent.pages`), and adds up their checksum (`sent.sum`). */
  private readonly sent: PageSum
  private readonly buffer = new Uint8Array(chunkBytes)

  /** `verifySum` gets the checksum of all pages before the source reports its end, and throws if that is wrong. */
  constructor(files: OpenFiles, pages: Pages, verifySum: (sum: number) => void) {
    this.files = files
    this.pages = pages
    this.verifySum = verifySum
    this.sent = new PageSum(files.pageBytes)

    this.reader = openDatabase(files.path)
    // `BEGIN` alone locks nothing. The read transaction starts with the first read, which is that of the page count.
    this.reader.exec('BEGIN')
    this.pageCount = Number(this.reader.prepare('PRAGMA page_count').get()?.['page_count'])

    // SQLite may have copied pages from its write-ahead log to the database file just before the transaction began.
    // Let `pages` look again where each page is now.
    pages.advance()
  }

  get isOpen(): boolean {
    return this.reader.isOpen
  }

  /**
   * Returns the next chunk of pages, or undefined at the end. With `isBorrowed`, the chunk is not copied, and the next
   * call overwrites it.
   */
  next(isBorrowed = false): Uint8Array | undefined {
    const { files, sent, pageCount } = this
    // `hasLostWal` says that another program has deleted the write-ahead log, after copying it into the database file.
    if (!this.isOpen || files.hasLostWal)
      throw new Error('the database was closed or replaced while it was being copied')

    if (sent.pages === pageCount) {
      this.verifySum(sent.sum)
      return undefined
    }

    // `subarray` stops at the end of the buffer, so the chunk has as many of the remaining pages as fit. `pages.read`
    // fills it, beginning with the first page that has not been sent.
    const chunk = this.buffer.subarray(0, (pageCount - sent.pages) * files.pageBytes)
    sent.append(orFail(() => this.pages.read(sent.pages, chunk)))
    return isBorrowed ? chunk : chunk.slice()
  }

  close(): void {
    if (this.isOpen) this.reader.close()
  }
}
