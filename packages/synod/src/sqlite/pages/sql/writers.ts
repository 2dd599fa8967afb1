import type { Eventual } from '../../../platform/eventual.ts'
import type { Logger } from '../../../core/index.ts'
import { ViewEnded, type SqlContext } from '../../interactive/contract.ts'
import type { SqlSession } from '../../interactive/session.ts'
import type { DatabaseFile } from '../file/database-file.ts'
import type { IndexHeader } from '../file/wal-index.ts'
import type { SqlThread } from '../threads/sql-thread.ts'
import type { Threads } from '../threads/threads.ts'
import { LocalDatabase } from './database.ts'
import { Writer } from './writer.ts'

/** One commit, and the ID of its schema. */
export interface DatabaseState {
  readonly header: IndexHeader
  readonly schemaId: number
}

const skippedIndexWarning =
  'an index or a generated column calls a date function without arguments, such as unixepoch(). A new database ' +
  'needs no action. If an earlier release has written to this one, it may have skipped that index, so run ' +
  '`PRAGMA integrity_check`. If that reports an index, drop it, delete any duplicate rows, and create it again with ' +
  'a single `execute` on Linux'

/**
 * The clients' connections. Each client may have one on the member's thread, and one on the thread for slow writes.
 * Temporary objects belong to one connection, so a client that has any uses only that one.
 */
export class Writers {
  private readonly file: DatabaseFile
  private readonly threads: Threads
  private readonly log: Logger | undefined
  private readonly local = new Map<SqlSession, Writer>()
  private readonly remote = new Map<SqlSession, Writer>()
  /** The sessions whose last transaction was on the thread. */
  private readonly onThread = new WeakSet<SqlSession>()
  private thread: SqlThread | undefined
  private starting: Promise<SqlThread | undefined> | undefined
  private hasWarned = false

  constructor(file: DatabaseFile, threads: Threads, log: Logger | undefined) {
    this.log = log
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

  /** Returns the connection for a transaction on the newest commit. `thread` is the result of `threadFor`. */
  forTransaction(context: SqlContext, thread: SqlThread | undefined, schemaId: number): Writer {
    if (thread === undefined) this.onThread.delete(context.session)
    else this.onThread.add(context.session)

    return this.prepared(context, thread, { header: this.file.header, schemaId })
  }

  /**
   * Returns the connection on the member's thread, which shows this state until its `endRead`. No statement may be
   * running on the thread for writes. See `DatabaseFile.beginRead` for `isWriting`.
   */
  forQuery(context: SqlContext, state: DatabaseState, isWriting: boolean): Writer {
    const { file } = this

    const isNewest = state.header === file.header && file.writingThread === undefined
    const beginRead = ({ db }: Writer): void => {
      if (!isNewest && !file.beginRead(db, state.header, isWriting)) throw new ViewEnded('its commit cannot be read')
    }

    const writer = this.prepared(context, undefined, state, beginRead)
    writer.useInputs(undefined)
    return writer
  }

  /** Returns a connection that is sure to see this state and its whole schema. It replaces one that does not. */
  private prepared(
    { session, hasForeignKeys }: SqlContext,
    thread: SqlThread | undefined,
    { header, schemaId }: DatabaseState,
    beginRead?: (writer: Writer) => void,
  ): Writer {
    const isUsable = (writer: Writer, isLastResort = false): boolean => {
      try {
        writer.useForeignKeys(hasForeignKeys)
        beginRead?.(writer)
        if (!writer.canServe(session.state.settings) || !writer.tryAdvanceTo(header)) return false

        // A setting such as `max_page_count` would fail without the schema.
        writer.useSchema(schemaId)
        if (writer.rejectsDefinition && !isLastResort) return false

        writer.useSessionState()
        return true
      } catch (error) {
        // Nobody knows which of the settings the connection has now.
        writer.close()
        throw error
      }
    }

    const existing = this.connectionOf(session, thread)
    if (isUsable(existing)) return existing

    const fresh = this.open(session, thread, true)
    if (isUsable(fresh)) return fresh

    // An index or a generated column may call SQLite's own `unixepoch()`, but not the one that replaces it.
    const plain = this.open(session, thread, false)
    if (isUsable(plain, true) && !plain.rejectsDefinition) this.warnOfSkippedIndex()
    return plain
  }

  private warnOfSkippedIndex(): void {
    if (!this.hasWarned) this.log?.warn(skippedIndexWarning)
    this.hasWarned = true
  }

  /** Returns the session's connection on this thread, or on the member's. */
  connectionOf(session: SqlSession, thread?: SqlThread): Writer {
    const existing = (thread === undefined ? this.local : this.remote).get(session)
    return existing?.db.isOpen === true ? existing : this.open(session, thread, true)
  }

  /** Takes the place of the session's earlier connection there. */
  private open(session: SqlSession, thread: SqlThread | undefined, repeatsInputs: boolean): Writer {
    const { file } = this
    const writers = thread === undefined ? this.local : this.remote
    writers.get(session)?.close()

    const options = { readOnly: false }
    const db = thread === undefined ? new LocalDatabase(file.connect(options)) : file.connectOn(thread, options)
    try {
      const writer = new Writer(db, session, repeatsInputs)
      writers.set(session, writer)
      return writer
    } catch (error) {
      if (db.isOpen) db.close()
      throw error
    }
  }

  /** Closes the connections of the clients that are closed, and those whose open read would prevent all checkpoints. */
  closeUnused(isInUse: (writer: Writer) => boolean): void {
    const { header, writingThread } = this.file

    for (const writers of [this.local, this.remote])
      for (const [session, writer] of writers) {
        const mayBeStuck = writingThread === undefined && writer.mayHaveOpenRead
        if ((!session.isClosed && !mayBeStuck) || isInUse(writer)) continue

        if (session.isClosed) writers.delete(session)
        if (session.isClosed || !writer.tryAdvanceTo(header)) writer.close()
      }
  }

  /** Called when the thread's statement was left with the old files. The next slow write gets a new thread. */
  dropThread(): void {
    this.thread?.stop()
  }
}
