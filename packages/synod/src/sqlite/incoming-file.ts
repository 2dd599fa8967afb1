import { closeSync, fdatasync, fdatasyncSync, openSync, rmSync, writeFileSync } from 'node:fs'
import { CheckedFile } from './checked-file.ts'
import type { Edit } from './medium.ts'

/** The file is synced in steps, because one large sync would delay the journal's. */
const syncBytes = 16 * 2 ** 20
const verifiedPerStep = 2 ** 20

/**
 * The file that receives a snapshot's pages, beside the member's database. `FileMedium` writes it, calls
 * `verifyAndEdit` and `sync` until they are done, and renames it after `finish`. Each call is short, so that the member
 * keeps serving.
 */
export class IncomingFile {
  readonly path: string
  private readonly file: number
  /** The file as a database. It is opened by the first `verifyAndEdit`, when all pages have arrived. */
  private database: CheckedFile | undefined
  /** The steps of the edit. Undefined until the file is verified. */
  private editing: Iterator<void> | undefined
  /** How many bytes of pages were written since the last sync began. */
  private unsynced = 0
  /** Whether the edit has written to the file since then. */
  private hasUnsyncedEdit = false
  private isSyncing = false
  private isClosed = false
  private failure: Error | undefined

  constructor(path: string) {
    this.path = path
    for (const suffix of ['-wal', '-shm', '']) rmSync(path + suffix, { force: true })
    this.file = openSync(path, 'wx', 0o600)
  }

  write(bytes: Uint8Array): void {
    this.checkOpen()
    writeFileSync(this.file, bytes)
    this.unsynced += bytes.length
    if (this.unsynced >= syncBytes) this.sync()
  }

  /**
   * Does one step of verifying the complete database or, after that, of making the change. The change still needs a
   * `sync`. Returns true when both are done.
   */
  verifyAndEdit(change: Edit): boolean {
    this.checkOpen()
    this.database ??= new CheckedFile(this.path, 'PRAGMA synchronous = OFF')
    const { database } = this
    if (this.editing === undefined && !database.verify(verifiedPerStep)) return false

    this.editing ??= change(database.db)
    database.db.exec('BEGIN')
    const isDone = this.editing.next().done === true
    database.commit()
    database.checkpoint()
    if (!isDone) return false

    database.close()
    this.hasUnsyncedEdit = true
    return true
  }

  private checkOpen(): void {
    if (this.isClosed) throw new Error('the database was closed or replaced while a snapshot was being installed')
  }

  /** Starts a sync in the background, if one is needed. Returns true while one runs, and false once there is no more to do. */
  sync(): boolean {
    if (this.isSyncing) return true

    const isDirty = this.unsynced > 0 || this.hasUnsyncedEdit
    if (this.isClosed || !isDirty) return false

    this.isSyncing = true
    this.unsynced = 0
    this.hasUnsyncedEdit = false
    fdatasync(this.file, (error) => {
      this.isSyncing = false
      this.failure ??= error ?? undefined
      if (this.isClosed) closeSync(this.file)
    })
    return true
  }

  /** Makes the file durable, and closes it. */
  finish(): void {
    this.checkOpen()
    if (this.failure !== undefined) throw this.failure
    fdatasyncSync(this.file)
    this.close()
  }

  close(): void {
    this.database?.close()
    // A sync in progress closes the descriptor when it ends.
    if (!this.isClosed && !this.isSyncing) closeSync(this.file)
    this.isClosed = true
  }
}
