/**
 * One transaction of this member. Its job calls the methods of `PageChange` in this order:
 *
 * 1. `execute` for each statement, or one call of `executeGroup` or `executeScript`. That chooses the connection.
 * 2. `flush`, which really commits to the WAL, and checks the tables that it may have copied.
 * 3. `finish`, which turns that commit into a _pending_ one, whose `pages` go into the log.
 *
 * `rollBack` may take the place of any step. On the member's thread, each step completes at once. On another it returns
 * a promise, so the code uses `andThen` and `orElse` in place of `await` and `catch`.
 *
 * @module
 */
import { andThen, immediately, inSequence, isPending, orElse, type Eventual } from '../../platform/eventual.ts'
import { messageOf, present } from '../../core/index.ts'
import { StorageFailure, type ChangeInputs, type InteractiveChange, type PageWrites } from '../../machine/index.ts'
import {
  firstContextsOf,
  ownContext,
  SqlError,
  type SqlArguments,
  type SqlChange,
  type SqlContext,
} from '../sql/contract.ts'
import type { GroupedWrite, SqlFailure, SqlOutcome, SqlStatement } from '../sql/contract.ts'
import { ResultRefused } from '../sql/result-size.ts'
import type { SqlSession } from '../sql/session.ts'
import { isReadOnly } from '../../sqlite/statements/statement-kind.ts'
import { orFail } from '../../sqlite/node-sqlite.ts'
import type { DatabaseFile } from './file/database-file.ts'
import { SourceCheck } from './source-check.ts'
import { reopenedFailure, statementFailureOf } from './sql/failures.ts'
import type { Path, PathCounts } from './sql/paths.ts'
import type { Plans } from './sql/plans.ts'
import { StatementRunner } from './sql/statement-runner.ts'
import { statementOf } from './sql/statement.ts'
import type { Writer } from './sql/writer.ts'
import type { Writers } from './sql/writers.ts'
import type { PendingCommit, PendingCommits } from './state/pending-commits.ts'
import type { SqlThread } from './threads/sql-thread.ts'

/** What a change needs of its storage. */
export interface ChangeHost {
  readonly file: DatabaseFile
  readonly pending: PendingCommits
  readonly paths: PathCounts
  readonly plans: Plans
  /** False in a simulation, where nothing may wait for the event loop. */
  readonly isRealTime: boolean
  readonly writers: Pick<Writers, 'threadFor'>
  /** Returns the session's connection on this thread, or on the member's, ready for a transaction. */
  writerFor(context: SqlContext, thread: SqlThread | undefined): Writer
  dataVersionOf(session: SqlSession, seesPending: boolean): bigint
  /** Called when a statement on a thread has ended. */
  statementEnded(): void
  /** Throws a `StorageFailure` if a statement's error is due to a damaged file. */
  checkDamage(error: unknown): void
  /** Throws a `SqlError` if the disk lacks room for the newest commit. */
  checkDiskSpace(commit: PendingCommit, onlyDeletes: boolean): void
  /** Called when the newest commit was taken back. */
  undone(): void
}

const notPlain =
  'the write was rolled back, because a connection with settings or temporary objects has joined its group'

export class PageChange implements SqlChange, InteractiveChange {
  /** Set by `finish`, if the transaction has changed a page. */
  commit: PendingCommit | undefined
  /** The first context of each of its sessions. Like `writer`, it is missing until the first statement. */
  readonly contexts: Map<SqlSession, SqlContext> = new Map()
  /** Set by `finish`. It must not refer to the change, because a job keeps it for each of its attempts. */
  whenApplied: (() => void) | undefined
  private readonly host: ChangeHost
  private readonly inputs: ChangeInputs
  private readonly sources: SourceCheck
  /** The file's count of `interferences` when the change began. */
  private readonly earlierInterferences: number
  /** It is `refused` if the commit is large, and the disk lacks room for it. */
  private stage: 'new' | 'open' | 'flushed' | 'committed' | 'refused' | 'rolledBack' = 'new'
  /** Undefined until the change has a connection. */
  private runner: StatementRunner | undefined
  private path: Path = 'write_at_once'
  /** Settles when the statement on the thread has ended, and its effects are noted. */
  private running: Promise<unknown> | undefined
  /** Once this is set, no further statement begins. */
  private isStopped = false
  /** The latest failure. If it `endsTransaction`, the change can only be rolled back. */
  private failure: SqlFailure | undefined
  /** The result of `pages`, which may be asked for again. */
  private encoded: Uint8Array | undefined

  constructor(host: ChangeHost, inputs: ChangeInputs) {
    this.host = host
    this.inputs = inputs
    this.sources = new SourceCheck(host)
    this.earlierInterferences = host.file.watch.interferences
  }

  get writer(): Writer | undefined {
    return this.runner?.writer
  }

  /** Undefined unless all of its statements belong to one session. */
  get onlySession(): SqlSession | undefined {
    const [first, second] = this.contexts.keys()
    return second === undefined ? first : undefined
  }

  /** Whether the transaction may hold SQLite's write lock. */
  get isOpen(): boolean {
    return this.stage === 'open' || this.stage === 'flushed'
  }

  get isRunning(): boolean {
    return this.running !== undefined
  }

  /** Nothing can undo a committed change to temporary objects, so a second attempt would see the first. */
  get isRepeatable(): boolean {
    return this.runner?.earlierTemporaryObjects === undefined && this.runner?.hasDroppedLostObject !== true
  }

  private get fatal(): SqlFailure | undefined {
    return this.failure?.endsTransaction === true ? this.failure : undefined
  }

  // Statements

  execute(sql: string, values: SqlArguments, context?: SqlContext): Eventual<SqlOutcome> {
    this.checkConnection()
    if (this.fatal !== undefined) return this.fatal
    if (this.runner !== undefined) return this.executeOn(this.runner, sql, values)

    return andThen(this.begin(context ?? ownContext(), sql), (runner) => this.executeOn(runner, sql, values))
  }

  describe(sql: string, context: SqlContext): Eventual<SqlOutcome> {
    this.checkConnection()
    if (this.fatal !== undefined) return this.fatal

    return andThen(this.runner ?? this.begin(context, sql), ({ writer }) => {
      this.checkNotStopped()

      const describing = orElse<SqlOutcome>(
        () => writer.describe(statementOf(sql)),
        (error) => this.noteFailure(error, !writer.db.isOpen),
      )
      return this.whileRunning(describing)
    })
  }

  /** Tries the writes in one SQLite transaction, which is faster. If that could change a result, each has its own. */
  executeGroup(writes: readonly GroupedWrite[]): Eventual<SqlOutcome[][]> {
    const contexts = firstContextsOf(writes)

    return andThen(this.connect(present(contexts[0], 'a group has a write'), undefined), (runner) => {
      const { writer } = runner
      const runShared = (write: GroupedWrite): Eventual<SqlOutcome[]> => {
        this.switchTo(runner, write)
        return write.run(this)
      }
      const runSeparately = (): Eventual<SqlOutcome[][]> => inSequence(writes, (write) => this.runAlone(runner, write))

      this.checkNotStopped()
      if (contexts.length > 1) this.admit(contexts)
      if (writes.length === 1 || !this.orAbort(() => writer.beginGroup())) return runSeparately()
      if (this.path === 'write_at_once') this.path = 'write_in_group'

      return andThen(inSequence(writes, runShared, endsInFailure), (outcomes) => {
        if (!outcomes.some(endsInFailure)) return outcomes

        this.startOver(runner, contexts)
        return runSeparately()
      })
    })
  }

  /** Makes the change a transaction of each of these sessions. */
  private admit(contexts: readonly SqlContext[]): void {
    for (const context of contexts) {
      const { session } = context
      session.rewind(context)
      this.contexts.set(session, context)

      if (!session.isPlain) throw new SqlError(statementFailureOf(new Error(notPlain), true))
    }
  }

  private switchTo({ writer }: StatementRunner, { context }: GroupedWrite): void {
    this.checkNotStopped()
    this.orAbort(() => writer.switchTo(context.session))
  }

  /** Runs one write of a group in a SQLite transaction of its own. */
  private runAlone(runner: StatementRunner, write: GroupedWrite): Eventual<SqlOutcome[]> {
    this.switchTo(runner, write)
    if (write.context.isAutocommit) return andThen(write.run(this), unlessEndingTransaction)

    const undone = (outcomes: SqlOutcome[]): SqlOutcome[] => {
      this.rollBackAndContinue(runner)
      return outcomes
    }
    const commit = (outcomes: SqlOutcome[]): Eventual<SqlOutcome[]> =>
      andThen(this.commitInSqlite(runner), (failure) => (failure ? undone([...outcomes, failure]) : outcomes))

    this.orAbort(() => runner.writer.db.rows('BEGIN'))
    return andThen(write.run(this), (outcomes) => (endsInFailure(outcomes) ? undone(outcomes) : commit(outcomes)))
  }

  /** The statements before the first failure share a transaction, which is faster. Any others each have their own. */
  executeScript(statements: readonly SqlStatement[], context: SqlContext): Eventual<SqlFailure | undefined> {
    const shared = andThen(this.begin(context, undefined), (runner) => this.commitTogether(runner, statements, context))
    const rest = andThen(shared, (committed) => this.executeUntilFailure(statements.slice(committed)))
    return andThen(rest, (failures) => failures.at(-1))
  }

  /** Commits the statements that precede the first failure in one transaction. Returns how many it has committed. */
  private commitTogether(
    runner: StatementRunner,
    statements: readonly SqlStatement[],
    context: SqlContext,
  ): Eventual<number> {
    if (statements.length < 2) return 0
    const { db } = runner.writer

    const retryFirst = (count: number): Eventual<number> => {
      this.startOver(runner, [context])
      return this.commitTogether(runner, statements.slice(0, count), context)
    }

    this.checkNotStopped()
    this.orAbort(() => db.rows('BEGIN'))

    return andThen(this.executeUntilFailure(statements), (failures) => {
      if (failures.at(-1) !== undefined) return retryFirst(failures.length - 1)

      // A commit that fails, as for a deferred key, does not say which statement is to blame.
      return andThen(this.commitInSqlite(runner), (failure) => (failure ? retryFirst(0) : statements.length))
    })
  }

  /** Commits one of several SQLite transactions of the change. Returns the failure, if there is one. */
  private commitInSqlite({ writer }: StatementRunner): Eventual<SqlFailure | undefined> {
    this.checkNotStopped()

    const committing = orElse(
      () => writer.db.commit(),
      (error) => this.noteFailure(error, true),
    )
    return andThen(this.whileRunning(committing), () => this.fatal)
  }

  /** Returns undefined for each statement that has succeeded, followed by the failure if there is one. */
  private executeUntilFailure(statements: readonly SqlStatement[]): Eventual<(SqlFailure | undefined)[]> {
    const failureOf = ({ sql, values }: SqlStatement): Eventual<SqlFailure | undefined> =>
      andThen(this.execute(sql, values), (outcome) => (isFailure(outcome) ? outcome : undefined))

    return inSequence(statements, failureOf, (failure) => failure !== undefined)
  }

  /**
   * Takes back a shared transaction after a failure, including its effect on the sessions' settings and counters. Inside
   * a transaction, SQLite undoes a failed statement only if it has opened a journal for it, and no error code shows that.
   */
  private startOver(runner: StatementRunner, contexts: readonly SqlContext[]): void {
    this.rollBackAndContinue(runner)

    for (const context of contexts) context.session.rewind(context)
    this.orAbort(() => runner.writer.useSessionState())
    this.path = 'write_after_group'
  }

  /** Undoes SQLite's open transaction after a failure, so that another one can follow in the same change. */
  private rollBackAndContinue(runner: StatementRunner): void {
    if (this.fatal !== undefined && !runner.writer.db.isOpen) throw new SqlError(this.fatal)
    this.checkNotStopped()

    this.orAbort(() => runner.rollBack())
    this.failure &&= { ...this.failure, endsTransaction: false }
  }

  /** Like `connect`, but also begins SQLite's transaction, unless the statements run outside any. */
  private begin(context: SqlContext, firstSql: string | undefined): Eventual<StatementRunner> {
    return andThen(this.connect(context, firstSql), (runner) => {
      this.checkNotStopped()
      if (!context.isAutocommit) this.orAbort(() => runner.writer.db.rows('BEGIN'))
      return runner
    })
  }

  /** Chooses the connection. `firstSql` is undefined for a group or a script. */
  private connect(context: SqlContext, firstSql: string | undefined): Eventual<StatementRunner> {
    const { host, inputs } = this
    const { session } = context
    this.stage = 'open'

    return andThen(host.writers.threadFor(session, inputs.mayBeSlow === true), (thread) => {
      this.checkNotStopped()
      this.path = this.pathOf(context, firstSql, thread)

      const writer = this.orAbort(() => host.writerFor(context, thread))
      host.file.writingThread = thread
      this.runner = new StatementRunner({
        writer,
        inputs,
        extensions: host.file.extensions,
        dataVersion: () => host.dataVersionOf(writer.session, true),
        checkNotStopped: () => this.checkNotStopped(),
      })

      this.contexts.set(session, context)
      return this.runner
    })
  }

  private pathOf(context: SqlContext, firstSql: string | undefined, thread: SqlThread | undefined): Path {
    if (context.stateAtStart !== undefined) return 'write_repeated'
    if (this.inputs.mustBeSmall === true) return 'write_as_guest'
    if (context.isAutocommit && firstSql !== undefined && isReadOnly(firstSql)) return 'query_as_write'
    return thread === undefined ? 'write_at_once' : 'write_on_thread'
  }

  private executeOn(runner: StatementRunner, sql: string, values: SqlArguments): Eventual<SqlOutcome> {
    this.checkNotStopped()
    this.host.paths.add(this.path)

    const { db } = runner.writer
    const wasInTransaction = db.isTransaction

    const failed = (error: unknown): SqlFailure => {
      const failure = this.noteFailure(error, !db.isOpen || (wasInTransaction && !db.isTransaction))

      // SQLite makes all of a statement's changes before it returns the first row, so the caller must undo them.
      const hasUnreportedChanges = error instanceof ResultRefused && statementOf(sql).kind === 'write'
      return hasUnreportedChanges ? { ...failure, endsTransaction: true } : failure
    }
    const run = (): Eventual<SqlOutcome> => {
      const statement = statementOf(sql)
      this.sources.note(statement)
      return runner.run(statement, values)
    }
    return this.whileRunning(orElse(run, failed))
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

  // Failures

  /** Ends the transaction if its connection had to be closed, because another program has reset the WAL index. */
  private checkConnection(): void {
    const { writer, host } = this
    if (writer === undefined || this.isStopped) return

    orFail(() => host.file.watch.checkBeforeUseOrReopen())
    if (!writer.db.isOpen && this.fatal === undefined) this.failure = reopenedFailure
  }

  private noteFailure(error: unknown, endsTransaction: boolean): SqlFailure {
    if (!this.isStopped) this.host.checkDamage(error)

    const failure = statementFailureOf(error, endsTransaction)

    // The move to a new WAL closes all connections, also in the middle of a statement.
    const wasReopened =
      this.writer?.db.isOpen === false && this.host.file.watch.interferences !== this.earlierInterferences
    this.failure = wasReopened ? reopenedFailure : failure
    return this.failure
  }

  /**
   * Runs Synod's own SQL on the client's connection. The client's settings or its schema can make that fail, so an error
   * ends only this transaction. It stops the member only if the file is damaged.
   */
  private orAbort<Result>(work: () => Result): Result {
    try {
      return work()
    } catch (error) {
      throw new SqlError(this.noteFailure(error, true))
    }
  }

  /** The job has given this change up, and ignores the error. */
  private checkNotStopped(): void {
    if (this.isStopped) throw new Error('the transaction was rolled back')
  }

  // The commit

  /** Commits in SQLite, which may take a while. `finish` reports a failure. */
  flush(): Eventual<unknown> {
    const { runner } = this
    this.checkConnection()

    // The change is about to be undone. Or it has been, and the connection's transaction is another change's.
    if (this.isStopped) return undefined
    if (runner === undefined || this.stage !== 'open' || this.fatal !== undefined) return undefined
    this.stage = 'flushed'

    const { writer } = runner
    const commit = (): Eventual<unknown> => {
      // Without a new version, the connections of other programs would keep the old schema.
      if (runner.hasEditedSchema) writer.raiseSchemaVersion()
      return writer.db.isTransaction ? writer.db.commit() : undefined
    }
    const committed = orElse(commit, (error) => this.noteFailure(error, true))
    return this.whileRunning(andThen(committed, () => this.checkSources()))
  }

  private checkSources(): Eventual<void> {
    const { host } = this

    // The files may have been closed during a commit on the thread, and their descriptors may now be those of others.
    if (this.isStopped || this.fatal !== undefined || !host.file.isOpen) return undefined

    // The caller of a change on a thread expects promises.
    const mayPause = host.file.writingThread !== undefined && host.isRealTime
    return this.sources.run(mayPause ? () => this.isStopped : undefined)
  }

  /** Commits. Throws a `SqlError` if SQLite or Synod refuses that, and `rollBack` must then follow. */
  finish(): void {
    const { host, writer } = this
    this.checkNotStopped()
    immediately(this.flush())
    if (this.fatal !== undefined) throw new SqlError(this.fatal)

    this.orAbort(() => writer?.saveSessionState())
    this.whenApplied = noteEndOfAttempt(this.contexts.values())

    orFail(() => {
      this.capture(true)

      // On a full disk, a statement that has failed may have left frames that have taken all space.
      if (this.failure !== undefined) host.file.trimWal()
    })
    host.file.writingThread = undefined
    this.stage = 'committed'

    // If the capture has closed the connection, it has also dropped the commit.
    if (writer?.db.isOpen === false) throw new SqlError(reopenedFailure)
    if (this.commit !== undefined) this.checkCommit(this.commit)
  }

  /** Makes a pending commit of what the connection has committed. `isNeeded` is false if that will be undone. */
  private capture(isNeeded: boolean): void {
    const { host, writer } = this
    const changesSchema = this.runner?.changesSchema === true

    this.commit = host.pending.capture(changesSchema, isNeeded)
    writer?.noteOwnCommit(host.file.header, changesSchema || this.failure !== undefined)
  }

  private checkCommit(commit: PendingCommit): void {
    const isLarge = commit.parts > 1
    if (this.runner?.hasEditedSchema === true) this.checkSchemaLoads()
    if (isLarge && this.inputs.mustBeSmall === true) throw new Error('the transaction needs several parts')

    try {
      this.host.checkDiskSpace(commit, this.runner?.onlyDeletes !== false)
    } catch (error) {
      if (isLarge) this.stage = 'refused'
      throw error
    }
  }

  private checkSchemaLoads(): void {
    const db = this.orAbort(() => this.host.file.connect({ readOnly: true }))
    try {
      db.exec('SELECT 1 FROM sqlite_master LIMIT 1')
    } catch (error) {
      const message = `the transaction was rolled back, because SQLite cannot load its schema: ${messageOf(error)}`
      throw new SqlError(statementFailureOf(new Error(message), true))
    } finally {
      db.close()
    }
  }

  /** The pages of a change that is finished. A large one has them encoded later, one part at a time. */
  get pages(): PageWrites | undefined {
    const { commit } = this
    if (commit === undefined) return undefined
    if (commit.parts > 1) return { parts: commit.parts, bytes: new Uint8Array(0) }

    this.encoded ??= orFail(() => this.host.pending.encode(0))
    return { parts: 0, bytes: this.encoded }
  }

  // Undoing

  /** Lets no further statement begin. One that is running cannot be interrupted, so `rollBack` must wait for the result. */
  stop(): Promise<unknown> | undefined {
    this.isStopped = true
    return this.running
  }

  /** Undoes the transaction, whose `pages` nobody has asked for. */
  rollBack(): void {
    const { host, stage } = this
    if (stage === 'rolledBack') return
    this.stage = 'rolledBack'
    this.isStopped = true
    host.file.writingThread = undefined

    // Outside a transaction, SQLite has committed each statement as soon as it has run.
    const isCaptured = stage === 'committed' || stage === 'refused'
    if (!isCaptured) {
      this.rollBackInSqlite()
      this.capture(false)
    }

    if (this.commit !== undefined) {
      // Undoing a large commit in the usual way needs as much space again.
      if (stage === 'refused' && host.file.canShow(this.commit.headerBefore)) host.pending.eraseNewest()
      else host.pending.undoNewest()
      host.undone()
    }
    this.commit = undefined

    this.noteUndone()
    if (host.file.isOpen) host.file.trimWal()
  }

  private rollBackInSqlite(): void {
    const { runner } = this
    if (runner?.writer.db.isOpen !== true) return
    if (!runner.writer.db.isTransaction && this.fatal === undefined) return

    try {
      runner.rollBack()
    } catch (error) {
      if (error instanceof StorageFailure) throw error

      // The caller already has an error. Closing the connection rolls back too, whatever the client has set.
      runner.writer.close()
    }
  }

  /** Called when the undo has to wait for a statement on the thread. */
  expectUndo(): void {
    this.runner?.expectUndo()
  }

  /** Called when the commit is undone. */
  noteUndone(): void {
    this.runner?.noteUndone()
  }
}

function isFailure(outcome: SqlOutcome): outcome is SqlFailure {
  return outcome.type === 'failure'
}

function endsInFailure(outcomes: readonly SqlOutcome[]): boolean {
  return outcomes.at(-1)?.type === 'failure'
}

/** SQLite may have committed such a statement, and only undoing the whole change can take that back. */
function unlessEndingTransaction(outcomes: SqlOutcome[]): SqlOutcome[] {
  const last = outcomes.at(-1)
  if (last?.type === 'failure' && last.endsTransaction) throw new SqlError(last)
  return outcomes
}

/** Returns a function that lets the sessions continue from their present states, if this attempt is the one that counts. */
function noteEndOfAttempt(contexts: Iterable<SqlContext>): () => void {
  const ends = Array.from(contexts, (context) => ({ context, state: context.session.finish(context) }))

  return () => {
    for (const { context, state } of ends) context.session.confirm(context, state)
  }
}
