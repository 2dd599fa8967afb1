import { closeSync, existsSync, openSync, renameSync, rmSync, statfsSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { Malformed, type Logger, type SnapshotSink, type SnapshotSource } from '../core/index.ts'
import { syncDirectory } from '../runtime/index.ts'
import { CheckedFile } from './checked-file.ts'
import { Checkpointer, durability } from './checkpointer.ts'
import { hasExcessPages, releaseExcessPages } from './free-pages.ts'
import { IncomingFile } from './incoming-file.ts'
import type { Edit, Medium } from './medium.ts'
import { damaged, failureOf, openDatabase, orFail } from './node-sqlite.ts'
import { release } from './open-files.ts'
import type { PageSource } from './page-source.ts'

const databaseName = 'state.sqlite'

/** A WAL that has grown beyond this size is cut when it starts over. */
const walBytesMax = 64 * 2 ** 20

/**
 * Commits are not synced, since the member's journal has the commands. A power loss can only undo the last transactions.
 * A negative `cache_size` is in KiB.
 */
const settings = `${durability}; PRAGMA journal_size_limit = ${walBytesMax}; PRAGMA cache_size = -${32 * 1024}`

/** This many bytes of the database are verified before it serves anything. The background scan reads the rest. */
const verifiedAtStart = 256 * 2 ** 20
const verifiedPerStep = 2 ** 20
/**
 * The pause after a background scan, counted in calls of `verify`, of which there are 20 a second. It is five seconds,
 * plus nine times as long as the scan took.
 */
const pause = { base: 100, perStep: 9 }
/** A disk with less free space than this, beyond twice the database, counts as possibly full. */
const spareBytes = 256 * 2 ** 20

interface Opened {
  readonly file: CheckedFile
  readonly checkpointer: Checkpointer
}

/**
 * Keeps the database of `SqliteStorage` as `state.sqlite` in the member's data directory, and looks after that file. It
 * runs checkpoints of the write-ahead log (WAL), returns free pages, scans for damage, and replaces the file with a
 * snapshot.
 */
export class FileMedium implements Medium {
  private readonly path: string
  private readonly releaseTemporaryFiles: () => void
  private opened: Opened
  /** The snapshots that may still be being read. */
  private sources: PageSource[] = []
  private incoming: IncomingFile | undefined
  /** This start has created the file, and has saved nothing in it. */
  private isUnused: boolean
  /** How many steps the background scan has taken, and how many calls of `verify` it still skips. */
  private scanSteps = 0
  private pauseLeft = 0
  private readonly log: Logger | undefined
  /** The size of the WAL at which `reportObstruction` next warns. */
  private warnAtBytes = walBytesMax

  constructor(directory: string, log?: Logger) {
    this.log = log
    this.path = resolve(directory, databaseName)
    this.isUnused = !existsSync(this.path)

    // SQLite would delete the WAL, which has the newest commits.
    if (sizeOf(this.path) === 0 && sizeOf(`${this.path}-wal`) > 0)
      throw damaged('it is missing, but its -wal file is there: put the database back')

    // Create the file with private permissions. SQLite would let every user read it.
    closeSync(openSync(this.path, 'a', 0o600))

    this.opened = open(this.path)
    try {
      const { file } = this.opened
      // A file without a checksum is read completely, which computes one.
      const isScanComplete = file.verify(file.hasChecksum ? verifiedAtStart : Infinity)
      if (isScanComplete) this.pauseLeft = pause.base
      this.releaseTemporaryFiles = keepTemporaryFilesIn(dirname(this.path))
    } catch (error) {
      this.closeDatabase()
      throw error
    }
  }

  get db(): DatabaseSync {
    return this.opened.file.db
  }

  /** Whether commands should wait for a checkpoint. */
  get isBusy(): boolean {
    return this.opened.checkpointer.isDraining
  }

  whenReady(wake: () => void): void {
    this.opened.checkpointer.whenIdle(wake)
  }

  commit(): void {
    if (this.mayShrink) releaseExcessPages(this.db)
    this.opened.file.commit()
    this.isUnused = false

    this.checkFilesExist()
    this.sources = this.sources.filter((source) => source.isOpen)
    if (this.sources.length === 0) this.opened.checkpointer.advance()
    else this.opened.checkpointer.pause()
    this.reportObstruction()
  }

  /** Warns if another program's read keeps the WAL from starting over, and again each time that the WAL has doubled. */
  private reportObstruction(): void {
    const { file, checkpointer } = this.opened
    const walBytes = checkpointer.isObstructed ? file.files.walState().frames * file.files.pageBytes : 0
    if (walBytes === 0) this.warnAtBytes = walBytesMax
    if (walBytes < this.warnAtBytes) return

    this.warnAtBytes = 2 * walBytes
    this.log?.warn(
      `${this.path}-wal has grown to ${Math.round(walBytes / 2 ** 20)} MiB, because an outside reader keeps a transaction ` +
        'open: end that transaction before the disk fills up',
      { walBytes },
    )
  }

  /** Moving pages while checkpoints cannot proceed would only fill the WAL. */
  private get mayShrink(): boolean {
    return !this.isBusy && !this.opened.checkpointer.isObstructed && !this.sources.some((source) => source.isOpen)
  }

  /** Continues to return free pages when no commands arrive. No transaction may be open. */
  private shrink(): void {
    if (!this.mayShrink) return

    const { db } = this
    if (hasExcessPages(db)) {
      db.exec('BEGIN')
      this.commit()
      return
    }

    const { file, checkpointer } = this.opened
    const pages = Number(db.prepare('PRAGMA page_count').get()?.['page_count'])
    // Only a complete checkpoint cuts the file.
    if (sizeOf(this.path) > pages * file.files.pageBytes) checkpointer.request()
  }

  /** Runs one step of the background scan, and of shrinking. It may replace `db`, unless a transaction is open. */
  verify(): void {
    this.opened.file.check()
    if (!this.db.isTransaction) {
      this.checkFilesExist()
      this.shrink()
    }

    if (this.pauseLeft-- > 0) return

    this.scanSteps++
    const isScanComplete = this.opened.file.verify(verifiedPerStep)
    if (!isScanComplete) return

    this.pauseLeft = pause.base + pause.perStep * this.scanSteps
    this.scanSteps = 0
  }

  verifyAll(): void {
    this.opened.file.verifyAll()
  }

  mayLackSpace(): boolean {
    const { bavail, bsize } = statfsSync(this.path)
    return bavail * bsize < spareBytes + 2 * (sizeOf(this.path) + sizeOf(`${this.path}-wal`))
  }

  /**
   * Notices if another program has deleted the files. A crash would lose the commits in a deleted WAL, so they are
   * moved to the database, which then gets a new WAL.
   */
  private checkFilesExist(): void {
    const { file, checkpointer } = this.opened
    if (file.files.hasLostDatabase) throw damaged('it was deleted or replaced while the member was running')
    if (!file.files.hasLostWal) return

    for (const source of this.sources) source.close()
    checkpointer.close()
    file.checkpoint()
    file.close()
    this.opened = open(this.path)
  }

  /** Makes all commits durable. */
  sync(done: (error: Error | undefined) => void): void {
    this.opened.file.files.sync(done)
  }

  snapshot(): SnapshotSource {
    const source = this.opened.file.snapshot()
    this.sources.push(source)
    return source
  }

  /** Receives a snapshot in a second file, verifies it, edits it with `adjust`, and then replaces the database with it. */
  install(adjust: Edit): SnapshotSink {
    this.incoming?.close()
    // A member deletes files with this suffix when it starts.
    const incoming = new IncomingFile(`${this.path}-aside`)
    this.incoming = incoming

    let state: 'verifying' | 'adjusted' | Malformed = 'verifying'

    /** Returns true if there is more to verify. */
    const verifyMore = (): boolean => {
      if (state !== 'verifying') return false

      try {
        if (!incoming.verifyAndEdit(adjust)) return true
        state = 'adjusted'
        // Start a checkpoint in the background. Otherwise closing the old database would copy its WAL on this thread.
        this.opened.checkpointer.request()
      } catch (error) {
        incoming.close()
        const failure = failureOf(error)
        if (failure.code !== 'corrupt') throw failure
        // This member's own database is not at fault.
        state = new Malformed(`the copy of ${failure.message}`)
      }
      return false
    }

    return {
      write: (bytes) => orFail(() => incoming.write(bytes)),
      // Each of the three is true while it has work left, and `prepare` is called until none has.
      prepare: () => verifyMore() || incoming.sync() || this.opened.checkpointer.isBusy,
      finish: () => {
        while (verifyMore());
        if (state instanceof Malformed) throw state
        orFail(() => {
          incoming.finish()
          this.replaceWith(incoming.path)
        })
      },
    }
  }

  /** After a crash at any point, the directory has the old or the new database, and never one with the other's WAL. */
  private replaceWith(path: string): void {
    // Holding the old file keeps the rename from freeing its blocks on this thread. Windows would refuse the rename.
    const old = process.platform === 'win32' ? undefined : openSync(this.path, 'r')

    this.isUnused = false
    this.closeDatabase()
    for (const suffix of ['-wal', '-shm']) rmSync(this.path + suffix, { force: true })

    syncDirectory(dirname(this.path))
    renameSync(path, this.path)
    syncDirectory(dirname(this.path))
    if (old !== undefined) release(old)

    this.opened = open(this.path)
  }

  /** Discards the open transaction. A start that has failed leaves no empty database behind. */
  close(): void {
    this.incoming?.close()
    this.closeDatabase()
    this.releaseTemporaryFiles()
  }

  private closeDatabase(): void {
    for (const source of this.sources) source.close()
    this.opened.checkpointer.close()
    this.opened.file.close()
    if (this.isUnused) for (const suffix of ['-wal', '-shm', '']) rmSync(this.path + suffix, { force: true })
  }
}

function open(path: string): Opened {
  const file = new CheckedFile(path, settings)
  return { file, checkpointer: new Checkpointer(file.files) }
}

function sizeOf(path: string): number {
  return statSync(path, { throwIfNoEntry: false })?.size ?? 0
}

/** The data directories of the open databases, oldest first. */
const directories: string[] = []

/**
 * Makes SQLite keep its temporary files in a data directory, which may be the only writable place, until the returned
 * function is called. SQLite has one such setting for the whole process, so the oldest open database decides.
 */
function keepTemporaryFilesIn(directory: string): () => void {
  if (directories.length === 0) setDirectory(directory)
  directories.push(directory)
  return () => {
    const at = directories.indexOf(directory)
    directories.splice(at, 1)
    // An empty name restores SQLite's default.
    if (at === 0) setDirectory(directories.find((other) => existsSync(other)) ?? '')
  }
}

/** The pragma drops the temporary triggers of the connection that runs it, so it gets its own. */
function setDirectory(directory: string): void {
  const db = openDatabase(':memory:')
  try {
    db.exec(`PRAGMA temp_store_directory = '${directory.replaceAll("'", "''")}'`)
  } finally {
    db.close()
  }
}
