import type { Eventual } from '../../../platform/eventual.ts'
import type { SqlSession } from '../../interactive/session.ts'
import { orFail } from '../../node-sqlite.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import type { SqlThread } from '../threads/sql-thread.ts'
import type { Threads } from '../threads/threads.ts'
import { LocalDatabase } from './database.ts'
import { Writer } from './writer.ts'

/**
 * The clients' connections. Each client may have one on the member's thread, and one on the thread for slow writes.
 * Temporary objects belong to one connection, so a client that has any uses only that one.
 */
export class Writers {
  private readonly file: DatabaseFile
  private readonly threads: Threads
  private readonly local = new Map<SqlSession, Writer>()
  private readonly remote = new Map<SqlSession, Writer>()
  /** The sessions whose last transaction was on the thread. */
  private readonly onThread = new WeakSet<SqlSession>()
  private thread: SqlThread | undefined
  private starting: Promise<SqlThread | undefined> | undefined

  constructor(file: DatabaseFile, threads: Threads) {
    this.file = file
    this.threads = threads
  }

  /** Whether the session has a connection on the member's thread, with the pages of its last transaction in its cache. */
  isWarm(session: SqlSession): boolean {
    return this.local.has(session) && !this.onThread.has(session)
  }

  /** Whether the session's temporary objects are on the thread. */
  isTiedToThread(session: SqlSession): boolean {
    return session.temporaryObjects.length > 0 && this.onThread.has(session)
  }

  /** Returns the thread on which the session's next transaction runs, or undefined for the member's own. */
  threadFor(session: SqlSession, mayBeSlow: boolean): Eventual<SqlThread | undefined> {
    const usesThread = session.temporaryObjects.length > 0 ? this.onThread.has(session) : mayBeSlow
    if (!usesThread) return undefined

    // The thread may have temporary objects, so it stays in use even if no further one can start.
    if (this.thread?.isAlive === true) return this.thread
    if (!this.threads.canStart) return undefined

    this.starting ??= this.startThread()
    return this.starting
  }

  private async startThread(): Promise<SqlThread | undefined> {
    this.thread = await this.threads.start()
    this.starting = undefined
    return this.thread
  }

  /** Returns the connection for a transaction. `thread` is the result of `threadFor`. */
  forTransaction(session: SqlSession, thread: SqlThread | undefined): Writer {
    if (thread === undefined) this.onThread.delete(session)
    else this.onThread.add(session)

    return this.connectionOf(session, thread)
  }

  /** Returns the session's connection on this thread, or on the member's. */
  connectionOf(session: SqlSession, thread?: SqlThread): Writer {
    const { file } = this
    const writers = thread === undefined ? this.local : this.remote
    const existing = writers.get(session)
    if (existing?.db.isOpen === true) return existing

    const options = { readOnly: false }
    const writer = orFail(() => {
      const db = thread === undefined ? new LocalDatabase(file.connect(options)) : file.connectOn(thread, options)
      return new Writer(db, session)
    })
    writers.set(session, writer)
    return writer
  }

  /** Closes the connections of the clients that are closed. */
  closeUnused(isInUse: (writer: Writer) => boolean): void {
    for (const writers of [this.local, this.remote])
      for (const [session, writer] of writers) {
        if (!session.isClosed || isInUse(writer)) continue

        writers.delete(session)
        if (writer.db.isOpen) writer.db.close()
      }
  }

  /** Called when the thread's statement was left with the old files. The next slow write gets a new thread. */
  dropThread(): void {
    this.thread?.stop()
  }
}
