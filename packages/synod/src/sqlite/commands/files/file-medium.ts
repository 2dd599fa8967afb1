/**
 * Keeps a member's SQLite database as the file `state.sqlite` in its data directory, and looks after that file: it runs
 * checkpoints, returns free pages to the file system, scans for damage, and replaces the file with a peer's snapshot.
 *
 * SQLite appends each commit to a second file, the write-ahead log (WAL). A _checkpoint_ copies the WAL's pages into
 * the database file, after which the WAL can _start over_ from its beginning. An open read transaction delays both.
 *
 * @module
 */
import { closeSync, existsSync, openSync, renameSync, rmSync, statfsSync, statSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import type { Logger, SnapshotSink, SnapshotSource } from '../../../core/index.ts'
import { syncDirectory } from '../../../runtime/index.ts'
import { BackgroundScan } from '../../checksums/background-scan.ts'
import { CheckedFile } from './checked-file.ts'
import { Checkpointer, durability } from './checkpointer.ts'
import { hasExcessPages, releaseExcessPages } from './free-pages.ts'
import { IncomingFile } from './incoming-file.ts'
import { databaseName } from '../../database-name.ts'
import { installationSink } from '../installation.ts'
import type { Edit, Medium } from '../../medium.ts'
import { damaged } from '../../node-sqlite.ts'
import { release } from '../../files/open-files.ts'
import type { PageSource } from './page-source.ts'
import { keepTemporaryFilesIn } from '../../files/temporary-directory.ts'

/** A WAL that has grown beyond this size is cut when it starts over. */
const walBytesMax = 64 * 2 ** 20

/**
 * Commits are not synced, so a power loss can undo the last transactions. That is safe, because the member's journal
 * still has their commands. A negative `cache_size` is in KiB, so the cache has 32 MiB.
 */
const settings = `${durability}; PRAGMA journal_size_limit = ${walBytesMax}; PRAGMA cache_size = -${32 * 1024}`

/** The disk counts as possibly full unless it has room for twice the database, plus this many bytes. */
const spareBytes = 256 * 2 ** 20

interface Opened {
  /** The database with its checksum. `file.files` gives direct access to the database file and the WAL. */
  readonly file: CheckedFile
  /** Runs checkpoints in the background. */
  readonly checkpointer: Checkpointer
}

export class FileMedium implements Medium {
  readonly path: string
  /** Tells SQLite to stop using this data directory for its temporary files. */
  private readonly releaseTemporaryFiles: () => void
  private opened: Opened
  /** The snapshots that may still be being read. */
  private snapshots: PageSource[] = []
  private incoming: IncomingFile | undefined
  /** Whether the constructor created the file, and nothing is saved in it yet. Such a file is deleted on closing. */
  private isUnused: boolean
  private readonly scan = new BackgroundScan()
  private readonly log: Logger | undefined
  /** The size of the WAL at which `reportObstruction` next warns. */
  private warnAtBytes = walBytesMax

  constructor(directory: string, log?: Logger) {
    this.log = log
    this.path = resolve(directory, databaseName)
    this.isUnused = !existsSync(this.path)

    // A WAL without its database cannot be opened: SQLite would delete it, and with it the newest commits.
    if (sizeOf(this.path) === 0 && sizeOf(`${this.path}-wal`) > 0)
      throw damaged('it is missing, but its -wal file is there: put the database back')

    // Create the file with private permissions. SQLite would let every user read it.
    closeSync(openSync(this.path, 'a', 0o600))

    this.opened = open(this.path)
    try {
      this.scan.start(this.opened.file)
      this.releaseTemporaryFiles = keepTemporaryFilesIn(dirname(this.path))
    } catch (error) {
      this.closeDatabase()
      throw error
    }
  }

  get db(): DatabaseSync {
    return this.opened.file.db
  }

  /** Whether commands should wait, so that the running checkpoint can finish and the WAL can start over. */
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

    // A snapshot that is being read holds a read transaction, so a checkpoint could not make progress.
    this.snapshots = this.snapshots.filter((source) => source.isOpen)
    if (this.snapshots.length === 0) this.opened.checkpointer.advance()
    else this.opened.checkpointer.pause()
    this.reportObstruction()
  }

  /** Warns if another program's read keeps the WAL from starting over, and again each time that the WAL has doubled. */
  private reportObstruction(): void {
    const { file, checkpointer } = this.opened
    const walBytes = checkpointer.isObstructed ? file.files.walState().frames * file.files.pageBytes : 0
    // Once the obstruction is over, the next one begins with the lowest threshold again.
    if (walBytes === 0) this.warnAtBytes = walBytesMax
    if (walBytes < this.warnAtBytes) return

    this.warnAtBytes = 2 * walBytes
    this.log?.warn(
      `${this.path}-wal has grown to ${Math.round(walBytes / 2 ** 20)} MiB, because an outside reader keeps a transaction ` +
        'open: end that transaction before the disk fills up',
      { walBytes },
    )
  }

  /** Shrinking moves pages through the WAL. While checkpoints cannot proceed, that would only fill the WAL. */
  private get mayShrink(): boolean {
    return !this.isBusy && !this.opened.checkpointer.isObstructed && !this.snapshots.some((source) => source.isOpen)
  }

  /** Continues to return free pages when no commands arrive. No transaction may be open. */
  private shrink(): void {
    if (!this.mayShrink) return

    const { db } = this
    if (hasExcessPages(db)) {
      // `commit` releases the pages, so an empty transaction is enough.
      db.exec('BEGIN')
      this.commit()
      return
    }

    const { file, checkpointer } = this.opened
    const pages = Number(db.prepare('PRAGMA page_count').get()?.['page_count'])
    // The database has given up pages, but its file becomes shorter only with a complete checkpoint.
    if (sizeOf(this.path) > pages * file.files.pageBytes) checkpointer.request()
  }

  /**
   * Called periodically. Runs one step of the background scan. Between transactions, it also runs one step of
   * shrinking, and checks that the files still exist. That check may reopen the database, which replaces `db`.
   */
  verify(): void {
    this.opened.file.throwIfFailed()
    if (!this.db.isTransaction) {
      this.checkFilesExist()
      this.shrink()
    }

    this.scan.tick(this.opened.file)
  }

  verifyAll(): void {
    this.opened.file.verifyAll()
  }

  mayLackSpace(): boolean {
    const { bavail: freeBlocks, bsize: blockBytes } = statfsSync(this.path)
    return freeBlocks * blockBytes < spareBytes + 2 * (sizeOf(this.path) + sizeOf(`${this.path}-wal`))
  }

  /**
   * Notices if another program has deleted the files. A deleted database is fatal. A deleted WAL is still readable
   * through the open descriptor, but a crash would lose its commits. So they are copied to the database, which is then
   * reopened.
   */
  private checkFilesExist(): void {
    const { file, checkpointer } = this.opened
    if (file.files.hasLostDatabase) throw damaged('it was deleted or replaced while the member was running')
    if (!file.files.hasLostWal) return

    for (const source of this.snapshots) source.close()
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
    this.snapshots.push(source)
    return source
  }

  /** Receives a snapshot in a second file, which replaces the database once it is verified and edited with `adjust`. */
  install(adjust: Edit): SnapshotSink {
    this.incoming?.close()
    // If a crash leaves this file behind, it is cleaned up: at startup, a member deletes all files that end in -aside.
    const incoming = new IncomingFile(`${this.path}-aside`)
    this.incoming = incoming

    return installationSink(incoming, adjust, {
      startCheckpoint: () => this.opened.checkpointer.request(),
      isCheckpointing: () => this.opened.checkpointer.isBusy,
      replaceWith: (path) => this.replaceWith(path),
    })
  }

  /**
   * Renames the file at `path` over the database. The old WAL is removed first, and the directory is synced after each
   * step. So after a crash at any point, there is the old database or the new one, and never one with the other's WAL.
   */
  private replaceWith(path: string): void {
    // The rename would free the old file's blocks, which is slow. Keeping the file open postpones that until `release`,
    // which works in the background. This is not possible on Windows, which refuses to rename over an open file.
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

  /** Closes the database, and discards the open transaction. */
  close(): void {
    this.incoming?.close()
    this.closeDatabase()
    this.releaseTemporaryFiles()
  }

  private closeDatabase(): void {
    for (const source of this.snapshots) source.close()
    this.opened.checkpointer.close()
    this.opened.file.close()

    // A start that has failed must not leave an empty database behind.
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
