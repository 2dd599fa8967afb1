/**
 * One transaction of this member. Its job calls the methods of `PageChange` in this order:
 *
 * 1. `execute` for each statement, or one call of `executeGroup` or `executeScript`. That chooses the connection.
 * 2. `flush`, which commits in SQLite, to frames that no reader can reach.
 * 3. `finish`, which turns that commit into a _pending_ one, whose `pages` go into the log.
 *
 * `rollBack` may take the place of any step. On the member's thread, each step completes at once. On another it returns
 * a promise, so the code uses `andThen` and `orElse` in place of `await` and `catch`. If a statement proves too slow for
 * the member's thread, the job rolls the change back, and makes another.
 *
 * @module
 */
import { andThen, immediately, inSequence, isPending, orElse, type Eventual } from '../../platform/eventual.ts'
import { messageOf, present } from '../../core/index.ts'
import { StorageFailure, type ChangeInputs, type InteractiveChange, type PageWrites } from '../../machine/index.ts'
import { firstContextsOf, NeedsThread, ownContext, SqlError, type SqlArguments } from '../sql/contract.ts'
import type { GroupedWrite, SqlChange, SqlContext, SqlFailure, SqlOutcome, SqlStatement } from '../sql/contract.ts'
import { ResultRefused } from '../sql/result-size.ts'
import type { SqlSession } from '../sql/session.ts'
import { isReadOnly } from '../../sqlite/statements/statement-kind.ts'
import { orFail } from '../../sqlite/node-sqlite.ts'
import type { WriteTicket, WrittenFrames } from './frames/frame-writer.ts'
import type { Frames } from './frames/frames.ts'
import { Attempt, needsThread } from './sql/attempts.ts'
import { mayFailCommit, statementFailureOf } from './sql/failures.ts'
import type { LocalEngine } from './sql/local-engine.ts'
import type { Path, PathCounts } from './sql/paths.ts'
import type { SlowTexts } from './sql/slow-texts.ts'
import { StatementRunner } from './sql/statement-runner.ts'
import { statementOf } from './sql/statement.ts'
import type { Writer } from './sql/writer.ts'
import type { Place, Writers } from './sql/writers.ts'
import type { PendingCommit, PendingCommits } from './state/pending-commits.ts'

/** What a change needs of its storage. */
export interface ChangeHost {
  readonly isOpen: boolean
  readonly frames: Frames
  readonly engine: LocalEngine
  readonly pending: PendingCommits
  readonly paths: PathCounts
  readonly slowTexts: SlowTexts
  /** False in a simulation, where nothing may depend on the clock. */
  readonly isRealTime: boolean
  readonly writers: Pick<Writers, 'take' | 'withdraw' | 'giveBack' | 'canUseThread'>
  /** Returns the session's connection in this place, ready for a transaction. */
  writerFor(context: SqlContext, place: Place, ticket: WriteTicket): Writer
  dataVersionOf(session: SqlSession, seesPending: boolean): bigint
  /** Throws a `SqlError` if the disk lacks room for the newest commit. */
  checkDiskSpace(commit: PendingCommit, onlyDeletes: boolean): void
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
  /** See `InteractiveChange`. */
  needsThread = false
  /** See `StatementsInProgress`. */
  latestSql: string | undefined
  latestContext: SqlContext | undefined
  private readonly host: ChangeHost
  private readonly inputs: ChangeInputs
  private stage: 'open' | 'flushed' | 'rolledBack' = 'open'
  /** Where the statements run. It is set for as long as the change has the ticket to write frames. */
  private place: Place | undefined
  /** Undefined if the statements may take any time. */
  private attempt: Attempt | undefined
  /** Undefined until the change has a connection. */
  private runner: StatementRunner | undefined
  private path: Path = 'write_at_once'
  /** Settles when the statement on the thread has ended, and its effects are noted. */
  private running: Promise<unknown> | undefined
  /** Once this is set, no further statement begins. */
  private isStopped = false
  /** The latest failure. If it `endsTransaction`, the change can only be rolled back. */
  private failure: SqlFailure | undefined
  /** Whether SQLite may have committed something that has been reported as a failure. */
  private isDoomed = false
  /** The result of `pages`, which may be asked for again. */
  private encoded: Uint8Array | undefined

  constructor(host: ChangeHost, inputs: ChangeInputs) {
    this.host = host
    this.inputs = inputs
  }

  get writer(): Writer | undefined {
    return this.runner?.writer
  }

  /** Undefined unless all of its statements belong to one session. */
  get onlySession(): SqlSession | undefined {
    const [first, second] = this.contexts.keys()
    return second === undefined ? first : undefined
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

  beginStep(): void {
    this.attempt?.beginCall()
  }

  execute(sql: string, values: SqlArguments, context?: SqlContext): Eventual<SqlOutcome> {
    this.checkConnection()
    if (this.fatal !== undefined) return this.fatal

    this.latestSql = sql
    this.latestContext = context
    if (this.runner !== undefined) return this.executeOn(this.runner, sql, values)

    return andThen(this.begin(context ?? ownContext(), sql), (runner) => this.executeOn(runner, sql, values))
  }

  describe(sql: string, context: SqlContext): Eventual<SqlOutcome> {
    this.checkConnection()
    if (this.fatal !== undefined) return this.fatal

    return andThen(this.runner ?? this.begin(context, sql), ({ writer }) => {
      this.checkNotStopped()

      const describing = orElse<SqlOutcome>(
        () => writer.describe(statementOf(sql), { attempt: this.attempt }),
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
    if (this.fatal !== undefined && (this.isDoomed || !runner.writer.db.isOpen)) throw new SqlError(this.fatal)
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

    return andThen(host.writers.take(this, session, inputs.mayBeSlow === true), (taken) => {
      if (this.isStopped && taken !== undefined) host.writers.giveBack(taken, undefined)
      this.checkNotStopped()

      const place = present(taken, 'only a change that is stopped is withdrawn')
      const ticket = host.frames.beginWriting()
      this.place = place
      this.path = this.pathOf(context, firstSql, place)

      // A connection on the member's thread has temporary objects only if no other thread could start.
      const mayMove = place.thread === undefined && inputs.mayBeSlow !== true && session.temporaryObjects.length === 0
      if (mayMove && host.writers.canUseThread)
        this.attempt = new Attempt(host.isRealTime, { movesEarly: inputs.movesEarly })

      const writer = this.orAbort(() => host.writerFor(context, place, ticket))
      this.runner = new StatementRunner({
        writer,
        inputs,
        engine: host.engine,
        attempt: this.attempt,
        dataVersion: () => host.dataVersionOf(writer.session, true),
        checkNotStopped: () => this.checkNotStopped(),
      })

      this.contexts.set(session, context)
      return this.runner
    })
  }

  private pathOf(context: SqlContext, firstSql: string | undefined, { thread }: Place): Path {
    if (this.inputs.mustBeSmall === true) return 'write_as_guest'
    if (context.isAutocommit && firstSql !== undefined && isReadOnly(firstSql)) return 'query_as_write'
    if (thread !== undefined) return 'write_on_thread'
    return context.stateAtStart === undefined ? 'write_at_once' : 'write_repeated'
  }

  private executeOn(runner: StatementRunner, sql: string, values: SqlArguments): Eventual<SqlOutcome> {
    const { paths, slowTexts } = this.host
    this.checkNotStopped()
    if (this.place?.thread !== undefined) slowTexts.noteRunOnThread(sql)

    const { db } = runner.writer
    const wasInTransaction = db.isTransaction

    const failed = (error: unknown): SqlFailure => {
      if (error instanceof NeedsThread && this.attempt?.isCallTooLong === false) slowTexts.noteFailedAttempt(sql)
      const failure = this.noteFailure(error, !db.isOpen || (wasInTransaction && !db.isTransaction))

      // SQLite makes all of a statement's changes before it returns the first row, so the caller must undo them.
      const hasUnreportedChanges = error instanceof ResultRefused && statementOf(sql).kind === 'write'
      return hasUnreportedChanges ? { ...failure, endsTransaction: true } : failure
    }
    const counted = (outcome: SqlOutcome): SqlOutcome => {
      paths.add(this.path)
      return outcome
    }

    const running = orElse<SqlOutcome>(() => runner.run(statementOf(sql), values), failed)
    return this.whileRunning(andThen(running, counted))
  }

  private whileRunning<Result>(work: Eventual<Result>): Eventual<Result> {
    if (!isPending(work)) return work

    const running = work.finally(() => (this.running = undefined))
    this.running = running
    return running
  }

  // Failures

  /** Another client's query may have overflowed the stack, which closes all connections of the member's thread. */
  private checkConnection(): void {
    if (this.writer?.db.isOpen !== false || this.isStopped || this.fatal !== undefined) return

    const closed = new Error('the transaction was rolled back, because its connection was closed: run it again')
    this.noteFailure(this.attempt === undefined ? closed : needsThread, true)
  }

  /** Throws the error again if it is not the statement's own. */
  private noteFailure(error: unknown, endsTransaction: boolean): SqlFailure {
    this.needsThread ||= error instanceof NeedsThread
    if (this.needsThread) throw needsThread

    // SQLite commits the temporary database after the main one, and that can fail too.
    this.isDoomed ||= this.writer?.hasTemporaryData === true && mayFailCommit(error)

    // In a text that SQLite has refused, as for a missing quote, a value may look like a name.
    this.latestSql = undefined
    this.failure = statementFailureOf(error, endsTransaction || this.isDoomed)
    return this.failure
  }

  /**
   * Runs Synod's own SQL on the client's connection. The client's settings or its schema can make that fail, so an error
   * ends only this transaction. It stops the member only if a page is damaged.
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

    // The change is about to be undone. Or it has been, and the connection's transaction is another change's.
    if (this.isStopped || runner === undefined || this.stage !== 'open') return undefined
    this.needsThread ||= this.attempt !== undefined && !runner.writer.db.isOpen
    if (this.needsThread) return undefined

    this.checkConnection()
    if (this.fatal !== undefined) return undefined
    this.stage = 'flushed'

    const { writer } = runner
    const commit = (): Eventual<unknown> => {
      // Without a new version, a connection that compares only that number would keep the old schema.
      if (runner.hasEditedSchema) writer.raiseSchemaVersion()
      return writer.db.isTransaction ? writer.db.commit() : undefined
    }
    return this.whileRunning(orElse(commit, (error) => this.noteFailure(error, true)))
  }

  /** Commits. Throws a `SqlError` if SQLite or Synod refuses that, and `rollBack` must then follow. */
  finish(): void {
    const { host, runner, writer } = this
    this.checkNotStopped()
    immediately(this.flush())

    if (this.needsThread) throw needsThread
    if (this.fatal !== undefined) throw new SqlError(this.fatal)
    if (this.inputs.mustBeSmall === true && writer?.db.hasUsedLocalTime === true)
      throw new Error("the transaction needs its own member's time zone")

    this.orAbort(() => writer?.saveSessionState())
    this.whenApplied = noteEndOfAttempt(this.contexts.values())

    // Even a change without a statement makes a commit, if the members' files differ.
    if (this.place === undefined) host.frames.beginWriting()
    const written = this.orAbort(() => this.finishWriting())
    this.commit = orFail(() => host.pending.add(written, runner?.changesSchema === true))
    this.leavePlace()

    if (this.commit !== undefined) this.checkCommit(this.commit)
  }

  private finishWriting(): WrittenFrames | undefined {
    const { writer } = this

    // Any statement that reads the database ends the read that R*Tree leaves open after a failure.
    if (writer?.db.isReading === true) writer.pragma('data_version')
    return writer?.db.finishWriting()
  }

  private leavePlace(): void {
    if (this.place !== undefined) this.host.writers.giveBack(this.place, this.writer)
    this.place = undefined
  }

  private checkCommit(commit: PendingCommit): void {
    if (this.runner?.hasEditedSchema === true) this.checkSchemaLoads()
    if (commit.parts > 1 && this.inputs.mustBeSmall === true) throw new Error('the transaction needs several parts')

    this.host.checkDiskSpace(commit, this.runner?.onlyDeletes !== false)
  }

  private checkSchemaLoads(): void {
    const { frames, engine } = this.host
    const db = this.orAbort(() => engine.connect(frames.readingOf(frames.newest)))

    try {
      db.exec('SELECT 1 FROM sqlite_master LIMIT 1')
    } catch (error) {
      if (error instanceof StorageFailure) throw error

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

  /** Lets no further statement begin. If one is running, it is told to stop, and `rollBack` must wait for the result. */
  stop(): Promise<unknown> | undefined {
    this.isStopped = true
    this.host.writers.withdraw(this)
    this.place?.thread?.interrupt()
    return this.running
  }

  /** Undoes the transaction, whose `pages` nobody has asked for. */
  rollBack(): void {
    const { host, writer } = this
    if (this.stage === 'rolledBack') return
    this.stage = 'rolledBack'
    this.isStopped = true

    if (this.place !== undefined) {
      this.rollBackInSqlite()
      host.frames.endWriting(undefined)
      this.leavePlace()
    }

    // A read may overtake the write before it has begun again.
    if (this.needsThread) for (const [session, context] of this.contexts) session.state = session.stateBefore(context)

    // No query has seen the commit, so only this connection may have cached something of it.
    if (this.commit !== undefined) {
      host.pending.undo(1)
      writer?.forgetSchema()
    }
    this.commit = undefined

    this.noteUndone()
    if (host.isOpen) host.frames.freeDiskSpace()
  }

  private rollBackInSqlite(): void {
    const { runner } = this
    if (runner?.writer.db.isOpen !== true) return
    const { writer } = runner

    try {
      if (writer.db.isTransaction || this.fatal !== undefined || this.needsThread) runner.rollBack()

      // Outside a transaction, SQLite has committed each statement as soon as it has run.
      if (this.finishWriting() !== undefined) writer.forgetSchema()
    } catch (error) {
      if (error instanceof StorageFailure) throw error

      // The caller already has an error. Closing the connection rolls back too, whatever the client has set.
      writer.close()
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
