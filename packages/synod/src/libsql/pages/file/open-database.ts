/**
 * Everything that is open on a database: SQLite's connections, and Synod's descriptors of its three files.
 *
 * Three connections are Synod's own, and need no readable schema. The _keeper_ takes SQLite's write lock, and runs
 * checkpoints. The _guard_ always has a read transaction open, so that no other program can run a checkpoint. The _anchor_
 * has one at the WAL's first commit. A reader needs one of four marks, with a commit that is not later than its own, and
 * can always share the anchor's.
 *
 * @module
 */
import { closeSync, rmSync } from 'node:fs'
import { StorageFailure } from '../../../machine/index.ts'
import { codeOf } from '../../../sqlite/node-sqlite.ts'
import { closeDatabaseDescriptor } from './database-descriptor.ts'
import { FrameWriter } from './frame-writer.ts'
import { beginReadSql, lockWaitMs, open, type Opened } from './opened.ts'
import { busyCode, replaceWithCopy } from './other-connections.ts'
import { framesIn, type IndexHeader } from './wal-index.ts'

/** A connection on any thread. */
export interface Connection {
  readonly isOpen: boolean
  exec(sql: string): void
  close(): void
}

/** Another thread with connections to the file. */
export interface Thread {
  /** Undefined unless a statement is running there. */
  readonly statement: object | undefined
}

/** The state that `DatabaseFile` shares with its `InterferenceWatch`. The former explains the members that it passes on. */
export class OpenDatabase {
  readonly path: string
  readonly writesIndex: boolean
  readonly frameWriter: FrameWriter
  opened: Opened
  header: IndexHeader
  writingThread: Thread | undefined
  /** SQLite would read wrong pages at a header with fewer frames, because another program has run a checkpoint. */
  shownFramesMin = 0
  /** The frame at which `hideFromRecovery` has cut the WAL off. */
  firstHiddenFrame: number | undefined
  /** Each connection for the user's SQL, with its thread. */
  private readonly connections = new Map<Connection, Thread | undefined>()

  constructor(path: string, writesIndex: boolean) {
    this.path = path
    this.writesIndex = writesIndex
    this.opened = open(path, writesIndex)
    this.header = this.opened.index.readHeader()
    this.frameWriter = new FrameWriter(this.opened.walFile, writesIndex)
  }

  get frames(): number {
    return framesIn(this.header)
  }

  /** Notes a connection for the user's SQL, which is closed together with the others. */
  track(db: Connection, thread: Thread | undefined): void {
    for (const other of this.connections.keys()) if (!other.isOpen) this.connections.delete(other)
    this.connections.set(db, thread)
  }

  /** Whether a statement is running on a thread, whose connection cannot close before it has ended. */
  get hasStatements(): boolean {
    return [...this.connections.values()].some((thread) => thread?.statement !== undefined)
  }

  /** Begins the anchor's read transaction, if this is the WAL's first commit. */
  placeAnchor(): void {
    const { anchor } = this.opened
    if (this.writesIndex && this.frames > 0 && !anchor.isTransaction) anchor.exec(beginReadSql)
  }

  // The write lock

  lock(): true {
    for (let waitedMs = 0; !this.tryLock(); waitedMs++) {
      if (waitedMs === lockWaitMs)
        throw new StorageFailure(`another program is writing to ${this.path}: close it, and restart this member`)
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 1)
    }
    return true
  }

  tryLock(): boolean {
    try {
      this.opened.lock.run()
      return true
    } catch (error) {
      if ((codeOf(error) & 0xff) === busyCode) return false
      throw error
    }
  }

  unlock(): void {
    this.opened.unlock.run()
  }

  // Opening the files again

  /** Lets SQLite build the index of a WAL that has this many committed frames. */
  rebuildIndex(frames: number): void {
    this.reopen()
    if (this.frames !== frames) this.reopenAlone()
    if (this.frames !== frames) throw new StorageFailure(`SQLite has not accepted the pages in ${this.path}-wal`)
  }

  /** Closes all connections. SQLite then rebuilds the WAL index, unless another program keeps that in use. */
  reopen(): void {
    this.close()
    this.openAgain()
    this.header = this.opened.index.readHeader()
    this.shownFramesMin = 0
  }

  openAgain(): void {
    this.opened = open(this.path, this.writesIndex)
    this.frameWriter.file = this.opened.walFile
  }

  /** Like `reopen`, but leaves the other program behind with the old files. */
  private reopenAlone(): void {
    this.close()
    for (const suffix of ['', '-wal']) replaceWithCopy(this.path + suffix)
    rmSync(`${this.path}-shm`, { force: true })
    this.reopen()
  }

  /**
   * A thread's connection closes when its statement ends, which may be at any moment. If it is then the last one,
   * SQLite runs a checkpoint, and deletes whichever WAL is at the path. It does neither once the database has moved.
   */
  leaveStatementsBehind(): void {
    removeWal(this.path)
    replaceWithCopy(this.path)
  }

  close(): void {
    const { guard, walFile } = this.opened
    if (!guard.isOpen) return

    this.closeAllButWal()
    closeSync(walFile)
  }

  closeAllButWal(): void {
    const { keeper, guard, anchor, databaseFile, indexFile, locks } = this.opened
    locks?.close()

    // The guard is last, because a connection that cannot write runs no checkpoint.
    for (const db of [...this.connections.keys(), keeper, anchor, guard]) if (db.isOpen) db.close()
    this.connections.clear()

    closeDatabaseDescriptor(databaseFile, this.path)
    closeSync(indexFile)
  }
}

/** Removes a database's WAL and its index. */
export function removeWal(path: string): void {
  for (const suffix of ['-wal', '-shm']) rmSync(path + suffix, { force: true })
}
