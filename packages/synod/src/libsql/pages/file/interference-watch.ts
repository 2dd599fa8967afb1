/**
 * Notices what other programs do to a database, and recovers from it. All protection from them rests on SQLite's locks,
 * which the process can lose. See "Other programs" in README.md.
 *
 * @module
 */
import { closeSync, fstatSync } from 'node:fs'
import { messageOf } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import { volumeOf } from '../../../runtime/index.ts'
import { damaged } from '../../../sqlite/node-sqlite.ts'
import { CommittedFrames } from './committed-frames.ts'
import { frameBytes, invertSalt } from './frame-writer.ts'
import { isStillAt } from './io.ts'
import { removeWal, type OpenDatabase } from './open-database.ts'
import { hasOtherConnection, replaceWithCopy } from './other-connections.ts'
import { isLockedElsewhere } from './process-locks.ts'
import { copyWal } from './wal-copy.ts'
import { framesIn, type IndexChange } from './wal-index.ts'

const lostWal = 'another program has deleted it or its index'
const lostLocks = "this process has lost SQLite's locks"
/** Another program needs longer than this to start. */
const checkIntervalMs = 1
/** Copying a larger database could block the member for long enough to cause an election. */
const quickCopyBytesMax = 32 * 2 ** 20
/** Room for the new WAL index. */
const spareBytes = 2 ** 20
/** Looking for the locks of other programs takes some milliseconds. */
const obstacleIntervalMs = 1000

/** A method whose name ends in `OrReopen` may close all connections, and replace the files with copies. */
export class InterferenceWatch {
  /** Counts how often another program has changed the WAL or its index, or has been able to. */
  interferences = 0
  /** Called after `moveToNewWal` has closed all connections. */
  afterMove: (reason: string) => void = () => undefined
  /** Called once for each loss of the locks after which the move has to wait. */
  afterPostponing: (obstacle: string) => void = () => undefined
  private readonly files: OpenDatabase
  /** When `isCheckDue` has last returned true. */
  private checkedAt = 0
  /** Set while the locks are lost, and the move waits. */
  private postponed: { readonly until: number } | undefined
  /** Set if the WAL could not be replaced. The descriptors may then be closed. */
  private failure: StorageFailure | undefined

  constructor(files: OpenDatabase) {
    this.files = files
  }

  // Checks

  /**
   * Repairs what another program has done to the WAL index. It costs one small read. A statement's result counts only
   * if `interferences` has not changed by the end of this call.
   */
  checkIndexOrReopen(): void {
    if (this.failure !== undefined) throw this.failure

    const { writesIndex, header, opened } = this.files
    const { index } = opened
    const change = writesIndex ? index.changeSince(header) : this.changeOfUnmarkedIndex
    if (change === 'none') return
    if (change === 'reset') return this.moveToNewWal('another program has reset its index')

    // If a reader has obstructed the last checkpoint, the guard lets other programs copy the frames up to its own. Without
    // `writesIndex`, they may also have copied later ones, because the loss of the locks goes unnoticed.
    this.interferences++
    index.watchCheckpoints()
    this.files.shownFramesMin = framesIn(index.readHeader())
    this.checkFilesOrReopen()
  }

  /**
   * Without `writesIndex`, the index has no mark that would show a reset. But another program's rebuild finds all frames,
   * except those that `hideFromRecovery` has cut off.
   */
  private get changeOfUnmarkedIndex(): IndexChange {
    const { index } = this.files.opened
    const shown = index.readHeader(this.files.header)
    const lacksFrames = framesIn(shown) < this.files.frames && !this.isCheckpointing
    if (lacksFrames) return 'reset'

    return index.hasNewCheckpoint ? 'checkpoint' : 'none'
  }

  /** Like `checkIndexOrReopen`, but also notices what has not done harm yet. Call it periodically. */
  checkFilesOrReopen(): void {
    this.checkIndexOrReopen()
    this.checkSameDatabase()

    if (this.isCheckpointing) return
    if (this.hasLostWal) this.moveToNewWal(lostWal)
    else this.regainLostLocks()
  }

  /**
   * Called before a statement, so that a busy member regains its locks before another program can start. It mostly does
   * nothing, so `checkIndexOrReopen` must follow the statement if its result is to count.
   */
  checkBeforeUseOrReopen(): void {
    if (this.failure !== undefined) throw this.failure
    if (!this.isCheckDue()) return

    this.checkIndexOrReopen()
    this.checkLocksOrReopen()
  }

  /** Like `checkBeforeUseOrReopen`, but always reads the index. */
  checkBeforeTransactionOrReopen(): void {
    this.checkIndexOrReopen()
    if (this.isCheckDue()) this.checkLocksOrReopen()
  }

  private isCheckDue(): boolean {
    const now = performance.now()
    if (now - this.checkedAt < checkIntervalMs) return false

    this.checkedAt = now
    return true
  }

  /** A new connection opens the files by name. It would read another database, or share the old index with a new WAL. */
  checkBeforeConnectingOrReopen(): void {
    if (this.failure !== undefined) throw this.failure

    this.checkSameDatabase()
    if (this.hasLostWal) this.moveToNewWal(lostWal)
  }

  /** Like `checkFilesOrReopen`, but does not postpone the move, because another program is about to open the database. */
  checkBeforeProgramOrReopen(): void {
    this.checkFilesOrReopen()
    if (this.hasLostLocks && !this.isCheckpointing) this.moveToNewWal(lostLocks)
  }

  /**
   * Like `checkFilesOrReopen`, but does not postpone the move if another program is connected. When that closes, it runs
   * a checkpoint that does not exclude the member's own, and so could write an old page over a newer one.
   */
  checkBeforeCheckpointOrReopen(): void {
    this.checkFilesOrReopen()
    if (!this.hasLostLocks || this.isCheckpointing) return

    if (isLockedElsewhere(this.files.opened.databaseFile)) this.moveToNewWal(lostLocks)
  }

  /**
   * Whether the WAL was deleted, which can happen by accident. Suppose that the application opens and closes the
   * database file, for example to copy it. That releases SQLite's locks. Another program that then reads the database
   * believes that it is the only user, so when it exits, it runs a checkpoint and deletes the WAL.
   */
  get hasLostWal(): boolean {
    const { walFile, indexFile } = this.files.opened
    return !isStillAt(walFile, `${this.files.path}-wal`) || !isStillAt(indexFile, `${this.files.path}-shm`)
  }

  /** Throws if the path no longer leads to the file that is open. */
  checkSameDatabase(): void {
    if (this.hasLostDatabase) throw damaged('it was deleted or replaced while the member was running')
  }

  private get hasLostDatabase(): boolean {
    return !isStillAt(this.files.opened.databaseFile, this.files.path)
  }

  /** Whether the member's own checkpoint is running, which needs the files as they are. */
  private get isCheckpointing(): boolean {
    return !this.files.opened.guard.isTransaction
  }

  // Lost locks

  private get hasLostLocks(): boolean {
    return this.files.opened.locks?.areLost === true
  }

  private checkLocksOrReopen(): void {
    // Without `writesIndex`, the loss of the WAL is the only sign of lost locks.
    if (!this.files.writesIndex) this.checkFilesOrReopen()
    else if (!this.isCheckpointing) this.regainLostLocks()
  }

  /**
   * Lost locks have done no harm yet, and a nightly copy makes all members lose theirs at once. So the move waits for as
   * long as it would block this member, or stop it.
   */
  private regainLostLocks(): void {
    if (!this.hasLostLocks) {
      this.postponed = undefined
      return
    }

    const now = performance.now()
    if (now < (this.postponed?.until ?? 0)) return

    const obstacle = this.obstacleToMove()
    if (obstacle === undefined) return this.moveToNewWal(lostLocks)
    if (this.postponed === undefined) this.afterPostponing(obstacle)

    // A busy member has only short moments without a statement.
    this.postponed = { until: this.files.hasStatements ? now : now + obstacleIntervalMs }
  }

  private obstacleToMove(): string | undefined {
    const { path, opened, hasStatements } = this.files
    const copiesDatabase = hasStatements || isLockedElsewhere(opened.databaseFile)
    const databaseBytes = copiesDatabase ? fstatSync(opened.databaseFile).size : 0
    if (databaseBytes > quickCopyBytesMax)
      return hasStatements ? 'a statement is running' : 'another program has the database open'

    const neededBytes = databaseBytes + fstatSync(opened.walFile).size + spareBytes
    return volumeOf(path).freeBytes < neededBytes ? 'the disk lacks room for a copy' : undefined
  }

  // The move to a new WAL

  /** Closes all connections, and continues with a copy of the WAL, a new index and new locks. Every frame keeps its number. */
  private moveToNewWal(reason: string): void {
    this.interferences++

    try {
      if (this.hasLostDatabase) throw new Error('the database was deleted or replaced')
      if (this.isCheckpointing) throw new Error('a checkpoint was running')
      this.replaceWal()
    } catch (cause) {
      const problem = `${this.files.path}-wal cannot be used, because ${reason}, and cannot be replaced (${messageOf(cause)})`
      this.failure = new StorageFailure(`${problem}: restart this member`, { cause })
      throw this.failure
    }
    this.afterMove(reason)
  }

  private replaceWal(): void {
    const { files } = this
    const { walFile, index, keeper } = files.opened
    const isAddingFrames = keeper.isTransaction

    // A connection that touches a part of the index that another program has cut off ends the process with SIGBUS.
    index.extendTo(Math.ceil(fstatSync(walFile).size / frameBytes))

    if (files.hasStatements) files.leaveStatementsBehind()
    else removeWal(files.path)

    try {
      files.writingThread = undefined
      files.closeAllButWal()
      if (hasOtherConnection(files.path)) replaceWithCopy(files.path)

      files.openAgain()
      this.takeFramesFrom(walFile, isAddingFrames)
    } finally {
      closeSync(walFile)
    }
  }

  /** `isAddingFrames` says that the frames since `beginFrames` are needed too, and the write lock. */
  private takeFramesFrom(oldWal: number, isAddingFrames: boolean): void {
    const { files } = this
    const { walFile, index } = files.opened
    const { header, frames } = files
    const emptyHeader = index.readHeader()

    // The keeper may not take the write lock yet. If a checkpoint is incomplete, it would correct the size in the file's header.
    const needsCopy = isAddingFrames || frames > 0
    const copied = needsCopy ? copyWal(oldWal, walFile, isAddingFrames ? files.frameWriter.frames : frames) : []
    const pages = copied.slice(0, frames)

    // The other program may have written to the old WAL.
    const copy = new CommittedFrames(`${files.path}-wal`)
    copy.expect({ before: emptyHeader, after: header, pages })
    copy.checkRest(walFile)

    if (files.writesIndex) {
      index.addFrames(1, pages)
      index.writeHeader(header)
      files.placeAnchor()
    } else {
      const { firstHiddenFrame } = files
      if (firstHiddenFrame !== undefined) invertSalt(walFile, firstHiddenFrame)
      files.rebuildIndex(frames)
      if (firstHiddenFrame !== undefined) invertSalt(files.opened.walFile, firstHiddenFrame)
    }

    // It may also have copied the frames into the database file.
    files.shownFramesMin = frames
    if (isAddingFrames) files.lock()
  }
}
