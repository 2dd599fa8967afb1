import { Malformed, present, type Logger } from '../../core/index.ts'
import type { ChangeInputs, PageWrites } from '../../machine/index.ts'
import { NeedsTransaction, type SqlArguments, type SqlContext, type SqlOutcome } from '../interactive/contract.ts'
import { initialSessionState, type SqlSession } from '../interactive/session.ts'
import { damaged, isCorruption, orFail } from '../node-sqlite.ts'
import type { DatabaseFile } from './file/database-file.ts'
import { newImage } from './file/page.ts'
import { PageChange, type ChangeHost } from './page-change.ts'
import { PageDraft } from './page-draft.ts'
import { isSchemaError, schemaAdvice, statementFailureOf } from './sql/failures.ts'
import { Readers } from './sql/readers.ts'
import type { SqlConnection } from './sql/sql-connection.ts'
import { statementOf, type Statement } from './sql/statement.ts'
import { checkNamesNoLostObject, mayUseTemporaryObjects } from './sql/temporary-objects.ts'
import { Writer } from './sql/writer.ts'
import type { AppliedPages } from './state/applied-pages.ts'
import { LargeTransaction } from './state/large-transaction.ts'
import { PendingCommits } from './state/pending-commits.ts'
import type { StagedParts } from './state/staged-parts.ts'

interface PageDatabaseParts {
  readonly file: DatabaseFile
  readonly applied: AppliedPages
  readonly staged: StagedParts
  /** Called when a pending commit was kept or undone, or a transaction has ended without one. */
  readonly settled: () => void
  readonly log: Logger | undefined
}

const wrongConnection = new Error("the query needs its client's connection")

/** Runs this member's queries and transactions, and applies the transactions of the others. */
export class PageDatabase implements ChangeHost {
  readonly file: DatabaseFile
  readonly pending: PendingCommits
  readonly readers: Readers
  /** Counts how often pending commits were taken back. */
  undoCount = 0
  private readonly parts: PageDatabaseParts
  private readonly writers = new Map<SqlSession, Writer>()
  private draft: PageDraft | undefined
  private large: LargeTransaction | undefined
  /** These identify the schema of the applied state, and that after the pending commits. No ID is used for two. */
  private appliedSchemaId = 0
  private newestSchemaId = 0
  private lastSchemaId = 0
  /** The schema ID after each pending commit that has changed it. */
  private readonly schemaIds = new WeakMap<PageChange, number>()
  /** The last schema that `reportUnreadableSchema` has looked at. */
  private reportedSchemaId: number | undefined
  /** The last schema with which `checkDamage` has read the whole file. Later damage is left to the background scan. */
  private verifiedSchemaId: number | undefined

  constructor(parts: PageDatabaseParts) {
    this.parts = parts
    this.file = parts.file
    this.pending = new PendingCommits(parts.file, parts.applied)
    this.readers = new Readers(parts.file, this.pending)
  }

  /** Whether the WAL has nothing but the applied state, and nobody is writing to it. */
  get isQuiet(): boolean {
    return this.pending.length === 0 && !this.isWriting
  }

  private get isWriting(): boolean {
    return this.draft?.current?.isOpen === true || this.isPreparing
  }

  /** Whether another member's large transaction is being written to the WAL. */
  get isPreparing(): boolean {
    return this.large !== undefined
  }

  get isInDraft(): boolean {
    return this.draft?.isEntered === true
  }

  // Queries

  /** Inside the draft, a query sees the pending commits. Otherwise it sees the applied state. */
  query(sql: string, values: SqlArguments, context: SqlContext | undefined): SqlOutcome {
    if (!this.file.isOpen) throw new Error('the database is closed, because its member has stopped')
    orFail(() => this.parts.applied.publish())

    try {
      const statement = statementOf(sql)
      if (context === undefined) return this.readerFor(undefined).query(statement, values)

      const needsWriter = this.needsWriter(context.session, statement)
      const result = needsWriter ? undefined : this.queryOnReader(statement, values, context.session)
      return result ?? this.queryOnWriter(statement, values, context)
    } catch (error) {
      if (error instanceof NeedsTransaction) throw error

      this.checkDamage(error)
      return statementFailureOf(error, false)
    }
  }

  private needsWriter(session: SqlSession, statement: Statement): boolean {
    // Opening the connection again finds out which objects are lost.
    if (session.temporaryObjects.length > 0) this.writerOf(session)
    if (session.lostObjects.length > 0) checkNamesNoLostObject(session, statement)

    // Directly behind a write, its connection has the pages in its cache, and a reader would have none.
    return mayUseTemporaryObjects(session, statement) || (this.isInDraft && this.writers.has(session))
  }

  /** Returns undefined if the query asks about its connection, perhaps through a view. */
  private queryOnReader(statement: Statement, values: SqlArguments, session: SqlSession): SqlOutcome | undefined {
    try {
      return this.readerFor(session).query(statement, values, ({ readsConnection }) => {
        if (readsConnection) throw wrongConnection
      })
    } catch (error) {
      if (error === wrongConnection) return undefined
      throw error
    }
  }

  private readerFor(session: SqlSession | undefined): SqlConnection {
    const { isInDraft } = this
    if (!isInDraft && !this.readers.canSee(this.pending.appliedHeader)) this.discardDraft()

    const header = isInDraft ? this.file.header : this.pending.appliedHeader
    const reader = orFail(() => this.readers.at(header, this.isWriting))

    reader.useSchema(isInDraft ? this.newestSchemaId : this.appliedSchemaId)
    reader.useSettings((session?.state ?? initialSessionState).settings)
    return reader
  }

  /** The session's own connection shows what is not replicated yet, so it serves only if there is nothing of that kind. */
  private queryOnWriter(
    statement: Statement,
    values: SqlArguments,
    { session, hasForeignKeys }: SqlContext,
  ): SqlOutcome {
    if (!this.isInDraft && this.draft?.isEmpty === false)
      throw new NeedsTransaction("the query needs its client's connection, which is in use")

    const writer = this.writerOf(session)
    orFail(() => writer.prepareFor(this.newestSchemaId, hasForeignKeys))
    writer.inputs.use(undefined)
    return writer.query(statement, values)
  }

  /** SQLite reports damage in the same way whether the disk has caused it or a statement, as with `writable_schema`. */
  checkDamage(error: unknown): void {
    const { applied } = this.parts
    if (!isCorruption(error) || this.verifiedSchemaId === this.appliedSchemaId) return

    const image = newImage()
    for (let page = 1; page <= applied.pageCount; page++) orFail(() => applied.read(page, image))
    this.verifiedSchemaId = this.appliedSchemaId
  }

  /** Warns if another member has written a definition that this member's SQLite cannot read. */
  reportUnreadableSchema(): void {
    if (this.reportedSchemaId === this.appliedSchemaId || this.isPreparing) return
    this.reportedSchemaId = this.appliedSchemaId

    this.parts.applied.publish()
    try {
      this.readerFor(undefined).db.exec('SELECT 1 FROM sqlite_master LIMIT 1')
    } catch (error) {
      this.checkDamage(error)
      if (!isSchemaError(error)) throw error

      const problem = 'this member goes on replicating the database, but its statements fail'
      this.parts.log?.error(`${problem}, because it cannot read the schema. ${schemaAdvice()}`, { error })
    }
  }

  // This member's transactions

  openDraft(): PageDraft {
    this.draft = new PageDraft({ keep: (change) => this.keep(change), undoPending: () => this.undoPending() })
    return this.draft
  }

  beginChange(inputs: ChangeInputs): PageChange {
    const draft = present(this.draft, 'a change belongs to a draft')

    orFail(() => this.parts.applied.publish())
    draft.current = new PageChange(this, inputs)
    return draft.current
  }

  writerFor(context: SqlContext): Writer {
    present(this.draft, 'a change belongs to a draft').rewindSession(context)
    this.file.checkUnchanged()
    this.readers.keepCurrentCommit()

    const writer = this.writerOf(context.session)
    writer.prepareFor(this.newestSchemaId, context.hasForeignKeys)
    return writer
  }

  private writerOf(session: SqlSession): Writer {
    const existing = this.writers.get(session)
    if (existing?.db.isOpen === true) return existing

    const writer = orFail(() => new Writer(this.file, session))
    this.writers.set(session, writer)
    return writer
  }

  /** Called when the current change is finished, and becomes a run. */
  commitChange(): void {
    const change = this.draft?.current
    if (change?.commit?.changesSchema !== true) return

    this.newestSchemaId = ++this.lastSchemaId
    this.schemaIds.set(change, this.newestSchemaId)
  }

  rollBackChange(): void {
    this.draft?.rollBackCurrent()
    this.parts.settled()
  }

  private keep(change: PageChange | undefined): void {
    this.parts.staged.current = undefined

    if (change?.commit !== undefined) {
      this.pending.keepOldest()
      this.appliedSchemaId = this.schemaIds.get(change) ?? this.appliedSchemaId
    }
    this.parts.settled()
  }

  private undoPending(): void {
    if (this.pending.length > 0 && this.file.isOpen) {
      this.pending.undoAll()
      this.undone()
    }
    this.parts.settled()
  }

  /** Whatever a connection has cached may come from the undone commits, such as the options of a full-text table. */
  undone(): void {
    this.undoCount++
    this.newestSchemaId = ++this.lastSchemaId
    if (this.pending.length === 0) this.appliedSchemaId = this.newestSchemaId
  }

  /** Closes the connections of the clients that are closed. */
  closeUnusedWriters(): void {
    for (const [session, writer] of this.writers) {
      if (!session.isClosed || this.draft?.uses(writer) === true) continue

      this.writers.delete(session)
      if (writer.db.isOpen) writer.db.close()
    }
  }

  // The other members' transactions

  /** Writes the next part of the staged transaction to the WAL. Returns false if there is none left. */
  prepareStaged(): boolean {
    const { file, applied, staged } = this.parts
    this.discardDraft()

    return onLoggedPages(() => {
      const large = this.large ?? new LargeTransaction(file, applied, staged.read())
      this.large = large
      return file.readingAhead(() => large.writeNextPart())
    })
  }

  /** Applies a run that the draft does not have. `pages` is undefined if it has changed nothing. */
  apply(pages: PageWrites | undefined): void {
    const { applied, staged } = this.parts
    this.discardDraft()

    if (pages !== undefined) {
      const { changesSchema } = onLoggedPages(() =>
        pages.parts === 0 ? applied.patch(pages.bytes) : present(this.large, 'the run is prepared').commit(),
      )
      if (changesSchema) this.appliedSchemaId = ++this.lastSchemaId
    }

    this.newestSchemaId = this.appliedSchemaId
    this.large = undefined
    staged.current = undefined
    this.parts.settled()
  }

  discardDraft(): void {
    this.draft?.discard()
    this.draft = undefined
  }
}

/** The log is checksummed, so pages that cannot be applied mean that this member's files are damaged. */
function onLoggedPages<Result>(work: () => Result): Result {
  return orFail(() => {
    try {
      return work()
    } catch (error) {
      throw error instanceof Malformed ? damaged(error.message, error) : error
    }
  })
}
