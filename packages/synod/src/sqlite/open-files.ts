import { close, closeSync, fdatasync, fstatSync, openSync, readSync, statSync } from 'node:fs'
import { damaged, failureOf } from './node-sqlite.ts'

/** The state of the write-ahead log (WAL), from its index: https://sqlite.org/walformat.html */
export interface WalState {
  /** The number of committed frames, each with one page. */
  readonly frames: number
  /** How many of them a checkpoint has copied to the database. */
  readonly copied: number
  /** Changes each time the WAL starts over. */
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
 * Closing any descriptor of a file releases all of the process's locks on it, including SQLite's, so these stay open
 * for as long as the database does.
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
   * Whether the WAL was deleted. Once the application has opened and closed the database file, for example to copy it,
   * an outside reader sees no lock, takes itself for the last user, and deletes the WAL after a checkpoint.
   */
  get hasLostWal(): boolean {
    return !isNamed(this.wal, `${this.path}-wal`) || !isNamed(this.walIndex, `${this.path}-shm`)
  }

  get hasLostDatabase(): boolean {
    return !isNamed(this.database, this.path)
  }

  /** Makes all commits durable. Each is either in the WAL, or was synced to the database by a checkpoint. */
  sync(done: (error: Error | undefined) => void): void {
    const written = this.walState()
    this.syncs++
    fdatasync(this.wal, (error) => {
      this.syncs--
      if (this.syncs === 0 && this.isClosed) release(this.wal)
      done(error ?? this.lossOf(written))
    })
  }

  /** Returns an error if the commits were in a WAL that is deleted by now. Syncing that succeeds, but saves nothing. */
  private lossOf(written: WalState): Error | undefined {
    try {
      if (this.isClosed || !this.hasLostWal) return undefined

      const { copied, salt } = this.walState()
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
function isNamed(file: number, path: string): boolean {
  return statSync(path, { bigint: true, throwIfNoEntry: false })?.ino === fstatSync(file, { bigint: true }).ino
}

/** Closes a deleted file in the background, since that is when its blocks are freed. No data depends on the result. */
export function release(file: number): void {
  // Windows may keep a deleted file's name until its last handle is closed, and the next WAL needs that name.
  if (process.platform === 'win32') closeSync(file)
  else close(file, () => undefined)
}

export function readFully(file: number, into: NodeJS.ArrayBufferView, position: number): void {
  if (readSync(file, into, 0, into.byteLength, position) < into.byteLength)
    throw damaged('its -wal or -shm file is truncated')
}
