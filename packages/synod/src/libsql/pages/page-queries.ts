/**
 * Runs this member's queries. Inside the draft, a query sees the pending commits, and otherwise the applied state.
 *
 * A query first gets an [attempt](sql/attempts.ts) on a _reader_ that all clients share. If that is not enough, it waits
 * for a thread, with a view of the same state. A query that uses a temporary object runs on its client's own connection,
 * or becomes a transaction if that is in use. The table of paths in README.md has the details.
 *
 * @module
 */
import { andThen, immediately, isPending, orElse, type Eventual } from '../../platform/eventual.ts'
import type { WaitMeter } from '../../platform/wait-meter.ts'
import { StorageFailure } from '../../machine/index.ts'
import { NeedsThread, NeedsTransaction, ViewEnded, type SqlArguments, type SqlContext } from '../sql/contract.ts'
import type { SqlOutcome, SqlResult, SqlView } from '../sql/contract.ts'
import { settingOf } from '../sql/pragmas.ts'
import type { SqlSession } from '../sql/session.ts'
import type { PageDatabase } from './page-database.ts'
import { needsThread, QueryAttempts, type Attempt } from './sql/attempts.ts'
import { asksDataVersion } from './sql/data-versions.ts'
import { deferral, defersForeignKeys, endDeferral } from './sql/deferral.ts'
import { statementFailureOf } from './sql/failures.ts'
import type { Path } from './sql/paths.ts'
import type { QueryState } from './sql/query-state.ts'
import type { SqlConnection } from './sql/sql-connection.ts'
import { statementOf, type Statement } from './sql/statement.ts'
import { checkNamesNoLostObject, mayUseTemporaryObjects } from './sql/temporary-objects.ts'
import type { Place } from './sql/writers.ts'
import { ReadPool } from './threads/read-pool.ts'
import type { SqlThread } from './threads/sql-thread.ts'
import type { Threads } from './threads/threads.ts'
import { checkOpen, type View, type Views } from './views.ts'

interface PageQueriesParts {
  readonly database: PageDatabase
  readonly views: Views
  readonly threads: Threads
  readonly threadQueue: WaitMeter | undefined
  /** How long a query may wait for a thread, and how long it may run there, in milliseconds. */
  readonly timeout: number
  readonly statementTimeLimit: number
  /** Called with the error of a query that has found the storage damaged. */
  readonly failed: (error: StorageFailure) => void
}

/** A query to run, or a statement to describe. */
interface Task {
  readonly statement: Statement
  readonly context: SqlContext
  /** Undefined if only the columns are wanted. */
  readonly values: SqlArguments | undefined
  /** Throws once its view has ended. */
  readonly checkWanted?: () => void
}

export class PageQueries {
  readonly pool: ReadPool
  private readonly parts: PageQueriesParts
  private readonly database: PageDatabase
  private readonly attempts: QueryAttempts

  constructor(parts: PageQueriesParts) {
    this.parts = parts
    this.database = parts.database
    this.attempts = new QueryAttempts(parts.database.isRealTime)
    this.pool = new ReadPool(parts.threads, parts.threadQueue)
  }

  // At once

  /** See `SqlState`. */
  query(sql: string, values: SqlArguments, context: SqlContext | undefined): SqlOutcome {
    const { database } = this
    const state = database.visibleState(context)

    try {
      const statement = statementOf(sql)
      if (context === undefined) return immediately(database.reader.at(state).query(statement, values, {}))
      if (!asksDataVersion(statement)) return this.atOnce({ statement, context, values }, state)

      return settingOf('data_version', database.dataVersionOf(context.session, database.isInDraft))
    } catch (error) {
      return this.failureOf(error)
    }
  }

  /** See `SqlState`. */
  describe(sql: string, context: SqlContext): SqlOutcome {
    const state = this.database.visibleState(context)

    try {
      return this.atOnce({ statement: statementOf(sql), context, values: undefined }, state)
    } catch (error) {
      return this.failureOf(error)
    }
  }

  private atOnce(task: Task, state: QueryState): SqlResult {
    const { database } = this
    const { session } = task.context

    const place = this.placeOfTemporaryObjects(session, task.statement)
    if (place?.thread !== undefined) throw needsThread

    const connection = place === undefined ? database.reader.at(state) : this.ownConnection(place, session, state)
    const result =
      place === undefined
        ? this.attempt(task, connection)
        : immediately(this.run(task, connection, 'query_on_own_connection'))

    // See deferral.ts. A query beside its client's open transaction leaves the setting to that transaction.
    const mayEndDeferral = defersForeignKeys(session) && !database.isAhead(session)
    if (mayEndDeferral && connection.pragma(deferral) === 0n) endDeferral(session)
    return result
  }

  /** Runs a task on the member's reader. Throws `NeedsThread`, unless there are no threads. */
  private attempt(task: Task, reader: SqlConnection): SqlResult {
    if (!this.pool.hasThreads) return immediately(this.run(task, reader, 'query_at_once'))

    // To prepare a statement cannot be stopped, and can be made to take minutes.
    if (task.context.session.isReadOnly) throw needsThread
    return this.attempts.run((attempt) => immediately(this.run(task, reader, 'query_at_once', attempt)))
  }

  private run(
    { statement, context, values, checkWanted }: Task,
    connection: SqlConnection,
    path: Path,
    attempt?: Attempt,
  ): Eventual<SqlResult> {
    const { session, hasForeignKeys } = context
    const { resultLimit: limit, isReadOnly } = session
    const options = { limit, mayPrepareSlowly: isReadOnly, hasForeignKeys, attempt, checkWanted }
    if (values === undefined) return connection.describe(statement, options)

    return andThen(connection.query(statement, values, options), (result) => {
      this.database.paths.add(path)
      return result
    })
  }

  private failureOf(error: unknown): SqlOutcome {
    if (error instanceof NeedsThread || error instanceof NeedsTransaction || error instanceof ViewEnded) throw error

    if (error instanceof StorageFailure) this.parts.failed(error)
    return statementFailureOf(error, false)
  }

  // The client's own connection

  /** Returns undefined if the statement needs no temporary object. Throws if it needs one that is lost. */
  private placeOfTemporaryObjects(session: SqlSession, statement: Statement): Place | undefined {
    const place = this.database.writers.placeOf(session)
    if (session.lostObjects.length > 0) checkNamesNoLostObject(session, statement)

    return mayUseTemporaryObjects(session, statement) ? place : undefined
  }

  /** Returns the client's connection, which shows this state. Throws `NeedsTransaction` if that is not possible now. */
  private ownConnection(place: Place, session: SqlSession, state: QueryState): SqlConnection {
    this.checkConnectionIsFree(session)

    const writer = place.writerOf(session)
    if (writer?.canServe(state.settings) !== true) throw new NeedsTransaction("the query's connection must be replaced")

    writer.show(state)
    return writer
  }

  /** Its temporary tables would show a transaction that is not replicated. */
  private checkConnectionIsFree(session: SqlSession): void {
    if (this.database.isAhead(session))
      throw new NeedsTransaction("the query needs its client's connection, which is in use")
  }

  // Views

  /** See `SqlState`. */
  openView(context: SqlContext, isTransaction: boolean): SqlView {
    const { database } = this
    const { views } = this.parts
    const { session } = context

    const view: View = { ...database.visibleState(context), session, isTransaction, openedAt: performance.now() }
    views.add(view)

    const { visibleChanges } = database
    const dataVersion = database.dataVersionOf(session, database.isInDraft)
    // Outside a transaction, any further object is from a later call.
    const mayUseOwnConnection = isTransaction || session.temporaryObjects.length > 0
    if (!isTransaction && defersForeignKeys(session) && !database.isAhead(session)) endDeferral(session)

    const resultOf = (sql: string, values: SqlArguments | undefined): Eventual<SqlResult> => {
      checkOpen(view)
      const statement = statementOf(sql)
      if (asksDataVersion(statement) && values !== undefined) return settingOf('data_version', dataVersion)

      const task = { statement, context, values, checkWanted: () => checkOpen(view) }
      const place = this.placeOfTemporaryObjects(session, statement)
      return place !== undefined && mayUseOwnConnection
        ? this.onOwnConnection(view, task, place)
        : this.onView(view, task)
    }
    const outcomeOf = (sql: string, values?: SqlArguments): Eventual<SqlOutcome> =>
      orElse<SqlOutcome>(
        () => resultOf(sql, values),
        (error) => {
          // The end of the view has stopped the query.
          checkOpen(view)
          return this.failureOf(error)
        },
      )

    return {
      query: outcomeOf,
      describe: (sql) => outcomeOf(sql),
      isOpen: () => view.endReason === undefined,
      isCurrent: () => database.isOpen && database.visibleChanges === visibleChanges,
      close: () => views.end(view, 'it was closed'),
    }
  }

  private onView(view: View, task: Task): Eventual<SqlResult> {
    // Outside a transaction, the query has had its attempt.
    if (!view.isTransaction) return this.inPool(view, task)

    try {
      return this.attempt(task, this.database.reader.at(view))
    } catch (error) {
      if (error instanceof NeedsThread) return this.inPool(view, task)
      throw error
    }
  }

  private async inPool(view: View, task: Task): Promise<SqlResult> {
    const lent = await this.withinTimeout(view, this.pool.take(view))

    try {
      checkOpen(view)
      if (lent === undefined) return await this.run(task, this.database.reader.at(view), 'query_at_once')

      const query = (): Eventual<SqlResult> => this.run(task, lent.reader.at(view), 'query_on_thread')
      return await this.withinTimeLimit(view, task, lent.thread, query)
    } finally {
      if (lent !== undefined) this.pool.giveBack(lent)
    }
  }

  private onOwnConnection(view: View, task: Task, place: Place): Eventual<SqlResult> {
    const { thread } = place

    const query = (): Eventual<SqlResult> => {
      checkOpen(view)
      return this.run(task, this.ownConnection(place, view.session, view), 'query_on_own_connection')
    }
    if (thread === undefined) return query()

    // The client's open transaction would have the thread, and may in turn wait for this query.
    this.checkConnectionIsFree(view.session)

    const queryInTurn = (taken: Place | undefined): Promise<SqlResult> => {
      if (taken === undefined) checkOpen(view)
      return this.withinTimeLimit(view, task, thread, query).finally(() => place.giveBack())
    }
    const taking = place.take(view)
    return andThen(isPending(taking) ? this.withinTimeout(view, taking) : taking, queryInTurn)
  }

  // Time limits

  /** Called when a view has ended. Its query stops waiting for a thread. */
  withdraw(view: View): void {
    this.pool.withdraw(view)
    this.database.writers.withdraw(view)
  }

  private withinTimeout<Thread>(view: View, taking: Promise<Thread>): Promise<Thread> {
    const { timeout } = this.parts
    const reason =
      `the query did not run, because other statements have kept the threads busy for ${timeout} ms: try again, ` +
      'or find them with `synod replicate status`'

    view.deadline = { at: performance.now() + timeout, reason }
    return taking.finally(() => (view.deadline = undefined))
  }

  private withinTimeLimit(
    view: View,
    { context }: Task,
    thread: SqlThread,
    query: () => Eventual<SqlResult>,
  ): Promise<SqlResult> {
    const { views, statementTimeLimit } = this.parts
    const reason =
      `the query was stopped, because it had run for more than ${statementTimeLimit} ms: simplify it, or raise ` +
      '`statementTimeLimit`'

    // All queries of a transaction have the same context, but each has the whole time.
    const at = context.deadline ?? performance.now() + statementTimeLimit
    if (!view.isTransaction) context.deadline = at

    view.deadline = { at, reason }
    return views.whileReading(view, thread, query).finally(() => (view.deadline = undefined))
  }
}
