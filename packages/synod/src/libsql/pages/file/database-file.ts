/**
 * A SQLite database in WAL mode, whose pages Synod reads and writes beside SQLite's own connections.
 * open-database.ts explains Synod's own three: the keeper, the guard and the anchor.
 *
 * @module
 */
import { fstatSync, ftruncateSync, renameSync } from 'node:fs'
import { open as openHandle } from 'node:fs/promises'
import { dirname } from 'node:path'
import type { DatabaseSync } from 'node:sqlite'
import { StorageFailure } from '../../../machine/index.ts'
import { syncDirectory } from '../../../runtime/index.ts'
import { openWithExtensions, type Extensions } from '../../../sqlite/extensions.ts'
import { CommittedFrames } from './committed-frames.ts'
import { frameHeaderBytes, frameOffsetInWal, invertSalt } from './frame-writer.ts'
import { InterferenceWatch } from './interference-watch.ts'
import { readAt } from './io.ts'
import { OpenDatabase, removeWal, type Connection, type Thread } from './open-database.ts'
import { beginReadSql, lockWaitMs } from './opened.ts'
import { lockPage, newImage, pageBytes } from './page.ts'
import { ReadAhead } from './read-ahead.ts'
import { continuesFrom, field, framesIn, showSameCommit, type IndexHeader } from './wal-index.ts'

interface ConnectingThread<Db> extends Thread {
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
  /** Recovers from what other programs do. */
  readonly watch: InterferenceWatch
  /** Called before the files are closed, which must not happen while a thread uses them. */
  beforeClose: () => void = () => undefined
  private readonly files: OpenDatabase
  private readonly committed: CommittedFrames
  private readsAhead = false
  private readonly databaseWindow = new ReadAhead()
  private readonly walWindow = new ReadAhead()

  constructor(path: string, writesIndex: boolean, extensions: Extensions = []) {
    this.extensions = extensions
    this.path = path
    this.writesIndex = writesIndex
    this.files = new OpenDatabase(path, writesIndex)
    this.watch = new InterferenceWatch(this.files)
    this.committed = new CommittedFrames(`${path}-wal`)

    if (openFiles.size === 0) process.on('exit', closeAllFiles)
    openFiles.add(this)
  }

  get isOpen(): boolean {
    return openFiles.has(this)
  }

  /** Describes the newest commit. It is replaced whenever that changes, and after each checkpoint. */
  get header(): IndexHeader {
    return this.files.header
  }

  set header(header: IndexHeader) {
    this.files.header = header
  }

  /** Set while the member's open transaction is on another thread. That may commit whenever its statement runs. */
  get writingThread(): Thread | undefined {
    return this.files.writingThread
  }

  set writingThread(thread: Thread | undefined) {
    this.files.writingThread = thread
  }

  /** The number of committed frames in the WAL. */
  get frames(): number {
    return this.files.frames
  }

  /** The size of the database after the newest commit. It is known only while the WAL has frames. */
  get pageCount(): number {
    return this.header[field.pageCount] as number
  }

  /** SQLite reads the pages of this many frames from the database file. It is current directly after `checkUnchanged`. */
  get copiedFrames(): number {
    return this.files.opened.index.copiedFrames
  }

  /** The descriptor of the database file. Closing any descriptor of that file would drop SQLite's locks. */
  get descriptor(): number {
    return this.files.opened.databaseFile
  }

  /** Opens a connection for the user's SQL. Its owner must expect it to be closed by any later call of this class. */
  connect({ readOnly }: { readonly readOnly: boolean }): DatabaseSync {
    return this.track(undefined, () => openWithExtensions(this.path, optionsFor(readOnly), this.extensions))
  }

  /** Like `connect`, on another thread. It needs `writesIndex`. */
  connectOn<Db extends Connection>(thread: ConnectingThread<Db>, { readOnly }: { readonly readOnly: boolean }): Db {
    return this.track(thread, () => thread.connect(this.path, optionsFor(readOnly), this.extensions))
  }

  private track<Db extends Connection>(thread: Thread | undefined, connect: () => Db): Db {
    this.watch.checkBeforeConnectingOrReopen()

    const db = connect()
    this.files.track(db, thread)
    return db
  }

  /** Reads a page from a frame, or from the database file if `frame` is 0. The caller must check its hash. */
  read(page: number, frame: number, into: Uint8Array): Uint8Array {
    if (frame === 0 && page === lockPage) return into.fill(0)

    const file = frame === 0 ? this.descriptor : this.files.opened.walFile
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
    return this.files.opened.index.readHeader(this.header) !== this.header
  }

  /** Throws if another program has written to the database. It may close all connections, like the checks of `watch`. */
  checkUnchanged(): void {
    this.watch.checkBeforeTransactionOrReopen()
    if (this.writingThread !== undefined || this.files.opened.index.headerAtLastRead(this.header) === this.header)
      return

    // Such a program takes the write lock. Without it, this may have read half of a header that was being rebuilt.
    this.files.lock()
    try {
      this.adoptEquivalentHeader()
    } finally {
      this.files.unlock()
    }
  }

  /** Another program may rebuild the index, or start an empty WAL over, without writing. The caller has the write lock. */
  private adoptEquivalentHeader(): void {
    const header = this.files.opened.index.readHeader(this.header)
    if (!showSameCommit(header, this.header))
      throw new StorageFailure(
        `another program has written to ${this.path}, which only Synod may do. Close that program, and restart this ` +
          'member, which discards those changes. To change data, use `synod replicate sql --write`',
      )

    this.header = header
  }

  /** Describes what `followCommits` would find, without a check. `firstPage` is undefined unless that has changed. */
  peekCommits(): { readonly frames: number; readonly pageCount: number; readonly firstPage: Uint8Array | undefined } {
    const { index } = this.files.opened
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
    const { opened, header: before } = this.files

    // With an index that was reset meanwhile, SQLite would have worked on the wrong pages.
    const frames = new Map<number, number>()
    this.watch.checkIndexOrReopen()
    if (this.files.opened !== opened) return frames

    const first = framesIn(before) + 1
    const after = opened.index.headerAtLastRead(before)
    const pages = opened.index.pagesIn(first, framesIn(after))

    // SQLite starts the WAL over once another program has copied all its frames. The commit would look like none at all.
    if (!continuesFrom(before, after))
      throw new StorageFailure(`another program has run a checkpoint on ${this.path}: restart this member`)

    this.header = after
    this.committed.expect({ before, after, pages })
    this.files.placeAnchor()

    for (const [at, page] of pages.entries()) frames.set(page, first + at)
    return frames
  }

  /** Returns the page in a frame of the last `followCommits`, until the next call. Throws if the frame is damaged. */
  readCommitted(frame: number): Uint8Array {
    return this.committed.imageIn(this.files.opened.walFile, frame)
  }

  /** Throws unless all frames of the last `followCommits` are those that SQLite has committed. */
  checkCommitted(): void {
    this.committed.checkRest(this.files.opened.walFile)
  }

  /** Whether a read can begin at this commit. */
  canShow(header: IndexHeader): boolean {
    return header === this.header || this.canShowEarlier(header)
  }

  private canShowEarlier(header: IndexHeader): boolean {
    return this.writesIndex && !this.isBehindCheckpoint(header)
  }

  /** Whether the database file may have later pages than this commit, so that a read there would return those. */
  isBehindCheckpoint(header: IndexHeader): boolean {
    return framesIn(header) < this.files.shownFramesMin
  }

  /**
   * Begins a read transaction that sees a commit since the last checkpoint. `isWriting` says that one of the member's
   * own connections may have the write lock. `begin` can send other statements along with `beginReadSql`.
   *
   * Returns false if that commit cannot be shown, or not before the statement of `writingThread` has ended.
   */
  beginRead(
    db: Connection,
    header: IndexHeader,
    isWriting: boolean,
    begin = (): void => db.exec(beginReadSql),
  ): boolean {
    const { writingThread } = this
    const { index } = this.files.opened
    if (writingThread?.statement !== undefined) return this.beginReadBesideThread(db, header, begin)

    const newest = writingThread === undefined ? this.header : index.readHeader(this.header)
    if (header === newest) {
      begin()
      return true
    }
    if (!this.canShowEarlier(header)) return false

    const hasLocked = this.lockUnlessOurs(isWriting)
    try {
      index.writeHeader(header)
      begin()
    } finally {
      index.writeHeader(newest)
      if (hasLocked) this.files.unlock()
    }
    return true
  }

  /** Takes the write lock, unless one of the member's own connections has it. Returns whether `unlock` must follow. */
  private lockUnlessOurs(isWriting: boolean): boolean {
    // The keeper has it for as long as another member's large transaction is being written.
    if (this.files.opened.keeper.isTransaction) return false

    return isWriting ? this.files.tryLock() : this.files.lock()
  }

  /** A writer that saw an earlier header in the index would overwrite committed frames, so only the newest can be read. */
  private beginReadBesideThread(db: Connection, header: IndexHeader, begin: () => void): boolean {
    const isNewest = (): boolean => this.files.opened.index.readHeader(header) === header
    if (!isNewest()) return false

    begin()
    if (isNewest()) return true

    db.exec('COMMIT')
    return false
  }

  /** Keeps a program that opens the database after a crash from finding the commits that follow this one. */
  hideFromRecovery(header: IndexHeader): void {
    this.files.firstHiddenFrame = framesIn(header) + 1
    invertSalt(this.files.opened.walFile, this.files.firstHiddenFrame)
  }

  showToRecovery(): void {
    if (this.files.firstHiddenFrame !== undefined) invertSalt(this.files.opened.walFile, this.files.firstHiddenFrame)
    this.files.firstHiddenFrame = undefined
  }

  /** Makes an earlier commit the newest again, as SQLite's rollback does for uncommitted frames. It needs `canShow`. */
  rewindTo(header: IndexHeader): void {
    const { index, anchor } = this.files.opened
    if (anchor.isTransaction) anchor.exec('COMMIT')

    this.files.lock()
    try {
      index.writeHeader(header)
    } finally {
      this.files.unlock()
    }

    // The later frames stay hidden from recovery.
    this.files.firstHiddenFrame = undefined
    this.header = header
    this.files.placeAnchor()
  }

  /** Frees the space of the frames that follow the newest commit. None of the member's connections may be writing. */
  trimWal(): void {
    const { walFile, index, keeper } = this.files.opened
    if (keeper.isTransaction) return

    const committedBytes = frameOffsetInWal(framesIn(index.readHeader(this.header)) + 1)
    if (fstatSync(walFile).size > committedBytes) ftruncateSync(walFile, committedBytes)
  }

  // Commits that Synod makes

  /** Takes the write lock until `commitFrames`. None of the member's own connections may have it. */
  beginFrames(): void {
    this.watch.checkIndexOrReopen()
    this.files.lock()
    this.adoptEquivalentHeader()
    this.files.frameWriter.begin(this.header)
  }

  /** Returns the number of the new frame. */
  addFrame(page: number, image: Uint8Array): number {
    return this.files.frameWriter.add(page, image)
  }

  /** Makes the frames since `beginFrames` visible, all at once. */
  commitFrames(pageCount: number): void {
    const { frameWriter } = this.files
    this.watch.checkIndexOrReopen()
    const end = frameWriter.end(pageCount)
    this.showToRecovery()

    if (!this.writesIndex) {
      // The files are opened by their names again, after which nothing would show that one is not the same.
      this.watch.checkSameDatabase()
      return this.files.rebuildIndex(end.frames)
    }

    this.header = this.files.opened.index.commit(this.header, frameWriter.pages, end)
    this.files.unlock()
    this.files.placeAnchor()
  }

  /** Gives up the frames since `beginFrames`, if that or a later step has failed. */
  abandonFrames(): void {
    if (this.files.opened.keeper.isTransaction) this.files.unlock()
  }

  /** Continues with another database file, and an empty WAL. Statements that still run are left with the old files. */
  replaceWith(path: string): void {
    // This must precede the closing of any connection. See `leaveStatementsBehind`.
    removeWal(this.path)
    renameSync(path, this.path)
    syncDirectory(dirname(this.path))

    this.writingThread = undefined
    this.files.reopen()
  }

  // Checkpoints

  /** Lets any connection run a checkpoint, until `guardAgain`. The member's own readers must have ended. */
  allowCheckpoints(): void {
    this.watch.checkBeforeCheckpointOrReopen()

    const { guard, anchor, index } = this.files.opened
    index.ignoreCheckpoints()
    for (const db of [anchor, guard]) if (db.isTransaction) db.exec('COMMIT')
  }

  /** Copies the frames into the database file, and empties the WAL. Returns false if another program's read prevents it. */
  checkpoint(): boolean {
    const hasSucceeded = this.runCheckpoint('TRUNCATE')

    // Another program's checkpoint may have been waiting for the guard. It has the write lock, and may empty the WAL.
    if (!hasSucceeded) {
      this.files.lock()
      this.files.unlock()
    }
    this.header = this.files.opened.index.readHeader()

    const isComplete = this.frames === 0
    if (isComplete) this.files.shownFramesMin = 0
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
    this.watch.checkIndexOrReopen()
    const outcome = this.files.opened.keeper.prepare(`PRAGMA wal_checkpoint(${mode})`).get()
    this.watch.checkIndexOrReopen()

    return outcome?.['busy'] === 0
  }

  guardAgain(): void {
    const { guard, index } = this.files.opened
    if (!guard.isTransaction) guard.exec(beginReadSql)
    index.watchCheckpoints()
  }

  /** Closes everything without a checkpoint. */
  close(): void {
    if (!openFiles.delete(this)) return
    if (openFiles.size === 0) process.off('exit', closeAllFiles)

    this.beforeClose()
    if (this.writingThread?.statement !== undefined) this.files.leaveStatementsBehind()
    this.files.close()
  }
}

function optionsFor(readOnly: boolean): object {
  return { readOnly, timeout: lockWaitMs, defensive: false }
}
