import type { Eventual } from '../../../platform/eventual.ts'
import type { Logger } from '../../../core/index.ts'
import { ViewEnded, type SqlContext } from '../../sql/contract.ts'
import type { SqlSession } from '../../sql/session.ts'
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
  '`PRAGMA integrity_check`. If that reports an index, drop it, delete any duplicate rows, and create it again ' +
  'without that call'

/** The connections on one thread. */
interface Connections {
  /** All sessions that have none of their own take turns on this one. */
  common: Writer | undefined
  readonly own: Map<SqlSession, Writer>
}

/**
 * The connections that can write, on the member's thread and on the thread for slow writes. Temporary objects belong to
 * one connection, so a session keeps the one on which it has made any, and uses only that one while it has them.
 */
export class Writers {
  private readonly file: DatabaseFile
  private readonly threads: Threads
  private readonly log: Logger | undefined
  private readonly local: Connections = { common: undefined, own: new Map() }
  private readonly remote: Connections = { common: undefined, own: new Map() }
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
    const { common, own } = this.local
    return (common?.session === session || own.has(session)) && !this.onThread.has(session)
  }

  get canUseThread(): boolean {
    return this.thread?.isAlive === true || this.threads.canStart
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

    // The common connection may have another session's open transaction.
    const { own } = this.connectionsOn(undefined)
    if (isWriting && !own.has(context.session)) own.set(context.session, this.connect(context.session, undefined, true))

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

  /** Returns the connection for a session on this thread, or on the member's. */
  connectionOf(session: SqlSession, thread?: SqlThread): Writer {
    const connections = this.connectionsOn(thread)
    const existing = needsOwn(session, connections) ? connections.own.get(session) : connections.common
    if (existing?.db.isOpen !== true) return this.open(session, thread, true)

    existing.session = session
    return existing
  }

  private connectionsOn(thread: SqlThread | undefined): Connections {
    const connections = thread === undefined ? this.local : this.remote
    leaveToLastSession(connections)
    return connections
  }

  /** Takes the place of the connection that the session would have got there. */
  private open(session: SqlSession, thread: SqlThread | undefined, repeatsInputs: boolean): Writer {
    const connections = this.connectionsOn(thread)
    const isOwn = needsOwn(session, connections)
    const earlier = isOwn ? connections.own.get(session) : connections.common
    earlier?.close()

    const writer = this.connect(session, thread, repeatsInputs)
    if (isOwn) connections.own.set(session, writer)
    else connections.common = writer
    return writer
  }

  private connect(session: SqlSession, thread: SqlThread | undefined, repeatsInputs: boolean): Writer {
    const { file } = this
    const options = { readOnly: false }

    const db = thread === undefined ? new LocalDatabase(file.connect(options)) : file.connectOn(thread, options)
    try {
      return new Writer(db, session, repeatsInputs)
    } catch (error) {
      if (db.isOpen) db.close()
      throw error
    }
  }

  /** Closes the connections of the sessions that are closed, and those whose open read would prevent all checkpoints. */
  closeUnused(isInUse: (writer: Writer) => boolean): void {
    const { header, writingThread } = this.file

    const closeIfStuck = (writer: Writer | undefined): void => {
      const mayBeStuck = writingThread === undefined && writer?.mayHaveOpenRead === true
      if (mayBeStuck && !isInUse(writer) && !writer.tryAdvanceTo(header)) writer.close()
    }

    for (const connections of [this.local, this.remote]) {
      leaveToLastSession(connections)
      closeIfStuck(connections.common)

      for (const [session, writer] of connections.own) {
        if (!session.isClosed) {
          closeIfStuck(writer)
        } else if (!isInUse(writer)) {
          connections.own.delete(session)
          writer.close()
        }
      }
    }
  }

  /** Called when the thread's statement was left with the old files. The next slow write gets a new thread. */
  dropThread(): void {
    this.thread?.stop()
  }
}

function needsOwn(session: SqlSession, { own }: Connections): boolean {
  return session.temporaryObjects.length > 0 || own.has(session)
}

/** Makes the common connection its last session's own, if that has left temporary data there. */
function leaveToLastSession(connections: Connections): void {
  const { common, own } = connections
  if (common?.hasTemporaryData !== true) return

  own.get(common.session)?.close()
  own.set(common.session, common)
  connections.common = undefined
}
