import type { DatabaseSync } from 'node:sqlite'
import type { SnapshotSource } from '../core/index.ts'
import { chunkBytes } from './medium.ts'
import { openDatabase, orFail } from './node-sqlite.ts'
import type { OpenFiles } from './open-files.ts'
import { PageSum } from './page-sum.ts'
import type { Pages } from './pages.ts'

/**
 * The snapshot of a database file. It streams the pages as of the last commit, while later commits go on. Unlike
 * SQLite's backup API, it needs no temporary copy. An open read transaction keeps SQLite from overwriting the pages of
 * that state.
 */
export class PageSource implements SnapshotSource {
  private readonly files: OpenFiles
  private readonly pages: Pages
  private readonly check: (sum: number) => void
  private readonly reader: DatabaseSync
  /** The number of pages in the snapshot. */
  private readonly count: number
  /** The number and the checksum of the pages that were returned so far. */
  private readonly sent: PageSum
  private readonly buffer = new Uint8Array(chunkBytes)

  /** `check` receives the checksum of all pages, before the source reports its end. */
  constructor(files: OpenFiles, pages: Pages, check: (sum: number) => void) {
    this.files = files
    this.pages = pages
    this.check = check
    this.sent = new PageSum(files.pageBytes)

    this.reader = openDatabase(files.path)
    this.reader.exec('BEGIN')
    this.count = Number(this.reader.prepare('PRAGMA page_count').get()?.['page_count'])
    // A checkpoint may have finished just before the transaction began.
    pages.advance()
  }

  get isOpen(): boolean {
    return this.reader.isOpen
  }

  /** Returns the next chunk, or undefined at the end. With `isBorrowed`, the next call overwrites the chunk. */
  next(isBorrowed = false): Uint8Array | undefined {
    const { files, sent, count } = this
    if (!this.isOpen || files.hasLostWal)
      throw new Error('the database was closed or replaced while it was being copied')

    if (sent.pages === count) {
      this.check(sent.sum)
      return undefined
    }

    const chunk = this.buffer.subarray(0, (count - sent.pages) * files.pageBytes)
    sent.append(orFail(() => this.pages.read(sent.pages, chunk)))
    return isBorrowed ? chunk : chunk.slice()
  }

  close(): void {
    if (this.isOpen) this.reader.close()
  }
}
