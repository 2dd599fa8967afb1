import { statSync } from 'node:fs'
import type { DatabaseSync } from 'node:sqlite'
import type { StorageFailure } from '../machine/index.ts'
import { lastWriterOf } from './bookmark.ts'
import { chunkBytes } from './medium.ts'
import { damaged, failureOf, openDatabase } from './node-sqlite.ts'
import { OpenFiles } from './open-files.ts'
import { PageSource } from './page-source.ts'
import { PageSum } from './page-sum.ts'
import { Pages } from './pages.ts'

// Two fields of SQLite's header are used: `user_version` holds the checksum, and `application_id` says how recent it is.

/** The `application_id` ("Synd") if `user_version` has the sum of the last commit. */
const sumIsCurrent = 0x53796e64
/** The `application_id` ("sYND") if `user_version` still has the sum of the commit before. */
const sumIsPrevious = 0x73594e44

// Offsets in the header of a database file.
const pageCountOffset = 28
const userVersionOffset = 60
const applicationIdOffset = 68

/**
 * A database file with a checksum of all its pages in its header. SQLite has none, and would serve a changed byte.
 * `FileMedium` commits through this class, and calls `verify` in the background to scan the file for damage.
 *
 * A commit adds the hashes of the pages that it has written, and subtracts those of the pages that they replace, as
 * read from the disk. Damage thus remains visible after SQLite has rewritten the page. The pages are known only after
 * the commit, so a second commit stores the sum.
 *
 * SQLite first appends a commit's pages to its write-ahead log (WAL), as _frames_. A _checkpoint_ copies them to the file.
 */
export class CheckedFile {
  readonly db: DatabaseSync
  readonly files: OpenFiles
  /** Its read transactions keep checkpoints from overwriting the pages that are being read. */
  private readonly reader: DatabaseSync
  private readonly pages: Pages
  private readonly buffer = new Uint8Array(chunkBytes)
  /** Undefined until the first scan, if the file has no checksum. */
  private sum: number | undefined
  /** The scan in progress: the sum of the pages that it has read so far. */
  private scan: PageSum
  private failure: StorageFailure | undefined

  /** Opens or creates the database. `settings` is SQL with further pragmas for the writing connection. */
  constructor(path: string, settings: string) {
    const opened: { close(): void }[] = []
    try {
      this.db = openDatabase(path)
      opened.push(this.db)
      if (statSync(path).size === 0) this.db.exec('PRAGMA auto_vacuum = INCREMENTAL')
      this.db.exec(`PRAGMA journal_mode = WAL; PRAGMA wal_autocheckpoint = 0; ${settings}`)

      this.reader = openDatabase(path, { readOnly: true })
      opened.push(this.reader)
      const applicationId = this.pragma('application_id')
      const writer = lastWriterOf(this.db)

      this.files = new OpenFiles(path, this.pragma('page_size'))
      opened.push(this.files)
      this.pages = new Pages(this.files)
      this.scan = new PageSum(this.files.pageBytes)

      // A release without checksums leaves an outdated sum in the header. If the writer is unknown, the header decides.
      const hasStoredSum = writer === 'keeps-checksum' || (writer === 'unknown' && applicationId === sumIsCurrent)
      if (hasStoredSum) this.resume(applicationId)
    } catch (error) {
      for (const each of opened) each.close()
      throw error
    }
  }

  /** Reads the stored sum, and completes it after a crash between the two commits. */
  private resume(applicationId: number): void {
    const { frames, copied } = this.files.walState()
    // After that crash, another program may have run a checkpoint. The replaced pages are then gone, so the sum cannot
    // be completed. It stays unknown, and the next scan computes it anew.
    if (applicationId === sumIsPrevious && copied === frames) return

    this.sum = this.pragma('user_version')
    if (applicationId !== sumIsPrevious) return

    this.pages.advance(this.pages.framesBeforeLastCommit())
    this.storeSum(this.sum)
  }

  /** False for a new file, or one last written by a release without checksums, until `verify` has read all of it. */
  get hasChecksum(): boolean {
    return this.sum !== undefined
  }

  /** Commits the open transaction. */
  commit(): void {
    const sum = this.knownSum()
    this.whileReading(() => {
      this.db.exec(`${headerWith(sumIsPrevious, sum)}; COMMIT`)
      this.storeSum(sum)
    })
  }

  /** Returns the checksum, and first scans the whole file if it has none. */
  private knownSum(): number {
    while (this.sum === undefined) this.verify(Infinity)
    return this.sum
  }

  /** Updates the sum with the pages of the last commit, and stores it in a second commit. */
  private storeSum(before: number): void {
    const { pages, scan } = this
    const buffer = this.buffer.subarray(0, this.files.pageBytes)
    const frames = pages.laterFrames()
    const countBefore = new DataView(pages.read(0, buffer).buffer).getUint32(pageCountOffset)
    const count = Number(this.db.prepare('PRAGMA page_count').get()?.['page_count'])

    // The commit has changed the pages that it wrote to the WAL, and those that it cut from the end of the file.
    const changed = new Set(frames.keys())
    for (let removed = count; removed < countBefore; removed++) changed.add(removed)

    let sum = before
    for (const page of changed) {
      const frame = frames.get(page)
      // A command that was rolled back may leave frames for pages beyond the end of the database.
      const added = frame !== undefined && page < count ? scan.hash(page, pages.readFrame(frame, buffer)) : 0
      const replaced = page < countBefore ? scan.hash(page, pages.read(page, buffer)) : 0
      const change = added - replaced
      scan.adjust(page, change)
      sum = (sum + change) | 0
    }

    scan.pages = Math.min(scan.pages, count)
    this.sum = sum
    this.db.exec(`BEGIN; ${headerWith(sumIsCurrent, sum)}; COMMIT`)
  }

  /** Scans about this many more bytes. Returns true if that completes a scan of the file, and throws if it is damaged. */
  verify(bytes: number): boolean {
    return this.whileReading((count) => {
      const { scan, files } = this
      for (let read = 0; read < bytes && scan.pages < count; read += chunkBytes) {
        const chunk = this.buffer.subarray(0, (count - scan.pages) * files.pageBytes)
        scan.append(this.pages.read(scan.pages, chunk))
      }
      if (scan.pages < count) return false

      this.sum ??= scan.sum
      this.compare(scan.sum, this.sum)
      this.scan = new PageSum(files.pageBytes)
      return true
    })
  }

  verifyAll(): void {
    this.scan = new PageSum(this.files.pageBytes)
    this.verify(Infinity)
  }

  /** Returns the pages as of the last commit. The source throws instead of ending if they are damaged. */
  snapshot(): PageSource {
    const expected = this.knownSum()
    return this.whileReading(() => new PageSource(this.files, this.pages.clone(), (sum) => this.compare(sum, expected)))
  }

  private compare(found: number, expected: number): void {
    if (found === expected) return

    this.failure = damaged('its pages do not match their checksum')
    throw this.failure
  }

  /** Throws if damage was found, or a commit has failed. */
  check(): void {
    if (this.failure !== undefined) throw this.failure
  }

  /**
   * Calls `work` in a read transaction, with `pages` at the last commit. After a failure the transaction stays open, so
   * that no checkpoint copies a commit that lacks its sum.
   */
  private whileReading<Result>(work: (pageCount: number) => Result): Result {
    this.check()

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
   * The connection that is closed last runs a checkpoint, unless it is read-only. After a failure that is the reader,
   * so damaged files are left as they were found.
   */
  close(): void {
    const { db, reader } = this
    if (!db.isOpen) return

    const closingOrder = this.failure === undefined ? [reader, db] : [db, reader]
    for (const connection of closingOrder) connection.close()
    this.files.close()
  }
}

/** The fields that store the checksum in a file that SQLite does not have open. */
export function headerStamp(sum: number): { readonly offset: number; readonly bytes: Uint8Array }[] {
  const field = (value: number): Uint8Array => {
    const bytes = Buffer.alloc(4)
    bytes.writeInt32BE(value)
    return bytes
  }
  return [
    { offset: userVersionOffset, bytes: field(sum) },
    { offset: applicationIdOffset, bytes: field(sumIsCurrent) },
  ]
}

function headerWith(applicationId: number, sum: number): string {
  return `PRAGMA application_id = ${applicationId}; PRAGMA user_version = ${sum}`
}
