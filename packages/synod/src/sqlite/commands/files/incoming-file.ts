import { closeSync, fdatasync, fdatasyncSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { CheckedFile } from './checked-file.ts'
import type { Edit } from '../../medium.ts'

/**
 * A sync starts whenever this many bytes have been written. One large sync at the end would delay the syncs of the
 * member's log.
 */
const syncBytes = 16 * 2 ** 20
/** How much of the file one call of `verifyAndEdit` verifies. */
const verifiedBytesPerStep = 2 ** 20

/**
 * The file in which a member receives a snapshot of a database. Before the file replaces the member's own database, it
 * is verified, and then _edited_: the member writes its own bookkeeping into it, such as its log index. The caller:
 *
 * 1. calls `write` with each chunk,
 * 2. calls `verifyAndEdit` until it returns true, and `sync` until it returns false,
 * 3. calls `finish`, and then renames the file.
 *
 * Each call is short, so that the member keeps serving meanwhile.
 */
export class IncomingFile {
  readonly path: string
  private readonly descriptor: number
  /** The file as a database. It is opened by the first `verifyAndEdit`, when all pages have arrived. */
  private database: CheckedFile | undefined
  /** Each call of `next` performs one step of the edit. Undefined until the file is verified. */
  private editing: Iterator<void> | undefined
  /** How many bytes of pages were written since the last sync began. */
  private unsyncedBytes = 0
  /** Whether the edit has been completed since the last sync began. */
  private hasUnsyncedEdit = false
  private isSyncing = false
  private isClosed = false
  private syncFailure: Error | undefined

  constructor(path: string) {
    this.path = path
    // Remove any earlier file, with the two files that SQLite keeps beside it for its write-ahead log.
    for (const suffix of ['-wal', '-shm', '']) rmSync(path + suffix, { force: true })
    this.descriptor = openSync(path, 'wx', 0o600)
  }

  write(bytes: Uint8Array): void {
    this.checkOpen()
    writeFileSync(this.descriptor, bytes)
    this.unsyncedBytes += bytes.length
    if (this.unsyncedBytes >= syncBytes) this.sync()
  }

  /**
   * Does one step of work on the complete file. The first steps verify its checksum, and the later ones apply `edit`,
   * each in a transaction of its own. Returns true after the last step.
   */
  verifyAndEdit(edit: Edit): boolean {
    this.checkOpen()
    // SQLite need not sync the file, because `sync` and `finish` do.
    this.database ??= new CheckedFile(this.path, 'PRAGMA synchronous = OFF')
    const { database } = this

    if (this.editing === undefined) {
      const isVerified = database.verify(verifiedBytesPerStep)
      if (!isVerified) return false
      this.editing = edit(database.db)
    }

    database.db.exec('BEGIN')
    const isDone = this.editing.next().done === true
    database.commit()
    // Move this step's writes from SQLite's write-ahead log into the file itself.
    database.checkpoint()
    if (!isDone) return false

    database.close()
    this.hasUnsyncedEdit = true
    return true
  }

  private checkOpen(): void {
    if (this.isClosed) throw new Error('the database was closed or replaced while a snapshot was being installed')
  }

  /** Starts a sync in the background, if one is needed. Returns true while a sync is in progress. */
  sync(): boolean {
    if (this.isSyncing) return true

    const isDirty = this.unsyncedBytes > 0 || this.hasUnsyncedEdit
    if (this.isClosed || !isDirty) return false

    this.isSyncing = true
    this.unsyncedBytes = 0
    this.hasUnsyncedEdit = false
    fdatasync(this.descriptor, (error) => {
      this.isSyncing = false
      this.syncFailure ??= error ?? undefined
      // If `close` was called during this sync, it has left the descriptor open for it.
      if (this.isClosed) closeSync(this.descriptor)
    })
    return true
  }

  /** Makes the file durable, and closes it. */
  finish(): void {
    this.checkOpen()
    if (this.syncFailure !== undefined) throw this.syncFailure
    fdatasyncSync(this.descriptor)
    this.close()
  }

  close(): void {
    this.database?.close()
    // A sync in progress closes the descriptor when it ends.
    if (!this.isClosed && !this.isSyncing) closeSync(this.descriptor)
    this.isClosed = true
  }
}
