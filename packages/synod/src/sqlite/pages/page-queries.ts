import { andThen, immediately, orElse, type Eventual } from '../../platform/eventual.ts'
import { StorageFailure } from '../../machine/index.ts'
import { NeedsTransaction, ViewEnded, type SqlArguments, type SqlContext } from '../interactive/contract.ts'
import type { SqlOutcome, SqlResult, SqlStatement, SqlView } from '../interactive/contract.ts'
import type { SqlSession } from '../interactive/session.ts'
import { orFail } from '../node-sqlite.ts'
import type { IndexHeader } from './file/wal-index.ts'
import type { PageDatabase } from './page-database.ts'
import type { CounterValues } from './sql/counters.ts'
import { statementFailureOf } from './sql/failures.ts'
import type { Effects, SqlConnection } from './sql/sql-connection.ts'
import { statementOf, tryStatementOf, type Statement } from './sql/statement.ts'
import { checkNamesNoLostObject, mayUseTemporaryObjects } from './sql/temporary-objects.ts'
import { ReadPool } from './threads/read-pool.ts'
import type { Threads } from './threads/threads.ts'
import type { View, Views } from './views.ts'

interface PageQueriesParts {
  readonly database: PageDatabase
  readonly views: Views
  readonly threads: Threads
}

/** What the queries of a view know about their client's connection. */
interface ClientState {
  readonly hasForeignKeys: boolean
  /** Undefined if they may come from a transaction that is not replicated. */
  readonly counters: CounterValues | undefined
}

const disturbed = "another program has run a checkpoint, or this process has lost SQLite's locks"

const wrongConnection = new NeedsTransaction("the query needs its client's connection")

/**
 * Runs this member's queries. A short one runs at once. Any other gets a view of the same state, and then waits for a
 * thread. Inside the draft, that state has the pending commits, and otherwise it is the applied one.
 */
export class PageQueries {
  readonly pool: ReadPool
  private readonly parts: PageQueriesParts
  private readonly database: PageDatabase
  /** Each rejects a query that waits, or that runs on a thread. */
  private readonly unfinished = new Set<(error: unknown) => void>()

  constructor(parts: PageQueriesParts) {
    this.parts = parts
    this.database = parts.database
    this.pool = new ReadPool(parts.threads, parts.database.file)
  }

  // On the member's thread

  query(sql: string, values: SqlArguments, context: SqlContext | undefined): SqlOutcome {
    this.prepare()
    const { interferences } = this.database.file

    try {
      const result = immediately(this.queryNow(statementOf(sql), values, context))
      if (!this.wasDisturbedSince(interferences)) return result
    } catch (error) {
      if (error instanceof StorageFailure || !this.wasDisturbedSince(interferences)) return this.failureOf(error)
    }
    return this.query(sql, values, context)
  }

  /** Whether another program may have made SQLite read wrong pages since the file had this many `interferences`. */
  private wasDisturbedSince(interferences: number): boolean {
    const { file } = this.database
    if (file.isOpen) orFail(() => file.checkIndex())
    return file.interferences !== interferences
  }

  /** See `SqlState`. */
  describe(sql: string, context: SqlContext): SqlOutcome {
    const { database } = this
    this.prepare()

    try {
      const statement = statementOf(sql)
      const needsWriter = this.usesTemporaryObjects(context.session, statement)
      const connection = needsWriter ? database.writerForQuery(context) : database.readerFor(context.session)
      return connection.describe(statement)
    } catch (error) {
      return this.failureOf(error)
    }
  }

  private prepare(): void {
    if (!this.database.file.isOpen) throw new Error('the database is closed, because its member has stopped')
    this.database.prepareForQuery()
  }

  private queryNow(statement: Statement, values: SqlArguments, context: SqlContext | undefined): Eventual<SqlResult> {
    const { database } = this
    if (context === undefined) return database.readerFor(undefined).query(statement, values, Infinity)

    // Directly behind a write, its connection has the pages in its cache, and a reader would have none.
    const { session } = context
    const bytesMax = session.resultBytesMax
    const needsWriter = this.usesTemporaryObjects(session, statement)
    if (needsWriter || (database.isInDraft && database.writers.isWarm(session)))
      return this.queryOnOwnConnection(statement, values, context)

    try {
      const reader = database.readerFor(session)
      database.paths.add('query_at_once')
      return reader.query(
        statement,
        values,
        bytesMax,
        database.areSessionsAhead ? refuseReadOfConnection : refuseReadOfForeignKeys,
      )
    } catch (error) {
      if (error === wrongConnection) return this.queryOnOwnConnection(statement, values, context)
      throw error
    }
  }

  private queryOnOwnConnection(statement: Statement, values: SqlArguments, context: SqlContext): Eventual<SqlResult> {
    const writer = this.database.writerForQuery(context)
    this.database.paths.add('query_on_own_connection')
    return writer.query(statement, values, context.session.resultBytesMax)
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

    const { schemaId } = database.visibleState
    let isShort = true
    for (const { sql } of statements) {
      const statement = tryStatementOf(sql)
      if (statement === undefined) break

      const plan = database.plans.of(statement, context.hasForeignKeys)
      if (plan.readsConnection || mayUseTemporaryObjects(context.session, statement)) return undefined
      isShort &&= database.isShortOn(schemaId, statement, context.hasForeignKeys)
    }
    return isShort && database.canReadNow() ? undefined : this.newView(context, false)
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
      isTransaction,
      openedAt: performance.now(),
      isRunning: false,
    }
    views.add(view)

    const counters = this.database.areSessionsAhead ? undefined : session.state
    const query = (sql: string, values: SqlArguments): Eventual<SqlResult> =>
      this.queryIn(view, statementOf(sql), values, { hasForeignKeys: context.hasForeignKeys, counters })

    return {
      query: (sql, values) => this.unlessDisturbed(view, () => orElse(() => query(sql, values), this.recover)),
      isOpen: () => view.endReason === undefined,
      isCurrent: () => this.database.file.isOpen && this.database.visibleState.changes === changes,
      close: () => views.end(view, 'it was closed'),
    }
  }

  private unlessDisturbed(view: View, query: () => Eventual<SqlOutcome>): Eventual<SqlOutcome> {
    this.checkUsable(view)
    const { interferences } = this.database.file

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
    orFail(() => file.checkIndex())

    // Until an abandoned statement has ended, a new view would have the same commit.
    if (file.canShow(view.header) || this.database.abandoned !== undefined) return

    this.parts.views.end(view, disturbed)
    throw new ViewEnded(disturbed)
  }

  private readonly recover = (error: unknown): SqlOutcome => this.failureOf(error)

  private queryIn(view: View, statement: Statement, values: SqlArguments, client: ClientState): Eventual<SqlResult> {
    const { database } = this
    const { counters, hasForeignKeys } = client
    const bytesMax = view.session.resultBytesMax
    if (this.usesTemporaryObjects(view.session, statement)) throw wrongConnection

    const run = (reader: SqlConnection): Eventual<SqlResult> => {
      database.paths.add(database.readers.has(reader) ? 'query_on_view' : 'query_on_thread')
      reader.useSchema(view.schemaId)
      reader.useSettings(view.settings)
      if (counters === undefined || !database.readers.has(reader))
        return reader.query(statement, values, bytesMax, refuseReadOfConnection)

      database.readers.counters = counters
      return reader.query(statement, values, bytesMax, refuseReadOfForeignKeys)
    }

    const isShort = database.isShortOn(view.schemaId, statement, hasForeignKeys)
    const reader = isShort ? this.readerAt(view.header) : undefined
    return reader === undefined ? this.unlessClosed(this.runWhenPossible(view, isShort, run)) : run(reader)
  }

  private readerAt(header: IndexHeader): SqlConnection | undefined {
    const { readers, isWriting } = this.database
    return orFail(() => readers.at(header, isWriting))
  }

  private async runWhenPossible(
    view: View,
    isShort: boolean,
    run: (reader: SqlConnection) => Eventual<SqlResult>,
  ): Promise<SqlResult> {
    const { views } = this.parts

    for (;;) {
      const { changed } = views
      const lent = isShort ? undefined : await this.pool.take()

      try {
        this.checkUsable(view)
        const isHeld = lent !== undefined && view.header === views.heldHeader
        const begin = (): SqlConnection | undefined =>
          lent === undefined ? this.readerAt(view.header) : lent.at(view.header, this.database.isWriting)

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

/** SQLite's authorizer also notices what a query asks about its connection through an SQL view. */
function refuseReadOfConnection(effects: Effects): void {
  if (effects.readCounters.size > 0) throw wrongConnection
  refuseReadOfForeignKeys(effects)
}

function refuseReadOfForeignKeys({ readsForeignKeys }: Effects): void {
  if (readsForeignKeys) throw wrongConnection
}
