import { statfsSync } from 'node:fs'
import { messageOf } from '../../core/index.ts'
import type { ChangeInputs, InteractiveChange, PageWrites } from '../../machine/index.ts'
import { SqlError, type SqlArguments, type SqlChange, type SqlContext } from '../interactive/contract.ts'
import type { SqlFailure, SqlOutcome, SqlResult, SqlStatement } from '../interactive/contract.ts'
import { integerOf, noResult } from '../interactive/pragmas.ts'
import { SqlSession, type TemporaryObject } from '../interactive/session.ts'
import { connectionSettings, type Pragma } from '../interactive/statement-kind.ts'
import { orFail } from '../node-sqlite.ts'
import type { DatabaseFile } from './file/database-file.ts'
import { pageBytes } from './file/page.ts'
import { statementFailureOf } from './sql/failures.ts'
import { statementOf, type Statement } from './sql/statement.ts'
import { checkFiresNoLostTrigger, checkNamesNoLostObject, forgetLostTarget } from './sql/temporary-objects.ts'
import type { Writer } from './sql/writer.ts'
import type { PendingCommit, PendingCommits } from './state/pending-commits.ts'

/** What a change needs of its storage. */
export interface ChangeHost {
  readonly file: DatabaseFile
  readonly pending: PendingCommits
  /** Returns the session's connection, ready for a transaction. */
  writerFor(context: SqlContext): Writer
  /** Throws a `StorageFailure` if a statement's error is due to a damaged file. */
  checkDamage(error: unknown): void
  /** Called when the newest commit was taken back. */
  undone(): void
}

/** A large transaction is also stored as staged parts, in the undo log, and at last in the database file. */
const copiesOnDisk = 3
/** Room for the journal's share of the transaction, which is compacted while the parts arrive. */
const journalBytesMax = 256 * 2 ** 20
/** SQLITE_FULL */
const fullCode = 13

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
  private encoded: Uint8Array | undefined
  private stage: 'new' | 'open' | 'committed' | 'rolledBack' = 'new'
  /** Whether a statement has changed the schema with `writable_schema`, which switches SQLite's checks off. */
  private hasEditedSchema = false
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

  execute(sql: string, values: SqlArguments, context?: SqlContext): SqlOutcome {
    if (this.fatal !== undefined) return this.fatal

    const writer = this.writer ?? orFail(() => this.begin(context ?? ownContext(), sql))
    const wasInTransaction = writer.db.isTransaction
    try {
      return this.run(writer, statementOf(sql), values)
    } catch (error) {
      this.host.checkDamage(error)

      const failure = statementFailureOf(error, wasInTransaction && !writer.db.isTransaction)
      if (failure.endsTransaction) this.fatal = failure
      return failure
    }
  }

  executeEach(statements: readonly SqlStatement[], context: SqlContext): SqlOutcome[] {
    const runAll = (): SqlOutcome[] => statements.map(({ sql, values }) => this.execute(sql, values, context))

    const writer = orFail(() => this.begin(context, ''))
    if (!writer.db.isTransaction && writer.allowsGrouping) writer.begin.run()

    const outcomes = runAll()
    if (this.fatal === undefined) return outcomes

    // A statement has rolled back the others too, as with OR ROLLBACK, so each needs a transaction of its own.
    this.fatal = undefined
    orFail(() => {
      writer.saveState()
      this.host.writerFor(context)
    })
    return runAll()
  }

  private begin(context: SqlContext, firstSql: string): Writer {
    const writer = this.host.writerFor(context)
    this.writer = writer
    this.stage = 'open'

    // An edit of the schema table needs a second statement in its transaction. See `finish`.
    const mayEditSchema = writer.session.state.settings.has('writable_schema') && !/^\s*vacuum\b/i.test(firstSql)
    if (!context.isAutocommit || mayEditSchema) writer.begin.run()
    return writer
  }

  private run(writer: Writer, statement: Statement, values: SqlArguments): SqlResult {
    const { session } = writer
    if (statement.pragma !== undefined) checkPragma(writer, statement.pragma)

    if (session.lostObjects.length > 0) {
      checkNamesNoLostObject(session, statement)

      // SQLite would drop the table of the same name that the temporary one has hidden.
      const isDropped = forgetLostTarget(session, statement) && statement.verb === 'DROP'
      if (isDropped) this.isRepeatable = false
      if (isDropped) return noResult
    }

    writer.inputs.use(this.inputs)
    try {
      const result = writer.run(statement, values, ({ writtenTables }) =>
        checkFiresNoLostTrigger(session, writtenTables),
      )
      if (statement.pragma !== undefined) this.followPragma(writer, statement, statement.pragma)
      return result
    } finally {
      this.followEffects(writer, statement)
    }
  }

  private followPragma(writer: Writer, { sql }: Statement, { name, value }: Pragma): void {
    if (name === 'optimize' || (name === 'schema_version' && value !== undefined)) this.changesSchema = true
    if (value === undefined || !connectionSettings.has(name)) return

    const { session } = writer
    const settings = new Map(session.state.settings).set(name, sql)
    if (name === 'writable_schema' && writer.db.prepare('PRAGMA writable_schema').get()?.[name] === 0)
      settings.delete(name)

    session.state = { ...session.state, settings }
    writer.noteSettings(settings)
  }

  private followEffects(writer: Writer, { kind, verb }: Statement): void {
    const { writesCatalog, writesTemporary, optimizes } = writer.effects
    const { session } = writer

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

  /** Commits. Throws a `SqlError` if SQLite or Synod refuses that, and `rollBack` must then follow. */
  finish(): void {
    if (this.fatal !== undefined) throw new SqlError(this.fatal)

    this.commitInSqlite()
    this.commit = orFail(() => this.host.pending.capture(this.changesSchema, true))
    this.stage = 'committed'
    if (this.earlierTemporaryObjects !== undefined) this.isRepeatable = false

    const { commit } = this
    if (commit === undefined) return

    if (this.hasEditedSchema) this.checkSchemaLoads()
    if (commit.parts > 1) this.checkDiskSpace(commit)
  }

  /** The pages of a change that is finished. A large one has them encoded later, one part at a time. */
  get pages(): PageWrites | undefined {
    const { commit } = this
    if (commit === undefined) return undefined
    if (commit.parts > 1) return { parts: commit.parts, bytes: new Uint8Array(0) }

    this.encoded ??= orFail(() => this.host.pending.encode(0))
    return { parts: 0, bytes: this.encoded }
  }

  private commitInSqlite(): void {
    const { writer } = this
    if (writer === undefined) return

    try {
      // Without a new version, the connections of other programs would keep the old schema.
      if (this.hasEditedSchema) writer.db.exec(`PRAGMA schema_version = ${schemaVersionOf(writer) + 1n}`)
      if (writer.db.isTransaction) writer.commit.run()
    } catch (error) {
      this.host.checkDamage(error)
      throw new SqlError(statementFailureOf(error, true))
    }
    orFail(() => writer.saveState())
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

  private checkDiskSpace({ pages }: PendingCommit): void {
    const { path } = this.host.file
    const { bavail: freeBlocks, bsize: blockBytes } = orFail(() => statfsSync(path))

    const changedBytes = pages.length * pageBytes
    const neededBytes = copiesOnDisk * changedBytes + Math.min(changedBytes, journalBytesMax)
    if (freeBlocks * blockBytes >= neededBytes) return

    const inMib = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`
    const message =
      `the transaction was rolled back, because it changes ${inMib(changedBytes)}, and so needs ${inMib(neededBytes)} ` +
      `of disk space, but ${inMib(freeBlocks * blockBytes)} are free beside ${path}: split it, or free some space`
    throw new SqlError({ type: 'failure', message, code: fullCode, endsTransaction: true })
  }

  /** Undoes the transaction, whose `pages` nobody has asked for. */
  rollBack(): void {
    const { writer, host } = this
    if (this.stage === 'rolledBack') return
    this.stage = 'rolledBack'

    const wasInTransaction = writer?.db.isOpen === true && (writer.db.isTransaction || this.fatal !== undefined)
    if (wasInTransaction) return this.rollBackInSqlite(writer)

    // A single statement is committed as soon as it has run.
    this.commit ??= host.pending.capture(this.changesSchema, false)
    if (this.commit !== undefined) {
      host.pending.undoNewest()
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

  const current = schemaVersionOf(writer)
  const wanted = integerOf(value)
  if (wanted <= current || wanted >= 2n ** 31n)
    throw new Error(`PRAGMA schema_version can only be raised, and is ${current}`)
}

function schemaVersionOf({ db }: Writer): bigint {
  return BigInt(Number(db.prepare('PRAGMA schema_version').get()?.['schema_version']))
}
