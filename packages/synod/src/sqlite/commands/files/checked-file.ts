/**
 * SQLite has no checksums on its pages, and would serve a byte that the disk has changed. This module keeps a checksum
 * of all pages in the database's header, so that a scan of the file can detect damage.
 *
 * The checksum is the sum of the pages' hashes. A commit adds the hashes of the pages that it has written, and
 * subtracts those of the pages that they replace, as read from the disk. So damage stays visible even if SQLite
 * rewrites the page.
 *
 * Which pages a commit writes is known only afterwards. Each commit is therefore followed by a second one, which stores
 * the new sum. Two fields of SQLite's header are used: `user_version` holds the sum, and `application_id` says whether
 * that second commit has happened. Suppose that the sum is 100, and a commit changes one page's hash from 30 to 45:
 *
 *                       user_version   application_id   after a crash here, the next start
 *     before            100            sumIsCurrent     uses the sum as it is
 *     first commit      100            sumIsPrevious    computes 100 - 30 + 45, and makes the second commit
 *     second commit     115            sumIsCurrent     uses the sum as it is
 *
 * SQLite first appends a commit's pages to its write-ahead log (WAL), as _frames_. A _checkpoint_ later copies them
 * into the database file.
 *
 * @module
 */
import { statSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import type { StorageFailure } from '../../../machine/index.ts'
import { lastWriterOf } from '../bookmark.ts'
import { headerUpdateSql, sumIsCurrent, sumIsPrevious } from '../../files/checksum-header.ts'
import { chunkBytes } from '../../medium.ts'
import { damaged, failureOf, openDatabase } from '../../node-sqlite.ts'
import { OpenFiles } from '../../files/open-files.ts'
import { PageSource } from './page-source.ts'
import { PageSum } from '../../files/page-sum.ts'
import { Pages } from './pages.ts'

/** Where the number of pages is in the header of a database file. */
const pageCountOffset = 28

/**
 * Whether the header has a sum that can be used. A release of Synod that keeps no checksums leaves an outdated one. If
 * it is unknown which release wrote last, the sum counts only if the header marks it as current.
 */
function hasStoredSum(lastRelease: ReturnType<typeof lastWriterOf>, applicationId: number): boolean {
  return lastRelease === 'keeps-checksum' || (lastRelease === 'unknown' && applicationId === sumIsCurrent)
}

/** Reads a whole database that is not open, and throws if it does not match the checksum in its header, if it has one. */
export function verifyFile(path: string): void {
  const file = new CheckedFile(path, '')
  try {
    if (file.hasChecksum) file.verifyAll()
  } finally {
    file.close()
  }
}

/** A database file with a checksum. Its owner must commit through `commit`, and calls `verify` to scan for damage. */
export class CheckedFile {
  /** The connection that writes. */
  readonly db: DatabaseSync
  readonly files: OpenFiles
  /** A second connection, whose read transactions keep checkpoints from overwriting the pages that are being hashed. */
  private readonly reader: DatabaseSync
  /**
   * Reads pages directly from the database file and the WAL. It shows the database as of one commit, and stays at that
   * commit until `advance` moves it. So after a new commit, it can still read the pages that were replaced.
   */
  private readonly pages: Pages
  private readonly buffer = new Uint8Array(chunkBytes)
  /** The checksum as of the last commit. If the file has none, it is undefined until the first scan is complete. */
  private sum: number | undefined
  /** The scan in progress. `scan.pages` is the number of pages that it has read, and `scan.sum` is their sum. */
  private scan: PageSum
  private failure: StorageFailure | undefined

  /** Opens or creates the database. `settings` is SQL with further pragmas for the writing connection. */
  constructor(path: string, settings: string) {
    // What has to be closed again if a later step fails.
    const opened: { close(): void }[] = []
    try {
      this.db = openDatabase(path)
      opened.push(this.db)
      // Auto-vacuum, which lets the file shrink, can be switched on only while the database is empty.
      if (statSync(path).size === 0) this.db.exec('PRAGMA auto_vacuum = INCREMENTAL')
      this.db.exec(`PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; ${settings}`)

      this.reader = openDatabase(path, { readOnly: true })
      opened.push(this.reader)
      const applicationId = this.pragma('application_id')
      const lastRelease = lastWriterOf(this.db)

      this.files = new OpenFiles(path, this.pragma('page_size'))
      opened.push(this.files)
      this.pages = new Pages(this.files)
      this.scan = new PageSum(this.files.pageBytes)

      if (hasStoredSum(lastRelease, applicationId)) this.loadStoredSum(applicationId)
    } catch (error) {
      for (const each of opened) each.close()
      throw error
    }
  }

  /** Reads the sum from the header. After a crash between the two commits, it makes up for the second one. */
  private loadStoredSum(applicationId: number): void {
    // The number of frames in the WAL, and how many of those a checkpoint has copied.
    const { frames, copied } = this.files.walState()
    const lacksSecondCommit = applicationId === sumIsPrevious

    // Updating the sum needs the pages that the first commit has replaced. They are gone if another program has run a
    // checkpoint since the crash. The sum then stays unknown, and the next scan computes it anew.
    const isFullyCheckpointed = copied === frames
    if (lacksSecondCommit && isFullyCheckpointed) return

    this.sum = this.pragma('user_version')
    if (!lacksSecondCommit) return

    // Let `pages` show the database as it was before the last commit, which is what `storeSum` expects.
    this.pages.advance(this.pages.framesBeforeLastCommit())
    this.storeSum(this.sum)
  }

  /** False for a new file, or one last written by a release without checksums, until `verify` has read all of it. */
  get hasChecksum(): boolean {
    return this.sum !== undefined
  }

  /** Commits the open transaction, and then the new checksum. */
  commit(): void {
    const sum = this.knownSum()
    this.whileReading(() => {
      this.db.exec(`${headerUpdateSql(sumIsPrevious, sum)}; COMMIT`)
      this.storeSum(sum)
    })
  }

  /** Returns the checksum, and first scans the whole file if it has none. */
  private knownSum(): number {
    while (this.sum === undefined) this.verify(Infinity)
    return this.sum
  }

  /**
   * Computes the sum after the last commit from the sum `before` it, and stores the result with the second commit.
   * `pages` must still show the database as it was before the last commit.
   */
  private storeSum(before: number): void {
    // The sum is a signed 32-bit integer, and `| 0` makes it wrap around.
    this.sum = (before + this.followLastCommit()) | 0
    this.db.exec(`BEGIN; ${headerUpdateSql(sumIsCurrent, this.sum)}; COMMIT`)
  }

  /**
   * Returns how much the last commit has changed the sum, and corrects the scan in progress for that commit.
   *
   * `pages` still shows the state before the commit. So `pages.read` gives a page's old content, and `pages.readFrame`
   * its new one. `scan.hash` only hashes a page, and does not change the scan.
   */
  private followLastCommit(): number {
    const { pages, scan } = this
    const buffer = this.buffer.subarray(0, this.files.pageBytes)

    // For each page that the commit has written, the WAL frame that holds its new content.
    const frames = pages.laterFrames()

    // The number of pages before the commit, according to the header in page 0, and the number now.
    const countBefore = new DataView(pages.read(0, buffer).buffer).getUint32(pageCountOffset)
    const count = Number(this.db.prepare('PRAGMA page_count').get()?.['page_count'])

    // The commit has changed the pages that it wrote to the WAL, and those that it cut from the end of the file.
    const changed = new Set(frames.keys())
    for (let removed = count; removed < countBefore; removed++) changed.add(removed)

    let totalChange = 0
    for (const page of changed) {
      const frame = frames.get(page)
      // A page beyond the end of the file counts as 0: before the commit if the file has grown, and after it if the
      // file has shrunk. Such a page may still have a frame, left by a command that was rolled back.
      const newHash = frame !== undefined && page < count ? scan.hash(page, pages.readFrame(frame, buffer)) : 0
      const oldHash = page < countBefore ? scan.hash(page, pages.read(page, buffer)) : 0
      const change = newHash - oldHash

      // If the scan in progress has passed this page already, its sum must follow the change too.
      scan.adjust(page, change)
      totalChange = (totalChange + change) | 0
    }

    // If the file has shrunk, the scan may be beyond its new end.
    scan.pages = Math.min(scan.pages, count)
    return totalChange
  }

  /**
   * Continues the scan by about this many bytes. Returns true if it has reached the end of the file, and throws if the
   * sum then shows damage.
   */
  verify(bytes: number): boolean {
    return this.whileReading((count) => {
      const { scan, files } = this
      for (let read = 0; read < bytes && scan.pages < count; read += chunkBytes) {
        const chunk = this.buffer.subarray(0, (count - scan.pages) * files.pageBytes)
        scan.append(this.pages.read(scan.pages, chunk))
      }
      if (scan.pages < count) return false

      // A file without a checksum adopts the result of its first scan.
      this.sum ??= scan.sum
      this.failIfDifferent(scan.sum, this.sum)
      this.scan = new PageSum(files.pageBytes)
      return true
    })
  }

  verifyAll(): void {
    this.scan = new PageSum(this.files.pageBytes)
    this.verify(Infinity)
  }

  /**
   * Returns a stream of the pages as of the last commit. If they are damaged, it throws in place of reporting its end.
   */
  snapshot(): PageSource {
    const expected = this.knownSum()
    return this.whileReading(
      () => new PageSource(this.files, this.pages.clone(), (sum) => this.failIfDifferent(sum, expected)),
    )
  }

  private failIfDifferent(found: number, expected: number): void {
    if (found === expected) return

    this.failure = damaged('its pages do not match their checksum')
    throw this.failure
  }

  /** Throws if damage was found, or a commit has failed. */
  throwIfFailed(): void {
    if (this.failure !== undefined) throw this.failure
  }

  /**
   * Calls `work` in a read transaction, with `pages` showing the last commit. After a failure, the transaction is left
   * open on purpose: it keeps checkpoints from copying a commit whose sum was never stored.
   */
  private whileReading<Result>(work: (pageCount: number) => Result): Result {
    this.throwIfFailed()

    try {
      this.reader.exec('BEGIN')
      const count = this.pragma('page_count')
      this.pages.advance()
      const result = work(count)
      this.reader.exec('COMMIT')
      return result
    } catch (error) {
      this.failure = failureOf(error)
      throw this.failure
    }
  }

  private pragma(name: string): number {
    return Number(this.reader.prepare(`PRAGMA ${name}`).get()?.[name])
  }

  /** Copies the whole WAL into the database. Closing would also do this, but would ignore an error. */
  checkpoint(): void {
    if (this.db.prepare('PRAGMA wal_checkpoint(TRUNCATE)').get()?.['busy'] !== 0)
      throw new Error('a read by another program blocks the checkpoint')
  }

  /**
   * SQLite runs a checkpoint when the last connection closes, unless that connection is read-only. So normally the
   * writer is closed last. After a failure, the reader is, which leaves the damaged files as they were found.
   */
  close(): void {
    const { db, reader } = this
    if (!db.isOpen) return

    const closingOrder = this.failure === undefined ? [reader, db] : [db, reader]
    for (const connection of closingOrder) connection.close()
    this.files.close()
  }
}
