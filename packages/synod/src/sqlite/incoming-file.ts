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
  private database: CheckedFile | undefined
  private editing: Iterator<void> | undefined
  /** About how many bytes were written since the last sync began. */
  private unsynced = 0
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
    // The change has written an unknown number of bytes. Any count above 0 makes `sync` run.
    this.unsynced++
    return true
  }

  private checkOpen(): void {
    if (this.isClosed) throw new Error('the database was closed or replaced while a snapshot was being installed')
  }

  /** Syncs in the background. Returns true until everything is durable. */
  sync(): boolean {
    if (this.isSyncing || this.isClosed || this.unsynced === 0) return this.isSyncing

    this.isSyncing = true
    this.unsynced = 0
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
    if (!this.isClosed && !this.isSyncing) closeSync(this.file)
    this.isClosed = true
  }
}
