/**
 * A SQLite database in WAL mode, whose pages Synod reads and writes beside SQLite's own connections.
 *
 * Three connections are Synod's own, and need no readable schema. The _keeper_ takes SQLite's write lock, and runs
 * checkpoints. The _guard_ always has a read transaction open, so that no other program can run a checkpoint. The _anchor_
 * has one at the WAL's first commit. A reader needs one of four marks, with a commit that is not later than its own, and
 * can always share the anchor's.
 *
 * All of that rests on SQLite's locks, which the process can lose. README.md explains what follows.
 *
 * @module
 */
import { closeSync, fstatSync, ftruncateSync, renameSync, rmSync } from 'node:fs'
import { open as openHandle } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { messageOf } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import { syncDirectory } from '../../../runtime/index.ts'
import { openWithExtensions, type Extensions } from '../../extensions.ts'
import { codeOf, damaged } from '../../node-sqlite.ts'
import { CommittedFrames } from './committed-frames.ts'
import { closeDatabaseDescriptor } from './database-descriptor.ts'
import { frameBytes, frameHeaderBytes, frameOffsetInWal, FrameWriter, invertSalt } from './frame-writer.ts'
import { isStillAt, readAt } from './io.ts'
import { beginReadSql, lockWaitMs, open, type Opened } from './opened.ts'
import { busyCode, hasOtherConnection, replaceWithCopy } from './other-connections.ts'
import { lockPage, newImage, pageBytes } from './page.ts'
import { ReadAhead } from './read-ahead.ts'
import { copyWal } from './wal-copy.ts'
import { continuesFrom, field, framesIn, showSameCommit, type IndexChange, type IndexHeader } from './wal-index.ts'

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

const lostWal = 'another program has deleted it or its index'
const lostLocks = "this process has lost SQLite's locks"
/** Another program needs longer than this to start. */
const checkIntervalMs = 1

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
  /** Called after `moveToNewWal` has closed all connections. */
  afterMove: (reason: string) => void = () => undefined
  /** Counts how often another program has changed the WAL or its index, or has been able to. */
  interferences = 0
  private opened: Opened
  /** Each connection for the user's SQL, with its thread. */
  private readonly connections = new Map<Connection, Thread | undefined>()
  private readonly frameWriter: FrameWriter
  private readonly committed: CommittedFrames
  /** SQLite would read wrong pages at a header with fewer frames, because another program has run a checkpoint. */
  private shownFramesMin = 0
  /** When `checkBeforeUse` has last looked. */
  private checkedAt = 0
  /** Set if the WAL could not be replaced. The descriptors may then be closed. */
  private failure: StorageFailure | undefined
  /** The frame at which `hideFromRecovery` has cut the WAL off. */
  private firstHiddenFrame: number | undefined
  private readsAhead = false
  private readonly databaseWindow = new ReadAhead()
  private readonly walWindow = new ReadAhead()

  constructor(path: string, writesIndex: boolean, extensions: Extensions = []) {
    this.extensions = extensions
    this.path = path
    this.writesIndex = writesIndex
    this.opened = open(path, writesIndex)
    this.header = this.opened.index.readHeader()
    this.frameWriter = new FrameWriter(this.opened.walFile, writesIndex)
    this.committed = new CommittedFrames(`${path}-wal`)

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

  /** SQLite reads the pages of this many frames from the database file. It is current directly after `checkUnchanged`. */
  get copiedFrames(): number {
    return this.opened.index.copiedFrames
  }

  /** The descriptor of the database file. Closing any descriptor of that file would drop SQLite's locks. */
  get descriptor(): number {
    return this.opened.databaseFile
  }

  /** Opens a connection for the user's SQL. Its owner must expect it to be closed by any later call of this class. */
  connect({ readOnly }: { readonly readOnly: boolean }): DatabaseSync {
    return this.track(undefined, () => openWithExtensions(this.path, optionsFor(readOnly), this.extensions))
  }

  /** Like `connect`, on another thread. It needs `writesIndex`. */
  connectOn<Db extends Connection>(thread: Thread<Db>, { readOnly }: { readonly readOnly: boolean }): Db {
    return this.track(thread, () => thread.connect(this.path, optionsFor(readOnly), this.extensions))
  }

  private track<Db extends Connection>(thread: Thread | undefined, connect: () => Db): Db {
    for (const other of this.connections.keys()) if (!other.isOpen) this.connections.delete(other)

    if (this.failure !== undefined) throw this.failure

    // A new connection would share the old index, but create another WAL.
    if (this.hasLostWal) this.moveToNewWal(lostWal)

    const db = connect()
    this.connections.set(db, thread)
    return db
  }

  /** Reads a page from a frame, or from the database file if `frame` is 0. The caller must check its hash. */
  read(page: number, frame: number, into: Uint8Array): Uint8Array {
    if (frame === 0 && page === lockPage) return into.fill(0)

    const file = frame === 0 ? this.descriptor : this.opened.walFile
    const position = frame === 0 ? (page - 1) * pageBytes : frameOffsetInWal(frame) + frameHeaderBytes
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
    this.checkBeforeUse()
    if (this.writingThread !== undefined || !this.hasNewCommit) return
    this.checkIndex()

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

  /** Describes what `followCommits` would find, without a check. `firstPage` is undefined unless that has changed. */
  peekCommits(): { readonly frames: number; readonly pageCount: number; readonly firstPage: Uint8Array | undefined } {
    const { index } = this.opened
    const newest = index.readHeader(this.header)
    const pages = index.pagesIn(this.frames + 1, framesIn(newest))

    const at = pages.lastIndexOf(1)
    const firstPage = at < 0 ? undefined : this.read(1, this.frames + 1 + at, newImage())
    return { frames: pages.length, pageCount: newest[field.pageCount] as number, firstPage }
  }

  /**
   * Catches up with the member's own connections. Returns the last frame of each page that they have committed since.
   * If this closes their connections instead, those commits are gone.
   */
  followCommits(): Map<number, number> {
    const { opened, header: before } = this

    // With an index that was reset meanwhile, SQLite would have worked on the wrong pages.
    const frames = new Map<number, number>()
    this.checkIndex()
    if (this.opened !== opened) return frames

    const first = framesIn(before) + 1
    const after = opened.index.headerAtLastRead(before)
    const pages = opened.index.pagesIn(first, framesIn(after))

    // SQLite starts the WAL over once another program has copied all its frames. The commit would look like none at all.
    if (!continuesFrom(before, after))
      throw new StorageFailure(`another program has run a checkpoint on ${this.path}: restart this member`)

    this.header = after
    this.committed.expect({ before, after, pages })
    this.placeAnchor()

    for (const [at, page] of pages.entries()) frames.set(page, first + at)
    return frames
  }

  /** Returns the page in a frame of the last `followCommits`, until the next call. Throws if the frame is damaged. */
  readCommitted(frame: number): Uint8Array {
    return this.committed.imageIn(this.opened.walFile, frame)
  }

  /** Throws unless all frames of the last `followCommits` are those that SQLite has committed. */
  checkCommitted(): void {
    this.committed.checkRest(this.opened.walFile)
  }

  /** Begins the anchor's read transaction, if this is the WAL's first commit. */
  private placeAnchor(): void {
    const { anchor } = this.opened
    if (this.writesIndex && this.frames > 0 && !anchor.isTransaction) anchor.exec(beginReadSql)
  }

  /** Whether a read can begin at this commit. */
  canShow(header: IndexHeader): boolean {
    return header === this.header || this.canShowEarlier(header)
  }

  private canShowEarlier(header: IndexHeader): boolean {
    return this.writesIndex && framesIn(header) >= this.shownFramesMin
  }

  /**
   * Begins a read transaction that sees a commit since the last checkpoint. `isWriting` says that one of the member's
   * own connections may have the write lock.
   *
   * Returns false if that commit cannot be shown, or not before the statement of `writingThread` has ended.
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
    if (!this.canShowEarlier(header)) return false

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

  /** Makes an earlier commit the newest again, as SQLite's rollback does for uncommitted frames. It needs `canShow`. */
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
    this.header = header
    this.placeAnchor()
  }

  /** Frees the space of the frames that follow the newest commit. None of the member's connections may be writing. */
  trimWal(): void {
    const { walFile, index, keeper } = this.opened
    if (keeper.isTransaction) return

    const committedBytes = frameOffsetInWal(framesIn(index.readHeader(this.header)) + 1)
    if (fstatSync(walFile).size > committedBytes) ftruncateSync(walFile, committedBytes)
  }

  // Commits that Synod makes

  /** Takes the write lock until `commitFrames`. None of the member's own connections may have it. */
  beginFrames(): void {
    this.checkIndex()
    this.lock()
    this.adoptEquivalentHeader()
    this.frameWriter.begin(this.header)
  }

  /** Returns the number of the new frame. */
  addFrame(page: number, image: Uint8Array): number {
    return this.frameWriter.add(page, image)
  }

  /** Makes the frames since `beginFrames` visible, all at once. */
  commitFrames(pageCount: number): void {
    const { frameWriter } = this
    this.checkIndex()
    const end = frameWriter.end(pageCount)
    this.showToRecovery()
    if (!this.writesIndex) return this.rebuildIndex(end.frames)

    this.header = this.opened.index.commit(this.header, frameWriter.pages, end)
    this.unlock()
    this.placeAnchor()
  }

  /** Lets SQLite build the index of a WAL that has this many committed frames. */
  private rebuildIndex(frames: number): void {
    this.reopen()
    if (this.frames !== frames) this.reopenAlone()
    if (this.frames !== frames) throw new StorageFailure(`SQLite has not accepted the pages in ${this.path}-wal`)
  }

  /** Closes all connections. SQLite then rebuilds the WAL index, unless another program keeps that in use. */
  private reopen(): void {
    this.closeOpened()
    this.openAgain()
    this.header = this.opened.index.readHeader()
    this.shownFramesMin = 0
  }

  private openAgain(): void {
    this.opened = open(this.path, this.writesIndex)
    this.frameWriter.file = this.opened.walFile
  }

  /** Like `reopen`, but leaves the other program behind with the old files. */
  private reopenAlone(): void {
    this.closeOpened()
    for (const suffix of ['', '-wal']) replaceWithCopy(this.path + suffix)
    rmSync(`${this.path}-shm`, { force: true })
    this.reopen()
  }

  /** Continues with another database file, and an empty WAL. Statements that still run are left with the old files. */
  replaceWith(path: string): void {
    // This must precede the closing of any connection. See `leaveStatementsBehind`.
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
    this.checkFiles()

    const { guard, anchor, index } = this.opened
    index.ignoreCheckpoints()
    for (const db of [anchor, guard]) if (db.isTransaction) db.exec('COMMIT')
  }

  /** Copies the frames into the database file, and empties the WAL. Returns false if another program's read prevents it. */
  checkpoint(): boolean {
    const hasSucceeded = this.runCheckpoint('TRUNCATE')

    // Another program's checkpoint may have been waiting for the guard. It has the write lock, and may empty the WAL.
    if (!hasSucceeded) {
      this.lock()
      this.unlock()
    }
    this.header = this.opened.index.readHeader()

    const isComplete = this.frames === 0
    if (isComplete) this.shownFramesMin = 0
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
    // With an index that was reset, SQLite would report success without having copied anything.
    this.checkIndex()
    const outcome = this.opened.keeper.prepare(`PRAGMA wal_checkpoint(${mode})`).get()
    this.checkIndex()

    return outcome?.['busy'] === 0
  }

  guardAgain(): void {
    const { guard, index } = this.opened
    if (!guard.isTransaction) guard.exec(beginReadSql)
    index.watchCheckpoints()
  }

  // Other programs

  /**
   * Repairs what another program has done to the WAL index, which may close all connections and replace the files. It
   * costs one small read. A statement's result counts only if `interferences` has not changed by the end of this call.
   */
  checkIndex(): void {
    if (this.failure !== undefined) throw this.failure

    const { index } = this.opened
    const change: IndexChange = this.writesIndex ? index.changeSince(this.header) : this.changeOfRebuiltIndex
    if (change === 'none') return
    if (change === 'reset') return this.moveToNewWal('another program has reset its index')

    // If a reader has obstructed the last checkpoint, the guard lets other programs copy the frames up to its own.
    this.interferences++
    index.watchCheckpoints()
    this.shownFramesMin = framesIn(index.readHeader())
    this.checkFiles()
  }

  /** Without `writesIndex`, another program's rebuild finds all frames, except those that `hideFromRecovery` has cut off. */
  private get changeOfRebuiltIndex(): IndexChange {
    const shown = this.opened.index.readHeader(this.header)
    const lacksFrames = framesIn(shown) < this.frames && !this.isCheckpointing
    return lacksFrames ? 'reset' : 'none'
  }

  /** Like `checkIndex`, but also notices what has not done harm yet. Call it periodically. */
  checkFiles(): void {
    this.checkIndex()
    if (this.hasLostDatabase) throw damaged('it was deleted or replaced while the member was running')

    if (this.isCheckpointing) return
    if (this.hasLostWal) this.moveToNewWal(lostWal)
    else if (this.opened.locks?.areLost === true) this.moveToNewWal(lostLocks)
  }

  /**
   * Like `checkFiles`, before a statement. A busy member thus regains its locks before another program can start. It
   * mostly does nothing, so `checkIndex` must follow the statement if its result is to count.
   */
  checkBeforeUse(): void {
    if (this.failure !== undefined) throw this.failure

    const now = performance.now()
    if (now - this.checkedAt < checkIntervalMs) return
    this.checkedAt = now

    // Without `writesIndex`, the loss of the WAL is the only sign of lost locks.
    if (!this.writesIndex) return this.checkFiles()

    this.checkIndex()
    if (this.opened.locks?.areLost === true && !this.isCheckpointing) this.moveToNewWal(lostLocks)
  }

  /** Whether the member's own checkpoint is running, which needs the files as they are. */
  private get isCheckpointing(): boolean {
    return !this.opened.guard.isTransaction
  }

  /** Closes all connections, and continues with a copy of the WAL, a new index and new locks. Every frame keeps its number. */
  private moveToNewWal(reason: string): void {
    this.interferences++

    try {
      if (this.hasLostDatabase) throw new Error('the database was deleted or replaced')
      if (this.isCheckpointing) throw new Error('a checkpoint was running')
      this.replaceWal()
    } catch (cause) {
      const problem = `${this.path}-wal cannot be used, because ${reason}, and cannot be replaced (${messageOf(cause)})`
      this.failure = new StorageFailure(`${problem}: restart this member`, { cause })
      throw this.failure
    }
    this.afterMove(reason)
  }

  private replaceWal(): void {
    const { walFile, index, keeper } = this.opened
    const isAddingFrames = keeper.isTransaction

    // A connection that touches a part of the index that another program has cut off ends the process with SIGBUS.
    index.extendTo(Math.ceil(fstatSync(walFile).size / frameBytes))

    const hasStatements = [...this.connections.values()].some((thread) => thread?.statement !== undefined)
    if (hasStatements) this.leaveStatementsBehind()
    else removeWal(this.path)

    try {
      this.writingThread = undefined
      this.closeAllButWal()
      if (hasOtherConnection(this.path)) replaceWithCopy(this.path)

      this.openAgain()
      this.takeFramesFrom(walFile, isAddingFrames)
    } finally {
      closeSync(walFile)
    }
  }

  /** `isAddingFrames` says that the frames since `beginFrames` are needed too, and the write lock. */
  private takeFramesFrom(oldWal: number, isAddingFrames: boolean): void {
    const { walFile, index } = this.opened
    const { header, frames } = this
    const emptyHeader = index.readHeader()

    // The keeper may not take the write lock yet. If a checkpoint is incomplete, it would correct the size in the file's header.
    const needsCopy = isAddingFrames || frames > 0
    const copied = needsCopy ? copyWal(oldWal, walFile, isAddingFrames ? this.frameWriter.frames : frames) : []
    const pages = copied.slice(0, frames)

    // The other program may have written to the old WAL.
    const copy = new CommittedFrames(`${this.path}-wal`)
    copy.expect({ before: emptyHeader, after: header, pages })
    copy.checkRest(walFile)

    if (this.writesIndex) {
      index.addFrames(1, pages)
      index.writeHeader(header)
      this.placeAnchor()
    } else {
      const { firstHiddenFrame } = this
      if (firstHiddenFrame !== undefined) invertSalt(walFile, firstHiddenFrame)
      this.rebuildIndex(frames)
      if (firstHiddenFrame !== undefined) invertSalt(this.opened.walFile, firstHiddenFrame)
    }

    // It may also have copied the frames into the database file.
    this.shownFramesMin = frames
    if (isAddingFrames) this.lock()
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

  private get hasLostDatabase(): boolean {
    return !isStillAt(this.descriptor, this.path)
  }

  /** Closes everything without a checkpoint. */
  close(): void {
    if (!openFiles.delete(this)) return
    if (openFiles.size === 0) process.off('exit', closeAllFiles)

    this.beforeClose()
    if (this.writingThread?.statement !== undefined) this.leaveStatementsBehind()
    this.closeOpened()
  }

  /**
   * A thread's connection closes when its statement ends, which may be at any moment. If it is then the last one,
   * SQLite runs a checkpoint, and deletes whichever WAL is at the path. It does neither once the database has moved.
   */
  private leaveStatementsBehind(): void {
    removeWal(this.path)
    replaceWithCopy(this.path)
  }

  private closeOpened(): void {
    const { guard, walFile } = this.opened
    if (!guard.isOpen) return

    this.closeAllButWal()
    closeSync(walFile)
  }

  private closeAllButWal(): void {
    const { keeper, guard, anchor, databaseFile, indexFile, locks } = this.opened
    locks?.close()

    // The guard is last, because a connection that cannot write runs no checkpoint.
    for (const db of [...this.connections.keys(), keeper, anchor, guard]) if (db.isOpen) db.close()
    this.connections.clear()

    closeDatabaseDescriptor(databaseFile, this.path)
    closeSync(indexFile)
  }
}

function optionsFor(readOnly: boolean): object {
  return { readOnly, timeout: lockWaitMs, defensive: false }
}

/** Removes a database's WAL and its index. */
export function removeWal(path: string): void {
  for (const suffix of ['-wal', '-shm']) rmSync(path + suffix, { force: true })
}
