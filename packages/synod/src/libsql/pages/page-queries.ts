/**
 * Runs this member's queries. Inside the draft, a query sees the pending commits, and otherwise the applied state.
 *
 * A short query runs at once, on a _reader_ that all clients share. Any other gets a view of the same state, and then
 * waits for a thread, unless it succeeds in a trial on that reader. A query that needs its client's own connection runs
 * there, or becomes a transaction if that is in use. No query of a read-only session counts as short, or gets a trial.
 * The table of paths in README.md has the details.
 *
 * @module
 */
import { andThen, immediately, orElse, type Eventual } from '../../platform/eventual.ts'
import type { WaitMeter } from '../../platform/wait-meter.ts'
import { StorageFailure } from '../../machine/index.ts'
import { NeedsTransaction, ViewEnded, type SqlArguments, type SqlContext } from '../sql/contract.ts'
import type { SqlOutcome, SqlResult, SqlStatement, SqlView } from '../sql/contract.ts'
import { settingOf } from '../sql/pragmas.ts'
import type { SqlSession } from '../sql/session.ts'
import { orFail } from '../../sqlite/node-sqlite.ts'
import type { PageDatabase } from './page-database.ts'
import { isTooLongToPlan } from './sql/assessment.ts'
import type { CounterValues } from './sql/counters.ts'
import { asksDataVersion } from './sql/data-versions.ts'
import { defersForeignKeys, withoutDeferral } from './sql/deferral.ts'
import { statementFailureOf } from './sql/failures.ts'
import type { Path } from './sql/paths.ts'
import type { Effects, SqlConnection } from './sql/sql-connection.ts'
import { hasName, mayPrepareSlowly, statementOf, tryStatementOf, type Statement } from './sql/statement.ts'
import { checkNamesNoLostObject, mayUseTemporaryObjects } from './sql/temporary-objects.ts'
import { Trials } from './sql/trials.ts'
import type { Writer } from './sql/writer.ts'
import type { DatabaseState } from './sql/writers.ts'
import { ReadPool } from './threads/read-pool.ts'
import type { Threads } from './threads/threads.ts'
import type { View, Views } from './views.ts'

interface PageQueriesParts {
  readonly database: PageDatabase
  readonly views: Views
  readonly threads: Threads
  readonly threadQueue: WaitMeter | undefined
}

interface Query {
  readonly statement: Statement
  readonly values: SqlArguments
  readonly context: SqlContext
}

/** What a view has noted about its client when it was opened. */
interface ClientState {
  readonly counters: CounterValues
  readonly dataVersion: bigint
}

const disturbed = "another program has run a checkpoint, or this process has lost SQLite's locks"

/**
 * Keeps a reader from running a query that asks about its client's connection. A view in the schema can hide that, so
 * it shows only once SQLite has prepared the query. Throwing is the only way to stop there.
 */
const wrongConnection = new Error("the query needs its client's connection")

export class PageQueries {
  readonly pool: ReadPool
  private readonly parts: PageQueriesParts
  private readonly database: PageDatabase
  private readonly trials: Trials
  /** Each rejects a query that waits, or that runs on a thread. */
  private readonly unfinished = new Set<(error: unknown) => void>()

  constructor(parts: PageQueriesParts) {
    this.parts = parts
    this.database = parts.database
    this.trials = new Trials(parts.database.isRealTime)
    this.pool = new ReadPool(parts.threads, parts.database.file, parts.threadQueue)
  }

  // Queries that run at once

  query(sql: string, values: SqlArguments, context: SqlContext | undefined): SqlOutcome {
    this.prepare()
    const { interferences } = this.database.file.watch

    try {
      const result = immediately(this.queryAtOnce(statementOf(sql), values, context))
      if (context !== undefined) this.endDeferral(sql, context)
      if (!this.wasDisturbedSince(interferences)) return result
    } catch (error) {
      if (error instanceof StorageFailure || !this.wasDisturbedSince(interferences)) return this.failureOf(error)
    }
    return this.query(sql, values, context)
  }

  /** See deferral.ts. A query beside its client's open transaction leaves the setting to that transaction. */
  private endDeferral(sql: string, { session, hasForeignKeys }: SqlContext): void {
    const { database } = this
    if (!defersForeignKeys(session) || database.isAhead(session)) return

    const statement = tryStatementOf(sql)
    if (statement === undefined) return

    // A plan does not know the temporary tables.
    const namesTemporaryObject = hasName(statement, (name) =>
      session.temporaryObjects.some((object) => object.name === name),
    )
    const hasNoPlan = namesTemporaryObject || mayPrepareSlowly(session, sql)
    if (hasNoPlan || database.plans.of(statement, hasForeignKeys).usesDatabase)
      session.state = { ...session.state, settings: withoutDeferral(session.state.settings) }
  }

  /** Whether another program may have made SQLite read wrong pages since the file had this many `interferences`. */
  private wasDisturbedSince(interferences: number): boolean {
    const { file } = this.database

    // While the WAL is empty, a query does not depend on its index.
    if (file.frames > 0 && file.isOpen) orFail(() => file.watch.checkIndexOrReopen())
    return file.watch.interferences !== interferences
  }

  /** See `SqlState`. */
  describe(sql: string, context: SqlContext): SqlOutcome {
    const { database } = this
    this.prepare()

    try {
      const statement = statementOf(sql)
      const describeOn = (connection: SqlConnection): SqlResult => immediately(connection.describe(statement))

      return this.usesTemporaryObjects(context.session, statement)
        ? this.onOwnConnection(context, database.visibleState, describeOn)
        : describeOn(database.readerFor(context))
    } catch (error) {
      return this.failureOf(error)
    }
  }

  private prepare(): void {
    if (!this.database.file.isOpen) throw new Error('the database is closed, because its member has stopped')
    this.database.prepareForQuery()
  }

  private queryAtOnce(
    statement: Statement,
    values: SqlArguments,
    context: SqlContext | undefined,
  ): Eventual<SqlResult> {
    const { database } = this
    if (context === undefined) return database.readerFor(undefined).query(statement, values, undefined)

    const query = { statement, values, context }
    const { session } = context
    if (asksDataVersion(statement))
      return settingOf('data_version', database.dataVersionOf(session, database.isInDraft))

    // Directly behind a write, its connection has the pages in its cache, and a reader would have none. But in a
    // repetition, that connection may have the counters of later calls.
    const isWarm = database.isInDraft && database.writers.isWarm(session)
    const followsOwnWrite = isWarm && database.countersOf(context) === session.state
    if (this.usesTemporaryObjects(session, statement) || followsOwnWrite)
      return this.queryOnOwnConnection(query, database.visibleState)

    const check = (effects: Effects): void => {
      checkReaderCanAnswer(effects)
      database.paths.add('query_at_once')
    }

    try {
      return database.readerFor(context).query(statement, values, session.resultLimit, check)
    } catch (error) {
      if (error !== wrongConnection) throw error
      return this.queryOnOwnConnection(query, database.visibleState)
    }
  }

  // The client's own connection

  private queryOnOwnConnection({ statement, values, context }: Query, state: DatabaseState): SqlResult {
    const { session } = context

    return this.onOwnConnection(context, state, (writer) => {
      // The connection may just have been replaced.
      if (session.lostObjects.length > 0) checkNamesNoLostObject(session, statement)

      this.database.paths.add('query_on_own_connection')
      return immediately(writer.query(statement, values, session.resultLimit))
    })
  }

  /** Calls `use` while the client's connection shows this state. Throws `NeedsTransaction` if that is not possible now. */
  private onOwnConnection(context: SqlContext, state: DatabaseState, use: (writer: Writer) => SqlResult): SqlResult {
    const { database } = this
    const { file, writers } = database
    const { session } = context

    // Its counters and temporary tables would show a transaction that is not replicated.
    const isInUse = database.isAhead(session) || writers.isTiedToThread(session)
    const canShowState = file.canShow(state.header) && !this.isThreadWriting
    if (isInUse || !canShowState) throw new NeedsTransaction("the query needs its client's connection, which is in use")

    const writer = writers.forQuery(context, state, database.isWriting)
    try {
      return use(writer)
    } finally {
      writer.endRead()
    }
  }

  private get isThreadWriting(): boolean {
    return this.database.file.writingThread?.statement !== undefined
  }

  /** Throws if the statement needs one that is lost. */
  private usesTemporaryObjects(session: SqlSession, statement: Statement): boolean {
    const { writers } = this.database

    // Opening the connection again finds out which objects are lost.
    if (session.temporaryObjects.length > 0 && !writers.isTiedToThread(session)) writers.connectionOf(session)
    if (session.lostObjects.length > 0) checkNamesNoLostObject(session, statement)
    return mayUseTemporaryObjects(session, statement)
  }

  private failureOf(error: unknown): SqlOutcome {
    if (error instanceof NeedsTransaction || error instanceof ViewEnded) throw error

    if (this.database.file.isOpen) this.database.checkDamage(error)
    return statementFailureOf(error, false)
  }

  // Views

  /** See `SqlState`. */
  viewIfSlow(statements: readonly SqlStatement[], context: SqlContext): SqlView | undefined {
    const { database } = this
    if (!this.parts.threads.canStart && database.file.writingThread === undefined) return undefined
    this.prepare()
    if (!context.session.isReadOnly && this.mayRunAtOnce(statements, context)) return undefined

    const view = this.newView(context, false)
    for (const { sql } of statements) this.endDeferral(sql, context)
    return view
  }

  private mayRunAtOnce(statements: readonly SqlStatement[], context: SqlContext): boolean {
    const { database } = this
    const { schemaId } = database.visibleState

    // A view outside a transaction cannot show temporary objects.
    if (context.session.temporaryObjects.length === 0 && isTooLongToPlan(statements)) return false

    let isShort = true
    for (const { sql } of statements) {
      const statement = tryStatementOf(sql)
      if (statement === undefined) break

      const plan = database.plans.of(statement, context.hasForeignKeys)
      if (plan.readsConnection || mayUseTemporaryObjects(context.session, statement)) return true
      isShort &&= database.isShortOn(schemaId, statement, context.hasForeignKeys)
    }

    database.readers.closeUnfit(context.session.state.settings, schemaId)
    return isShort && database.canReadNow()
  }

  /** See `SqlState`. */
  beginRead(context: SqlContext): SqlView | undefined {
    if (!this.database.file.writesIndex) return undefined

    this.prepare()
    return this.newView(context, true)
  }

  private newView(context: SqlContext, isTransaction: boolean): SqlView {
    const { views } = this.parts
    const { session } = context
    const { header, schemaId, changes } = this.database.visibleState

    const view: View = {
      header,
      schemaId,
      session,
      settings: session.state.settings,
      hasForeignKeys: context.hasForeignKeys,
      isTransaction,
      openedAt: performance.now(),
      isRunning: false,
    }
    views.add(view)

    const client: ClientState = {
      counters: this.database.countersOf(context),
      dataVersion: this.database.dataVersionOf(session, this.database.isInDraft),
    }
    const query = (sql: string, values: SqlArguments): Eventual<SqlResult> =>
      this.queryIn(view, { statement: statementOf(sql), values, context }, client)
    const describe = (sql: string): Eventual<SqlResult> => this.describeIn(view, statementOf(sql), context)

    return {
      query: (sql, values) => this.unlessDisturbed(view, () => orElse(() => query(sql, values), this.recover)),
      describe: (sql) => this.unlessDisturbed(view, () => orElse(() => describe(sql), this.recover)),
      isOpen: () => view.endReason === undefined,
      isCurrent: () => this.database.file.isOpen && this.database.visibleState.changes === changes,
      hasUsedConnection: () => view.hasUsedConnection === true,
      close: () => views.end(view, 'it was closed'),
    }
  }

  private unlessDisturbed(view: View, query: () => Eventual<SqlOutcome>): Eventual<SqlOutcome> {
    this.checkUsable(view)
    const { interferences } = this.database.file.watch

    return andThen(query(), (outcome) => {
      if (!this.wasDisturbedSince(interferences)) return outcome

      this.parts.views.end(view, disturbed)
      throw new ViewEnded(disturbed)
    })
  }

  /** Throws `ViewEnded` unless the view is open, and its commit can still be read. */
  private checkUsable(view: View): void {
    const { file } = this.database
    if (view.endReason !== undefined) throw new ViewEnded(view.endReason)
    orFail(() => file.watch.checkBeforeUseOrReopen())

    // Until an abandoned statement has ended, a new view would have the same commit.
    if (file.canShow(view.header) || this.database.abandoned !== undefined) return

    this.parts.views.end(view, disturbed)
    throw new ViewEnded(disturbed)
  }

  private readonly recover = (error: unknown): SqlOutcome => this.failureOf(error)

  private queryIn(view: View, query: Query, client: ClientState): Eventual<SqlResult> {
    if (asksDataVersion(query.statement)) return settingOf('data_version', client.dataVersion)

    // Outside a transaction, a query gets a view only if it needs no temporary object. Any such object is from a later call.
    const usesTemporaryObjects = this.usesTemporaryObjects(view.session, query.statement)
    if (usesTemporaryObjects && view.isTransaction) return this.queryInOnOwnConnection(view, query)

    return orElse(
      () => this.queryInOnReader(view, query, client),
      (error) => {
        if (error !== wrongConnection) throw error
        return this.queryInOnOwnConnection(view, query)
      },
    )
  }

  private describeIn(view: View, statement: Statement, context: SqlContext): Eventual<SqlResult> {
    if (this.usesTemporaryObjects(view.session, statement)) {
      const describeOn = (writer: Writer): SqlResult => immediately(writer.describe(statement))
      return this.onceNoThreadWrites(view, () => this.onOwnConnection(context, view, describeOn))
    }

    const isShort = !mayPrepareSlowly(view.session, statement.sql)
    return this.onReader(view, isShort, (reader) => reader.describe(statement))
  }

  private queryInOnOwnConnection(view: View, query: Query): Eventual<SqlResult> {
    view.hasUsedConnection = true
    return this.onceNoThreadWrites(view, () => this.queryOnOwnConnection(query, view))
  }

  /** To become a transaction would take the write lock, so this waits for another client's statement on the thread. */
  private onceNoThreadWrites(view: View, useOwnConnection: () => SqlResult): Eventual<SqlResult> {
    this.checkUsable(view)
    if (!this.isThreadWriting) return useOwnConnection()

    return this.unlessClosed(this.parts.views.changed.then(() => this.onceNoThreadWrites(view, useOwnConnection)))
  }

  private queryInOnReader(view: View, query: Query, client: ClientState): Eventual<SqlResult> {
    const { database } = this
    const { readers } = database
    const { statement, values, context } = query

    // A plan does not show how long a function or a join of VALUES takes, and may itself take long to make.
    const isPlanned = !mayPrepareSlowly(view.session, statement.sql)
    const isShort = isPlanned && database.isShortOn(view.schemaId, statement, context.hasForeignKeys)

    const trial = isPlanned && !isShort ? this.trials.ifTimeIsLeft(() => this.tryQuery(view, query)) : undefined
    if (trial !== undefined && trial !== 'stopped') return trial
    const threadPath: Path = trial === 'stopped' ? 'query_after_trial' : 'query_on_thread'

    const run = (reader: SqlConnection): Eventual<SqlResult> => {
      const isOnThread = !readers.has(reader)
      reader.clientsCounters = client.counters

      return reader.query(statement, values, view.session.resultLimit, (effects) => {
        // Preparing may have taken a while.
        if (view.endReason !== undefined) throw new ViewEnded(view.endReason)

        if (!isOnThread) checkReaderCanAnswer(effects)
        database.paths.add(isOnThread ? threadPath : 'query_on_view')
      })
    }
    return this.onReader(view, isShort, run)
  }

  /** Returns undefined if the query cannot have a trial. After one that was stopped, the view still has the same state. */
  private tryQuery(view: View, { statement, values, context }: Query): SqlResult | 'stopped' | undefined {
    const { plans, paths } = this.database

    // A setting such as `case_sensitive_like` can change the plan.
    if (view.settings.size > 0) return undefined
    if (!plans.isStepwise(statement, values, view.schemaId, context.hasForeignKeys)) return undefined

    const reader = this.readerAt(view)
    if (reader === undefined) return undefined

    adaptToView(reader, view)
    const result = this.trials.run(reader, statement, values, view.session.resultLimit)
    if (result === undefined) return 'stopped'

    paths.add('query_on_trial')
    return result
  }

  /** Calls `use` with a reader that shows the view. That is on a thread, unless the work `isShort`. */
  private onReader(
    view: View,
    isShort: boolean,
    use: (reader: SqlConnection) => Eventual<SqlResult>,
  ): Eventual<SqlResult> {
    const run = (reader: SqlConnection): Eventual<SqlResult> => {
      adaptToView(reader, view)
      return use(reader)
    }

    const reader = isShort ? this.readerAt(view) : undefined
    return reader === undefined ? this.unlessClosed(this.runWhenPossible(view, isShort, run)) : run(reader)
  }

  private readerAt({ header, settings, schemaId }: View): SqlConnection | undefined {
    const { readers, isWriting } = this.database
    readers.closeUnfit(settings, schemaId)
    return orFail(() => readers.at(header, isWriting))
  }

  /** Waits for a thread unless the query is short, and until a read can begin at the view's commit. */
  private async runWhenPossible(
    view: View,
    isShort: boolean,
    run: (reader: SqlConnection) => Eventual<SqlResult>,
  ): Promise<SqlResult> {
    const { views } = this.parts

    for (;;) {
      const { changed } = views
      const needsThread = !isShort && view.endReason === undefined
      const lent = needsThread ? await this.pool.take(view) : undefined

      try {
        this.checkUsable(view)
        const isHeld = lent !== undefined && view.header === views.heldHeader
        const begin = (): SqlConnection | undefined =>
          lent === undefined ? this.readerAt(view) : lent.at(view.header, view, this.database.isWriting)

        const reader = isHeld ? undefined : orFail(begin)
        view.isRunning = reader !== undefined
        if (reader !== undefined) return await run(reader)
      } finally {
        view.isRunning = false
        if (lent !== undefined) this.pool.giveBack(lent)
      }
      await changed
    }
  }

  /** A query that never ends must not keep its caller waiting once the storage is closed. */
  private unlessClosed(query: Promise<SqlResult>): Promise<SqlResult> {
    return new Promise((resolve, reject) => {
      this.unfinished.add(reject)
      void query.then(resolve, reject).finally(() => this.unfinished.delete(reject))
    })
  }

  close(): void {
    const reason = 'this member has stopped, or has fallen behind and received a snapshot'
    this.parts.views.endWhere(() => true, reason)
    for (const reject of this.unfinished) reject(new ViewEnded(reason))
  }
}

function adaptToView(reader: SqlConnection, view: View): void {
  reader.useSchema(view.schemaId)
  reader.useSettings(view.settings)
  reader.servesReadOnlySession = view.session.isReadOnly
}

/** Only a reader on a thread gets its client's value of `PRAGMA foreign_keys`. */
function checkReaderCanAnswer({ readsForeignKeys }: Effects): void {
  if (readsForeignKeys) throw wrongConnection
}
