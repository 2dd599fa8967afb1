import { andThen, immediately, inSequence, isPending, orElse, type Eventual } from '../../platform/eventual.ts'
import { messageOf } from '../../core/index.ts'
import type { ChangeInputs, InteractiveChange, PageWrites } from '../../machine/index.ts'
import { SqlError, type SqlArguments, type SqlChange, type SqlContext } from '../interactive/contract.ts'
import type { SqlFailure, SqlOutcome, SqlResult, SqlStatement } from '../interactive/contract.ts'
import { integerOf, noResult } from '../interactive/pragmas.ts'
import { ResultTooLarge } from '../interactive/result-size.ts'
import { SqlSession, type TemporaryObject } from '../interactive/session.ts'
import { connectionSettings, isReadOnly, type Pragma } from '../interactive/statement-kind.ts'
import { orFail } from '../node-sqlite.ts'
import type { DatabaseFile } from './file/database-file.ts'
import { alterColumn } from './sql/alter-column.ts'
import { readOnlyError, reopenedFailure, statementFailureOf } from './sql/failures.ts'
import type { Path, PathCounts } from './sql/paths.ts'
import type { Effects } from './sql/sql-connection.ts'
import { statementOf, type Statement } from './sql/statement.ts'
import { checkFiresNoLostTrigger, checkNamesNoLostObject, forgetLostTarget } from './sql/temporary-objects.ts'
import type { Writer } from './sql/writer.ts'
import type { Writers } from './sql/writers.ts'
import type { PendingCommit, PendingCommits } from './state/pending-commits.ts'
import type { SqlThread } from './threads/sql-thread.ts'

/** What a change needs of its storage. */
export interface ChangeHost {
  readonly file: DatabaseFile
  readonly pending: PendingCommits
  readonly paths: PathCounts
  readonly writers: Pick<Writers, 'threadFor'>
  /** Returns the session's connection on this thread, or on the member's, ready for a transaction. */
  writerFor(context: SqlContext, thread: SqlThread | undefined): Writer
  /** Called when a statement on a thread has ended. */
  statementEnded(): void
  /** Throws a `StorageFailure` if a statement's error is due to a damaged file. */
  checkDamage(error: unknown): void
  /** Throws a `SqlError` if the disk lacks room for the newest commit. */
  checkDiskSpace(commit: PendingCommit, onlyDeletes: boolean): void
  /** Called when the newest commit was taken back. */
  undone(): void
}

/**
 * One transaction of this member. It runs on its client's connection, and `finish` really commits it to the WAL. Its
 * pages then go into the log, and it stays _pending_ until the log has applied it.
 */
export class PageChange implements SqlChange, InteractiveChange {
  isRepeatable = true
  commit: PendingCommit | undefined
  /** Undefined until the first statement. */
  writer: Writer | undefined
  /** The temporary objects that the session had before, if the transaction has written to any. */
  earlierTemporaryObjects: readonly TemporaryObject[] | undefined
  /** Whether other connections must load the schema again. */
  changesSchema = false
  private readonly host: ChangeHost
  private readonly inputs: ChangeInputs
  private thread: SqlThread | undefined
  private path: Path = 'write_at_once'
  /** Settles when the statement on the thread has ended, and its effects are noted. */
  private running: Promise<unknown> | undefined
  /** Once this is set, no further statement begins. */
  private isStopped = false
  private encoded: Uint8Array | undefined
  private stage: 'new' | 'open' | 'committed' | 'rolledBack' = 'new'
  /** Whether a statement has changed the schema with `writable_schema`, which switches SQLite's checks off. */
  private hasEditedSchema = false
  /** Whether all its writes are DELETE or DROP. Those may need new pages too, as in a full-text index. */
  private onlyDeletes = true
  /** Whether a statement has failed. On a full disk, it may have left frames that have taken all space. */
  private hasFailed = false
  /** Whether its commit is large, and was refused for lack of space. */
  private mayLackRoom = false
  /** The failure after which the transaction can only be rolled back. */
  private fatal: SqlFailure | undefined

  constructor(host: ChangeHost, inputs: ChangeInputs) {
    this.host = host
    this.inputs = inputs
  }

  /** Whether the transaction may hold SQLite's write lock. */
  get isOpen(): boolean {
    return this.stage === 'open'
  }

  get isRunning(): boolean {
    return this.running !== undefined
  }

  execute(sql: string, values: SqlArguments, context?: SqlContext): Eventual<SqlOutcome> {
    this.checkConnection()
    if (this.fatal !== undefined) return this.fatal
    if (this.writer !== undefined) return this.executeOn(this.writer, sql, values)

    return andThen(this.begin(context ?? ownContext(), sql), (writer) => this.executeOn(writer, sql, values))
  }

  describe(sql: string, context: SqlContext): Eventual<SqlOutcome> {
    this.checkConnection()
    if (this.fatal !== undefined) return this.fatal

    return andThen(this.writer ?? this.begin(context, sql), (writer) => {
      this.checkNotStopped()
      try {
        return writer.describe(statementOf(sql))
      } catch (error) {
        return this.noteFailure(error, !writer.db.isOpen)
      }
    })
  }

  private executeOn(writer: Writer, sql: string, values: SqlArguments): Eventual<SqlOutcome> {
    this.checkNotStopped()
    this.host.paths.add(this.path)
    const wasInTransaction = writer.db.isTransaction

    const outcome = orElse<SqlOutcome>(
      () => this.run(writer, statementOf(sql), values),
      (error) => {
        const failure = this.noteFailure(error, !writer.db.isOpen || (wasInTransaction && !writer.db.isTransaction))

        // SQLite makes all of a statement's changes before it returns the first row, so the caller must undo them.
        const hasUnreportedChanges = error instanceof ResultTooLarge && statementOf(sql).kind === 'write'
        return hasUnreportedChanges ? { ...failure, endsTransaction: true } : failure
      },
    )
    return this.whileRunning(outcome)
  }

  /** Ends the transaction if its connection had to be closed, because another program has reset the WAL index. */
  private checkConnection(): void {
    const { writer, host } = this
    if (writer === undefined || this.isStopped) return

    orFail(() => host.file.checkIndex())
    if (!writer.db.isOpen) this.fatal ??= reopenedFailure
  }

  private noteFailure(error: unknown, endsTransaction: boolean): SqlFailure {
    if (!this.isStopped) this.host.checkDamage(error)

    const failure = statementFailureOf(error, endsTransaction)
    this.hasFailed = true
    if (endsTransaction) this.fatal = failure
    return failure
  }

  private whileRunning<Result>(work: Eventual<Result>): Eventual<Result> {
    if (!isPending(work)) return work

    const running = work.finally(() => {
      this.running = undefined
      this.host.statementEnded()
    })
    this.running = running
    return running
  }

  /** The job has given this change up, and ignores the error. */
  private checkNotStopped(): void {
    if (this.isStopped) throw new Error('the transaction was rolled back')
  }

  executeEach(statements: readonly SqlStatement[], context: SqlContext): Eventual<SqlOutcome[]> {
    const runAll = (): Eventual<SqlOutcome[]> =>
      inSequence(statements, ({ sql, values }) => this.execute(sql, values, context))

    return andThen(this.begin(context, ''), (writer) => {
      this.checkNotStopped()
      if (!writer.db.isTransaction && writer.allowsGrouping) writer.db.rows('BEGIN')
      if (writer.db.isTransaction && this.path === 'write_at_once') this.path = 'write_in_group'

      return andThen(runAll(), (outcomes) => {
        if (this.fatal === undefined) return outcomes
        if (!writer.db.isOpen) throw new SqlError(this.fatal)
        this.checkNotStopped()

        // A statement has rolled back the others too, as with OR ROLLBACK, so each needs a transaction of its own.
        this.fatal = undefined
        this.path = 'write_after_group'
        orFail(() => {
          writer.saveState()
          this.host.writerFor(context, this.thread)
        })
        return runAll()
      })
    })
  }

  private begin(context: SqlContext, firstSql: string): Eventual<Writer> {
    const { host } = this
    this.stage = 'open'

    const beginOn = (thread: SqlThread | undefined): Writer => {
      this.path = this.pathOf(context, firstSql, thread)
      const writer = host.writerFor(context, thread)
      this.writer = writer
      this.thread = thread
      host.file.writingThread = thread

      // An edit of the schema table needs a second statement in its transaction. See `flush`.
      const mayEditSchema = writer.session.state.settings.has('writable_schema') && !/^\s*vacuum\b/i.test(firstSql)
      if (!context.isAutocommit || mayEditSchema) writer.db.rows('BEGIN')
      return writer
    }

    return andThen(host.writers.threadFor(context.session, this.inputs.mayBeSlow === true), (thread) => {
      this.checkNotStopped()
      return orFail(() => beginOn(thread))
    })
  }

  private pathOf(context: SqlContext, firstSql: string, thread: SqlThread | undefined): Path {
    if (context.stateAtStart !== undefined) return 'write_repeated'
    if (this.inputs.mustBeSmall === true) return 'write_as_guest'
    if (context.isAutocommit && firstSql !== '' && isReadOnly(firstSql)) return 'query_as_write'
    return thread === undefined ? 'write_at_once' : 'write_on_thread'
  }

  private run(writer: Writer, statement: Statement, values: SqlArguments): Eventual<SqlResult> {
    const { session } = writer
    if (statement.pragma !== undefined) checkPragma(writer, statement.pragma)

    if (session.lostObjects.length > 0) {
      checkNamesNoLostObject(session, statement)

      // SQLite would drop the table of the same name that the temporary one has hidden.
      const isDropped = forgetLostTarget(session, statement) && statement.verb === 'DROP'
      if (isDropped) this.isRepeatable = false
      if (isDropped) return noResult
    }

    if (statement.columnChange !== undefined) {
      const run = (sql: string, given: SqlArguments = []): Eventual<SqlResult> => {
        this.checkNotStopped()
        return this.run(writer, statementOf(sql), given)
      }
      return alterColumn(statement.columnChange, { writer, extensions: this.host.file.extensions, run })
    }

    const check = ({ writtenTables, optimizes }: Effects): void => {
      if (session.isReadOnly && optimizes) throw readOnlyError()
      checkFiresNoLostTrigger(session, writtenTables)
    }

    writer.db.useInputs(this.inputs)
    const running = orElse(
      () => writer.run(statement, values, session.resultBytesMax, check),
      (error) => {
        if (writer.db.isOpen) this.followEffects(writer, statement)
        throw error
      },
    )

    return andThen(running, (result) => {
      if (!writer.db.isOpen) throw new Error("the statement's connection was closed")

      if (statement.pragma !== undefined) this.followPragma(writer, statement, statement.pragma)
      this.followEffects(writer, statement)
      return result
    })
  }

  private followPragma(writer: Writer, { sql }: Statement, { name, value }: Pragma): void {
    if (name === 'optimize' || (name === 'schema_version' && value !== undefined)) this.changesSchema = true
    if (value === undefined || !connectionSettings.has(name)) return

    const { session } = writer
    const settings = new Map(session.state.settings).set(name, sql)
    if (name === 'writable_schema' && writer.pragma(name) === 0n) settings.delete(name)

    session.state = { ...session.state, settings }
    writer.noteSettings(settings)
  }

  private followEffects(writer: Writer, { kind, verb }: Statement): void {
    const { writesCatalog, writesTemporary, optimizes } = writer.effects
    const { session } = writer

    this.onlyDeletes &&= verb === 'DELETE' || verb === 'DROP' || kind === 'query' || kind === 'savepoint'
    this.changesSchema ||= kind === 'schema' || verb === 'VACUUM' || writesCatalog || optimizes
    this.hasEditedSchema ||= writesCatalog && session.state.settings.has('writable_schema')

    const mayChangeSchema = kind === 'schema' || (verb === 'ROLLBACK' && this.changesSchema)
    if (mayChangeSchema) writer.forgetStatements()

    // ALTER TABLE looks through the temporary schema even if that is empty.
    const before = session.temporaryObjects
    const mayChangeObjects = mayChangeSchema && (writesTemporary || this.earlierTemporaryObjects !== undefined)
    if (mayChangeObjects) writer.saveTemporaryObjects()
    if (writesTemporary && before.length + session.temporaryObjects.length > 0) this.earlierTemporaryObjects ??= before
  }

  /** Commits in SQLite, which may take a while. `finish` reports a failure. */
  flush(): Eventual<unknown> {
    const { writer } = this

    // The change is about to be undone. Or it has been, and the connection's transaction is another change's.
    this.checkConnection()
    if (this.isStopped || this.fatal !== undefined || writer?.db.isTransaction !== true) return undefined

    const commit = (): Eventual<unknown> => {
      // Without a new version, the connections of other programs would keep the old schema.
      if (this.hasEditedSchema) writer.db.exec(`PRAGMA schema_version = ${writer.pragma('schema_version') + 1n}`)
      return writer.db.commit()
    }
    return this.whileRunning(orElse(commit, (error) => this.noteFailure(error, true)))
  }

  /** Commits. Throws a `SqlError` if SQLite or Synod refuses that, and `rollBack` must then follow. */
  finish(): void {
    this.checkNotStopped()
    immediately(this.flush())
    if (this.fatal !== undefined) throw new SqlError(this.fatal)

    orFail(() => {
      this.writer?.saveState()
      this.commit = this.host.pending.capture(this.changesSchema, true)
      if (this.hasFailed) this.host.file.trimWal()
    })
    this.host.file.writingThread = undefined
    this.stage = 'committed'
    if (this.earlierTemporaryObjects !== undefined) this.isRepeatable = false

    // If the capture has closed the connection, it has also dropped the commit.
    if (this.writer?.db.isOpen === false) throw new SqlError(reopenedFailure)

    const { commit } = this
    if (commit === undefined) return

    if (this.hasEditedSchema) this.checkSchemaLoads()
    if (commit.parts > 1 && this.inputs.mustBeSmall === true) throw new Error('the transaction needs several parts')

    // Undoing a large commit in the usual way needs as much space again.
    this.mayLackRoom = commit.parts > 1
    this.host.checkDiskSpace(commit, this.onlyDeletes)
    this.mayLackRoom = false
  }

  /** The pages of a change that is finished. A large one has them encoded later, one part at a time. */
  get pages(): PageWrites | undefined {
    const { commit } = this
    if (commit === undefined) return undefined
    if (commit.parts > 1) return { parts: commit.parts, bytes: new Uint8Array(0) }

    this.encoded ??= orFail(() => this.host.pending.encode(0))
    return { parts: 0, bytes: this.encoded }
  }

  private checkSchemaLoads(): void {
    const db = orFail(() => this.host.file.connect({ readOnly: true }))
    try {
      db.exec('SELECT 1 FROM sqlite_master LIMIT 1')
    } catch (error) {
      const message = `the transaction was rolled back, because SQLite cannot load its schema: ${messageOf(error)}`
      throw new SqlError(statementFailureOf(new Error(message), true))
    } finally {
      db.close()
    }
  }

  /** Lets no further statement begin. If one is running that cannot be interrupted, `rollBack` must wait for the result. */
  stop(): Promise<unknown> | undefined {
    this.isStopped = true
    return this.running === undefined || this.thread?.interrupt() === true ? undefined : this.running
  }

  /** Undoes the transaction, whose `pages` nobody has asked for. */
  rollBack(): void {
    const { writer, host } = this
    if (this.stage === 'rolledBack') return
    this.stage = 'rolledBack'
    this.isStopped = true
    host.file.writingThread = undefined

    const wasInTransaction = writer?.db.isOpen === true && (writer.db.isTransaction || this.fatal !== undefined)
    if (wasInTransaction) this.rollBackInSqlite(writer)
    else this.undoCommit()

    if (host.file.isOpen) host.file.trimWal()
  }

  private undoCommit(): void {
    const { host, writer } = this

    // A repetition sets the connection's counters back only if it knows that they have changed.
    if (writer?.db.isOpen === true) writer.saveState()

    // A single statement is committed as soon as it has run.
    this.commit ??= host.pending.capture(this.changesSchema, false)
    if (this.commit !== undefined) {
      if (this.mayLackRoom && host.file.canShow(this.commit.headerBefore)) host.pending.eraseNewest()
      else host.pending.undoNewest()
      host.undone()
    }
    this.commit = undefined
    this.dropConnectionIfChanged()
  }

  private rollBackInSqlite(writer: Writer): void {
    if (writer.db.isTransaction) writer.db.exec('ROLLBACK')
    writer.saveState()

    if (this.changesSchema) writer.reloadSchema()
    if (this.earlierTemporaryObjects !== undefined) writer.saveTemporaryObjects()
    this.earlierTemporaryObjects = undefined
  }

  /** Called when the commit is undone. Its changes to temporary objects cannot be, so all of those are given up. */
  dropConnectionIfChanged(): void {
    const { writer, earlierTemporaryObjects } = this
    if (writer === undefined || earlierTemporaryObjects === undefined) return

    writer.giveUp(earlierTemporaryObjects)
    this.earlierTemporaryObjects = undefined
  }
}

function ownContext(): SqlContext {
  const session = new SqlSession()
  session.isClosed = true
  return { session, hasForeignKeys: true, isAutocommit: false }
}

/** A connection that has seen an earlier schema with the same version would go on using that. */
function checkPragma(writer: Writer, { name, value }: Pragma): void {
  if (name !== 'schema_version' || value === undefined) return

  const current = writer.pragma('schema_version')
  const wanted = integerOf(value)
  if (wanted <= current || wanted >= 2n ** 31n)
    throw new Error(`PRAGMA schema_version can only be raised, and is ${current}`)
}
