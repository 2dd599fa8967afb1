import { close, closeSync, fdatasync, fstatSync, openSync, readSync, statSync } from 'node:fs'
import { damaged, failureOf } from '../node-sqlite.ts'

/**
 * SQLite appends each commit to its write-ahead log (WAL), as one _frame_ per page. A _checkpoint_ copies the frames
 * into the database file, after which the WAL can start over from its beginning. See https://sqlite.org/walformat.html.
 */
export interface WalState {
  /** The number of committed frames. */
  readonly frames: number
  /** How many of them a checkpoint has copied to the database. */
  readonly copied: number
  /** A number that changes each time the WAL starts over. */
  readonly salt: number
}

// Where the fields of `WalState` are in the WAL index, counted in 32-bit words.
const framesWord = 4
const saltWord = 8
const copiedWord = 24

/**
 * Direct access to the three files of an open database: the database, its WAL, and the WAL's index (`-shm`). Synod
 * reads them for checksums and snapshots, and syncs the WAL itself.
 *
 * With POSIX locks, closing any descriptor of a file releases all of the process's locks on that file, including those
 * of SQLite. So these descriptors stay open for as long as the database does.
 */
export class OpenFiles {
  readonly path: string
  readonly pageBytes: number
  // The file descriptors.
  readonly database: number
  readonly wal: number
  private readonly walIndex: number
  /** The number of syncs in progress. The WAL's descriptor stays open for them. */
  private syncs = 0
  private isClosed = false

  constructor(path: string, pageBytes: number) {
    this.pageBytes = pageBytes
    this.path = path
    this.database = openSync(path, 'r')
    this.wal = openSync(`${path}-wal`, 'r+')
    this.walIndex = openSync(`${path}-shm`, 'r')
  }

  walState(): WalState {
    const words = new Uint32Array(copiedWord + 1)
    readFully(this.walIndex, words, 0)
    return { frames: words[framesWord] ?? 0, copied: words[copiedWord] ?? 0, salt: words[saltWord] ?? 0 }
  }

  /**
   * Whether the WAL was deleted, which can happen by accident. Suppose that the application opens and closes the
   * database file, for example to copy it. That releases SQLite's locks. Another program that then reads the database
   * believes that it is the only user, so when it exits, it runs a checkpoint and deletes the WAL.
   */
  get hasLostWal(): boolean {
    return !isStillAt(this.wal, `${this.path}-wal`) || !isStillAt(this.walIndex, `${this.path}-shm`)
  }

  get hasLostDatabase(): boolean {
    return !isStillAt(this.database, this.path)
  }

  /** Makes all commits durable. Each is either in the WAL, or was synced to the database by a checkpoint. */
  sync(done: (error: Error | undefined) => void): void {
    const written = this.walState()
    this.syncs++
    fdatasync(this.wal, (error) => {
      this.syncs--
      if (this.syncs === 0 && this.isClosed) release(this.wal)
      done(error ?? this.errorIfLost(written))
    })
  }

  /**
   * Syncing a deleted WAL succeeds, but makes nothing durable. So this returns an error if the WAL is deleted, unless a
   * checkpoint has copied the commits of `written` to the database.
   */
  private errorIfLost(written: WalState): Error | undefined {
    try {
      if (this.isClosed || !this.hasLostWal) return undefined

      const { copied, salt } = this.walState()
      // A new salt means that the WAL has started over, which happens only after all of its frames were copied.
      const isCheckpointed = salt !== written.salt || copied >= written.frames
      if (isCheckpointed) return undefined

      return new Error(`another program has deleted ${this.path}-wal: restart this member`)
    } catch (error) {
      return failureOf(error)
    }
  }

  /** Called after the database is closed. */
  close(): void {
    this.isClosed = true
    closeSync(this.database)
    closeSync(this.walIndex)
    if (this.syncs === 0) release(this.wal)
  }
}

/** Whether the open file is still the one at this path. */
function isStillAt(file: number, path: string): boolean {
  return statSync(path, { bigint: true, throwIfNoEntry: false })?.ino === fstatSync(file, { bigint: true }).ino
}

/**
 * Closes the descriptor of a file that may be deleted. Closing a deleted file frees its blocks, which can be slow, so
 * it happens in the background. No data depends on the result, so an error is ignored.
 */
export function release(file: number): void {
  // On Windows, a deleted file may keep its name until it is closed, and the next WAL needs that name at once.
  if (process.platform === 'win32') closeSync(file)
  else close(file, () => undefined)
}

/** Fills `into` from the WAL or its index, and throws if the file is too short. */
export function readFully(file: number, into: NodeJS.ArrayBufferView, position: number): void {
  if (readSync(file, into, 0, into.byteLength, position) < into.byteLength)
    throw damaged('its -wal or -shm file is truncated')
}
