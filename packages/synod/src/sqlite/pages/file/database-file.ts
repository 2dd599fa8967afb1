/**
 * A SQLite database in WAL mode, whose pages Synod reads and writes beside SQLite's own connections.
 *
 * Three connections are Synod's own, and need no readable schema. The _keeper_ takes SQLite's write lock, and runs
 * checkpoints. The _guard_ always has a read transaction open, so that no other program can run a checkpoint. The _anchor_
 * has one at the WAL's first commit. A reader needs one of four marks, with a commit that is not later than its own, and
 * can always share the anchor's.
 *
 * @module
 */
import { closeSync, fstatSync, ftruncateSync, openSync, renameSync, rmSync, truncateSync } from 'node:fs'
import { open as openHandle } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { StorageFailure } from '../../../machine/index.ts'
import { syncDirectory } from '../../../runtime/index.ts'
import { openWithExtensions, type Extensions } from '../../extensions.ts'
import { codeOf, nodeSqlite } from '../../node-sqlite.ts'
import { closeDatabaseDescriptor, openDatabaseDescriptor } from './database-descriptor.ts'
import { frameHeaderBytes, FrameWriter, invertSalt, pageOffsetInWal } from './frame-writer.ts'
import { isStillAt, readAt } from './io.ts'
import { LastCommit } from './last-commit.ts'
import { busyCode, replaceWithCopy } from './other-connections.ts'
import { lockPage, pageBytes } from './page.ts'
import { ReadAhead } from './read-ahead.ts'
import { field, framesIn, showSameCommit, WalIndex, type IndexHeader } from './wal-index.ts'

/** How long to wait for another program's lock. */
const lockWaitMs = 5000

/** Reads the database's header, but not its schema. */
const beginReadSql = 'BEGIN; PRAGMA schema_version'

/** `writable_schema` makes SQLite ignore a schema that it cannot read. Synod syncs the database by itself. */
export const keeperSettings = 'PRAGMA writable_schema = ON; PRAGMA synchronous = OFF; PRAGMA wal_autocheckpoint = 0'

/** Whatever is opened together with the WAL. */
interface Opened {
  readonly keeper: DatabaseSync
  readonly lock: StatementSync
  readonly unlock: StatementSync
  readonly guard: DatabaseSync
  readonly anchor: DatabaseSync
  readonly databaseFile: number
  readonly walFile: number
  readonly indexFile: number
  readonly index: WalIndex
  readonly frameWriter: FrameWriter
}

/** A connection on any thread. */
interface Connection {
  readonly isOpen: boolean
  exec(sql: string): void
  close(): void
}

/** Another thread with connections to the file. */
interface Thread<Db = Connection> {
  /** Undefined unless a statement is running there. */
  readonly statement: object | undefined
  connect(path: string, options: object, extensions: Extensions): Db
}

/** The files that are open in this process. */
const openFiles = new Set<DatabaseFile>()

/** Node.js would close the connections in any order, and SQLite runs a checkpoint if the last one can write. */
function closeAllFiles(): void {
  for (const file of openFiles) file.close()
}

export class DatabaseFile {
  readonly path: string
  /**
   * Whether commits are added to the WAL index directly. Otherwise each one closes all connections, and SQLite then
   * rebuilds the index from the WAL.
   */
  readonly writesIndex: boolean
  /** Each connection for the user's SQL loads these. */
  readonly extensions: Extensions
  /** Describes the newest commit. It is replaced whenever that changes, and after each checkpoint. */
  header: IndexHeader
  /** Called before the files are closed, which must not happen while a thread uses them. */
  beforeClose: () => void = () => undefined
  /** Set while the member's open transaction is on another thread. That may commit whenever its statement runs. */
  writingThread: Thread | undefined
  private opened: Opened
  private readonly connections = new Set<Connection>()
  /** The frame at which `hideFromRecovery` has cut the WAL off. */
  private firstHiddenFrame: number | undefined
  private readonly lastCommit = new LastCommit()
  private readsAhead = false
  private readonly databaseWindow = new ReadAhead()
  private readonly walWindow = new ReadAhead()

  constructor(path: string, writesIndex: boolean, extensions: Extensions = []) {
    this.extensions = extensions
    this.path = path
    this.writesIndex = writesIndex
    this.opened = open(path)
    this.header = this.opened.index.readHeader()

    if (openFiles.size === 0) process.on('exit', closeAllFiles)
    openFiles.add(this)
  }

  get isOpen(): boolean {
    return openFiles.has(this)
  }

  /** The number of committed frames in the WAL. */
  get frames(): number {
    return framesIn(this.header)
  }

  /** The size of the database after the newest commit. It is known only while the WAL has frames. */
  get pageCount(): number {
    return this.header[field.pageCount] as number
  }

  /** The descriptor of the database file. Closing any descriptor of that file would drop SQLite's locks. */
  get descriptor(): number {
    return this.opened.databaseFile
  }

  /** Opens a connection for the user's SQL. Its owner must expect it to be closed by any later `commitFrames`. */
  connect({ readOnly }: { readonly readOnly: boolean }): DatabaseSync {
    return this.track(openWithExtensions(this.path, optionsFor(readOnly), this.extensions))
  }

  /** Like `connect`, on another thread. It needs `writesIndex`. */
  connectOn<Db extends Connection>(thread: Thread<Db>, { readOnly }: { readonly readOnly: boolean }): Db {
    return this.track(thread.connect(this.path, optionsFor(readOnly), this.extensions))
  }

  private track<Db extends Connection>(db: Db): Db {
    for (const other of this.connections) if (!other.isOpen) this.connections.delete(other)

    this.connections.add(db)
    return db
  }

  /** Reads a page from a frame, or from the database file if `frame` is 0. */
  read(page: number, frame: number, into: Uint8Array): Uint8Array {
    if (frame === 0 && page === lockPage) return into.fill(0)

    const loaded = this.lastCommit.imageIn(frame)
    if (loaded !== undefined) {
      into.set(loaded)
      return into
    }

    const file = frame === 0 ? this.descriptor : this.opened.walFile
    const position = frame === 0 ? (page - 1) * pageBytes : pageOffsetInWal(frame)
    if (!this.readsAhead) return readAt(file, into, position)

    return (frame === 0 ? this.databaseWindow : this.walWindow).read(file, into, position)
  }

  /** Calls `work`, which reads many pages, mostly in their order. It must not read a frame that it has added. */
  readingAhead<Result>(work: () => Result): Result {
    this.readsAhead = true
    try {
      return work()
    } finally {
      this.readsAhead = false
      this.databaseWindow.forget()
      this.walWindow.forget()
    }
  }

  // Commits that SQLite has made

  /** Whether the WAL has a commit that `header` lacks. */
  get hasNewCommit(): boolean {
    return this.opened.index.readHeader(this.header) !== this.header
  }

  /** Throws if another program has written to the database. */
  checkUnchanged(): void {
    if (this.writingThread !== undefined || !this.hasNewCommit) return

    // Such a program takes the write lock. Without it, this may have read half of a header that was being rebuilt.
    this.lock()
    try {
      this.adoptEquivalentHeader()
    } finally {
      this.unlock()
    }
  }

  /** Another program may rebuild the index, or start an empty WAL over, without writing. The caller has the write lock. */
  private adoptEquivalentHeader(): void {
    const header = this.opened.index.readHeader(this.header)
    if (!showSameCommit(header, this.header))
      throw new StorageFailure(
        `another program has written to ${this.path}, which only Synod may do. Close that program, and restart this ` +
          'member, which discards those changes. To change data, use `synod replicate sql --write`',
      )

    this.header = header
  }

  /** Catches up with the member's own connections. Returns the last frame of each page that they have committed since. */
  followCommits(): Map<number, number> {
    const { index, walFile } = this.opened
    const first = this.frames + 1
    this.header = index.readHeader(this.header)
    this.placeAnchor()

    const frames = new Map<number, number>()
    const visit = (frame: number, page: number): unknown => frames.set(page, frame)
    if (!this.lastCommit.load(walFile, first, this.frames, visit)) index.forEachFrame(first, this.frames, visit)
    return frames
  }

  /** Begins the anchor's read transaction, if this is the WAL's first commit. */
  private placeAnchor(): void {
    const { anchor } = this.opened
    if (this.writesIndex && this.frames > 0 && !anchor.isTransaction) anchor.exec(beginReadSql)
  }

  /**
   * Begins a read transaction that sees any commit since the last checkpoint. An earlier one than the newest needs
   * `writesIndex`. `isWriting` says that one of the member's own connections may have the write lock.
   *
   * Returns false if that has to wait until the statement of `writingThread` has ended.
   */
  beginRead(db: Connection, header: IndexHeader, isWriting: boolean): boolean {
    const { writingThread } = this
    const { index } = this.opened
    if (writingThread?.statement !== undefined) return this.beginReadBesideThread(db, header)

    const newest = writingThread === undefined ? this.header : index.readHeader(this.header)
    if (header === newest) {
      db.exec(beginReadSql)
      return true
    }

    const hasLocked = this.lockUnlessOurs(isWriting)
    try {
      index.writeHeader(header)
      db.exec(beginReadSql)
    } finally {
      index.writeHeader(newest)
      if (hasLocked) this.unlock()
    }
    return true
  }

  /** Takes the write lock, unless one of the member's own connections has it. Returns whether `unlock` must follow. */
  private lockUnlessOurs(isWriting: boolean): boolean {
    // The keeper has it for as long as another member's large transaction is being written.
    if (this.opened.keeper.isTransaction) return false

    return isWriting ? this.tryLock() : this.lock()
  }

  /** A writer that saw an earlier header in the index would overwrite committed frames, so only the newest can be read. */
  private beginReadBesideThread(db: Connection, header: IndexHeader): boolean {
    const isNewest = (): boolean => this.opened.index.readHeader(header) === header
    if (!isNewest()) return false

    db.exec(beginReadSql)
    if (isNewest()) return true

    db.exec('COMMIT')
    return false
  }

  /** Keeps a program that opens the database after a crash from finding the commits that follow this one. */
  hideFromRecovery(header: IndexHeader): void {
    this.firstHiddenFrame = framesIn(header) + 1
    invertSalt(this.opened.walFile, this.firstHiddenFrame)
  }

  showToRecovery(): void {
    if (this.firstHiddenFrame !== undefined) invertSalt(this.opened.walFile, this.firstHiddenFrame)
    this.firstHiddenFrame = undefined
  }

  /** Makes an earlier commit the newest again, as SQLite's rollback does for uncommitted frames. It needs `writesIndex`. */
  rewindTo(header: IndexHeader): void {
    const { index, anchor } = this.opened
    if (anchor.isTransaction) anchor.exec('COMMIT')

    this.lock()
    try {
      index.writeHeader(header)
    } finally {
      this.unlock()
    }

    // The later frames stay hidden from recovery.
    this.firstHiddenFrame = undefined
    this.lastCommit.forget()
    this.header = header
    this.placeAnchor()
  }

  /** Frees the space of the frames that follow the newest commit. None of the member's connections may be writing. */
  trimWal(): void {
    const { walFile, index, keeper } = this.opened
    if (keeper.isTransaction) return

    const committedBytes = pageOffsetInWal(framesIn(index.readHeader(this.header)) + 1) - frameHeaderBytes
    if (fstatSync(walFile).size > committedBytes) ftruncateSync(walFile, committedBytes)
  }

  // Commits that Synod makes

  /** Takes the write lock until `commitFrames`. None of the member's own connections may have it. */
  beginFrames(): void {
    this.lock()
    this.adoptEquivalentHeader()
    this.opened.frameWriter.begin(this.header)
  }

  /** Returns the number of the new frame. */
  addFrame(page: number, image: Uint8Array): number {
    return this.opened.frameWriter.add(page, image)
  }

  /** Makes the frames since `beginFrames` visible, all at once. */
  commitFrames(pageCount: number): void {
    const { frameWriter, index } = this.opened
    const end = frameWriter.end(pageCount)
    this.showToRecovery()

    if (this.writesIndex) {
      this.header = index.commit(this.header, frameWriter.pages, end)
      this.unlock()
      this.placeAnchor()
      return
    }

    this.reopen()
    if (this.frames !== end.frames) this.reopenAlone()
    if (this.frames !== end.frames) throw new StorageFailure(`SQLite has not accepted the pages in ${this.path}-wal`)
  }

  /** Closes all connections. SQLite then rebuilds the WAL index, unless another program keeps that in use. */
  reopen(): void {
    this.closeOpened()
    this.lastCommit.forget()
    this.opened = open(this.path)
    this.header = this.opened.index.readHeader()
  }

  /** Like `reopen`, but leaves the other program behind with the old files. */
  private reopenAlone(): void {
    this.closeOpened()
    this.moveToCopies()
    this.reopen()
  }

  private moveToCopies(): void {
    for (const suffix of ['', '-wal']) replaceWithCopy(this.path + suffix)
    rmSync(`${this.path}-shm`, { force: true })
  }

  /** Continues with another database file, and an empty WAL. Statements that still run are left with the old files. */
  replaceWith(path: string): void {
    // This must precede the closing of any connection. See `leaveWriteBehind`.
    removeWal(this.path)
    renameSync(path, this.path)
    syncDirectory(dirname(this.path))

    this.writingThread = undefined
    this.reopen()
  }

  private lock(): true {
    for (let waitedMs = 0; !this.tryLock(); waitedMs++) {
      if (waitedMs === lockWaitMs)
        throw new StorageFailure(`another program is writing to ${this.path}: close it, and restart this member`)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)
    }
    return true
  }

  private tryLock(): boolean {
    try {
      this.opened.lock.run()
      return true
    } catch (error) {
      if ((codeOf(error) & 0xff) === busyCode) return false
      throw error
    }
  }

  private unlock(): void {
    this.opened.unlock.run()
  }

  // Checkpoints

  /** Lets any connection run a checkpoint, until `guardAgain`. The member's own readers must have ended. */
  allowCheckpoints(): void {
    const { guard, anchor } = this.opened
    for (const db of [anchor, guard]) if (db.isTransaction) db.exec('COMMIT')
  }

  /** Copies the frames into the database file, and empties the WAL. Returns false if another program's read prevents it. */
  checkpoint(): boolean {
    this.lastCommit.forget()
    const isComplete = this.runCheckpoint('TRUNCATE')
    this.header = this.opened.index.readHeader()
    return isComplete
  }

  /** Like `checkpoint`, but leaves the frames in the WAL. If it returns true, no connection will read them again. */
  retireFrames(): boolean {
    return this.runCheckpoint('RESTART')
  }

  /** Frees the space of retired frames in the background, because that is slow. `checkpoint` must follow. */
  async truncateWal(): Promise<void> {
    const file = await openHandle(`${this.path}-wal`, 'r+')
    try {
      if (this.isOpen) await file.truncate()
    } finally {
      await file.close()
    }
  }

  private runCheckpoint(mode: 'RESTART' | 'TRUNCATE'): boolean {
    return this.opened.keeper.prepare(`PRAGMA wal_checkpoint(${mode})`).get()?.['busy'] === 0
  }

  guardAgain(): void {
    const { guard } = this.opened
    if (!guard.isTransaction) guard.exec(beginReadSql)
  }

  /**
   * Whether the WAL was deleted, which can happen by accident. Suppose that the application opens and closes the
   * database file, for example to copy it. That releases SQLite's locks. Another program that then reads the database
   * believes that it is the only user, so when it exits, it runs a checkpoint and deletes the WAL.
   */
  get hasLostWal(): boolean {
    const { walFile, indexFile } = this.opened
    return !isStillAt(walFile, `${this.path}-wal`) || !isStillAt(indexFile, `${this.path}-shm`)
  }

  get hasLostDatabase(): boolean {
    return !isStillAt(this.descriptor, this.path)
  }

  /** Closes everything without a checkpoint. */
  close(): void {
    if (!openFiles.delete(this)) return
    if (openFiles.size === 0) process.off('exit', closeAllFiles)

    this.beforeClose()
    if (this.writingThread?.statement !== undefined) this.leaveWriteBehind()
    this.closeOpened()
  }

  /**
   * The thread's connection closes when its statement ends, which may be at any moment. If it is then the last one,
   * SQLite runs a checkpoint, and deletes whichever WAL is at the path. It does neither once the database has moved.
   */
  private leaveWriteBehind(): void {
    this.moveToCopies()

    // The undo log lacks the pages of what the thread has committed, so no other program may find that.
    truncateSync(`${this.path}-wal`, pageOffsetInWal(this.frames) + pageBytes)
  }

  private closeOpened(): void {
    const { keeper, guard, anchor, databaseFile, walFile, indexFile } = this.opened
    if (!guard.isOpen) return

    // The guard is last, because a connection that cannot write runs no checkpoint.
    for (const db of [...this.connections, keeper, anchor, guard]) if (db.isOpen) db.close()
    this.connections.clear()
    closeDatabaseDescriptor(databaseFile, this.path)
    for (const file of [walFile, indexFile]) closeSync(file)
  }
}

function optionsFor(readOnly: boolean): object {
  return { readOnly, timeout: lockWaitMs, defensive: false }
}

function open(path: string): Opened {
  const { DatabaseSync } = nodeSqlite()
  // What has to be closed again if a later step fails, in that order.
  const closers: (() => void)[] = []
  const openFile = (suffix: string): number => {
    const file = openSync(path + suffix, 'r+')
    closers.push(() => closeSync(file))
    return file
  }

  try {
    const guard = new DatabaseSync(path, { readOnly: true, timeout: lockWaitMs })
    closers.unshift(() => guard.close())
    const anchor = new DatabaseSync(path, { readOnly: true, timeout: lockWaitMs })
    closers.unshift(() => anchor.close())
    const keeper = new DatabaseSync(path, { timeout: lockWaitMs, defensive: false })
    closers.unshift(() => keeper.close())

    // From here on, the keeper must not wait: a checkpoint would wait for every reader.
    keeper.exec(`${keeperSettings}; PRAGMA schema_version; PRAGMA busy_timeout = 0`)
    guard.exec(beginReadSql)

    const databaseFile = openDatabaseDescriptor(path)
    closers.push(() => closeDatabaseDescriptor(databaseFile, path))
    const walFile = openFile('-wal')
    const indexFile = openFile('-shm')
    return {
      keeper,
      lock: keeper.prepare('BEGIN IMMEDIATE'),
      unlock: keeper.prepare('COMMIT'),
      guard,
      anchor,
      databaseFile,
      walFile,
      indexFile,
      index: new WalIndex(indexFile),
      frameWriter: new FrameWriter(walFile),
    }
  } catch (error) {
    for (const close of closers) close()
    throw error
  }
}

/** Removes a database's WAL and its index. */
export function removeWal(path: string): void {
  for (const suffix of ['-wal', '-shm']) rmSync(path + suffix, { force: true })
}
