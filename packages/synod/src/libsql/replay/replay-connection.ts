import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { crc32 } from 'node:zlib'
import { present } from '../../core/index.ts'
import { addToCache, BaseConnection } from '../../sqlite/commands/base-connection.ts'
import { createOwnTables } from '../../sqlite/commands/bookmark.ts'
import { MigrationChecksum } from '../../sqlite/commands/checksums/migration-checksum.ts'
import { VirtualChecksum } from '../../sqlite/commands/checksums/virtual-checksum.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import { DetachedTables } from '../../sqlite/commands/detached-tables.ts'
import type { Disk } from '../../sqlite/commands/error-causes.ts'
import { sqliteConstants } from '../../sqlite/node-sqlite.ts'
import { mayRunAction } from '../../sqlite/commands/statements/foreign-keys.ts'
import type { Inputs } from '../../sqlite/commands/statements/functions.ts'
import { isReserved, type Access, type Role } from '../../sqlite/commands/statements/sql-rules.ts'
import { foldCase } from '../../sqlite/statements/sql-tokens.ts'
import { identifier, tablesOf } from '../../sqlite/tables.ts'
import { ActionFilter, isReferringDefaultError, ReferringDefaultFilter, ViolationProbe } from './foreign-keys.ts'
import type { AccessFilter } from './foreign-keys.ts'
import { LiveSchema } from './live-schema.ts'
import { bytesOf } from '../sql/parameters.ts'
import { parseStatement, type ParsedStatement } from './parsed-statement.ts'
import { prepareOne } from '../sql/one-statement.ts'
import { Plan, Usage } from './plan.ts'
import { isNativePragma } from '../sql/pragmas.ts'
import { refusalOfAccess } from './rules.ts'
import { createSchemaViews } from './schema-views.ts'
import { writeUserVersion } from './user-version.ts'

/** A statement in the connection's cache. */
export interface Statement extends ParsedStatement {
  plan?: Plan
}

/** A longer statement probably has its values in its text, and would only fill the cache's memory. */
const cachedLengthMax = 100_000

/** For work that evaluates none of the user's expressions. */
const noInputs: Inputs = { now: 0, random: () => 0 }

/**
 * The connection of a `libsql` machine, on which any change may alter the schema. README.md explains how it keeps the
 * members' databases equal. Its methods throw for a statement that fails or is refused.
 */
export class ReplayConnection extends BaseConnection {
  /** How often a failed statement has made SQLite roll back the whole transaction, as with OR ROLLBACK. */
  lostTransactions = 0
  /** The value of `PRAGMA defer_foreign_keys`. It is off between changes. */
  isDeferring = false
  private readonly schema: LiveSchema
  private readonly probe: ViolationProbe
  private readonly tableChecksum: MigrationChecksum
  private readonly detachedTables = new DetachedTables()
  private readonly statements = new Map<string, Statement>()
  /** The statement that SQLite is preparing or running. */
  private current: Statement | undefined
  /** Collects what the statement uses, while `makePlan` prepares it. */
  private usage: Usage | undefined
  /** Set while `prepareFiltered` runs. */
  private filter: AccessFilter | undefined
  /** Whether SQLite's copy of the statistics or of a virtual table's options may differ from the stored ones. */
  private hasStaleSettings = false

  constructor(db: DatabaseSync, disk: Disk) {
    super(db, disk)
    this.schema = new LiveSchema(db, this.checksum)
    this.probe = new ViolationProbe(db)
    this.tableChecksum = new MigrationChecksum(db)
    createSchemaViews(db)

    db.setAuthorizer((action, ...names) => {
      if (this.detachedTables.hides(action, names[0])) return sqliteConstants().SQLITE_IGNORE
      if (this.role === undefined) return sqliteConstants().SQLITE_OK

      const [first = '', second = '', database = '', inside = ''] = names.map((name) => foldCase(name ?? ''))
      return this.authorize({ action, first, second, database, inside })
    })
  }

  /** Returns the authorizer's verdict. SQLITE_IGNORE skips this part of the statement, or reads its column as NULL. */
  private authorize(access: Access): number {
    const { SQLITE_OK, SQLITE_DENY, SQLITE_IGNORE, SQLITE_PRAGMA, SQLITE_ANALYZE } = sqliteConstants()
    const { action, first, second } = access
    const statement = present(this.current, 'a role is set only for a statement')

    if (action === SQLITE_PRAGMA && statement.pragma !== undefined && !isNativePragma(statement.pragma))
      return SQLITE_IGNORE

    // Synod's tables are described and analyzed like tables that do not exist.
    const subject = action === SQLITE_ANALYZE ? first : second
    if ((action === SQLITE_PRAGMA || action === SQLITE_ANALYZE) && isReserved(subject)) return SQLITE_IGNORE

    if (this.filter?.hides(access) === true) return SQLITE_IGNORE

    if (this.usage !== undefined) this.usage.note(access)
    else if (statement.plan?.usage.isNestedOptionWrite(access) === true) this.noteSettingsChange()

    const refusal = refusalOfAccess(access, statement)
    if (refusal === undefined) return SQLITE_OK

    this.refusal ??= refusal
    return SQLITE_DENY
  }

  /** Virtual tables count toward the main checksum here. */
  runningSumPart(): number {
    this.check()
    return this.checksum.wholeSum
  }

  /** Creates Synod's tables in a new database. The first save would do that at another point on each member. */
  createOwnTables(): void {
    this.runOwnStep(() => {
      this.schema.hasUnsavedChanges = true
      createOwnTables(this.db)
      writeUserVersion(this.db, 0)
    })
  }

  /** Runs Synod's own SQL as a step of the redo log. */
  private runOwnStep(work: () => void): void {
    this.orFailStorage(work)
    this.redo.add(work)
  }

  // Rollbacks and reloads

  protected readSchema(): void {
    this.hasStaleSettings = false
    this.schema.forget()
  }

  protected afterLostTransaction(): void {
    this.lostTransactions++
    // SQLite has switched the pragma off. The redo log switches it on again where it was.
    this.isDeferring = false
  }

  protected override rollBack(sql: string): void {
    super.rollBack(sql)

    if (this.schema.hasUnsavedChanges) this.schema.forget()
    if (this.hasChangedSettings) this.hasStaleSettings = true
    if (!this.db.isTransaction) this.schema.hasUnsavedChanges = false
  }

  override undo(): void {
    super.undo()
    this.stopDeferring()
  }

  override commit(finish: (db: DatabaseSync) => void): void {
    if (this.detachedTables.mayBreakCommit) this.reload()

    super.commit((db) => this.detachedTables.commit(() => finish(db)))
    this.schema.hasUnsavedChanges = false
  }

  private noteSettingsChange(): void {
    this.hasChangedSettings = true
    this.hasStaleSettings = true
  }

  // Preparing statements

  parse(sql: string): Statement {
    if (sql.length > cachedLengthMax) return parseStatement(sql)
    return this.statements.get(sql) ?? addToCache(this.statements, sql, parseStatement(sql))
  }

  /** Throws SQLite's error for a statement that Synod carries out by itself, if it is malformed. */
  checkSyntax(statement: Statement): void {
    // Some pragmas take effect while they are prepared, unless the authorizer stops them.
    this.runWithoutRedo(() => this.runStatement(statement, noInputs, () => prepareOne(this.db, statement.sql)))
  }

  /** Throws unless a write can be tried. Up to here, the statement has left nothing behind that a later one sees. */
  prepareWrite(statement: Statement, hasForeignKeys: boolean): void {
    this.runWithoutRedo(() => this.planOfWrite(statement, hasForeignKeys))
  }

  private planOfWrite(statement: Statement, hasForeignKeys: boolean): Plan {
    const plan = this.planOf(statement)
    if (!needsActionCheck(statement, hasForeignKeys)) return plan

    plan.mayRunAction ??= this.runChore(() => mayRunAction(this.db, statement.nativeSql))
    if (!plan.mayRunAction) return plan

    throw new Error(
      'while foreign keys are off, Synod can skip ON DELETE and ON UPDATE actions only for DROP TABLE, and for DELETE ' +
        'without RETURNING: use those, or run this statement with `PRAGMA foreign_keys = ON`',
    )
  }

  /** Returns the statement as it is prepared for the current schema. */
  private planOf(statement: Statement): Plan {
    // The settings decide which query plan SQLite chooses. A plain CREATE needs none, so a migration reloads them once.
    const needsSettings = statement.verb !== 'CREATE' || statement.storesReads
    if (this.hasStaleSettings && needsSettings) this.reload()

    if (statement.plan?.epoch !== this.schema.epoch) statement.plan = this.makePlan(statement)
    return statement.plan
  }

  private makePlan(statement: Statement): Plan {
    const usage = new Usage()
    let native: StatementSync
    this.usage = usage
    try {
      native = this.runStatement(statement, noInputs, () => prepareOne(this.db, statement.nativeSql))
    } finally {
      this.usage = undefined
    }

    const { watchCount } = this.schema
    const shadows = this.runChore(() => this.schema.watch(usage.writtenTables))

    // SQLite checks more in a statement that fires triggers. The outcome must be that on a member that had them before.
    if (this.schema.watchCount > watchCount) return this.makePlan(statement)

    return new Plan(this.schema.epoch, native, usage, shadows)
  }

  /** SQLite must not prepare the result again, so it has to run at once. */
  private prepareFiltered(statement: Statement, filter: AccessFilter): StatementSync {
    this.filter = filter
    try {
      return prepareOne(this.db, statement.nativeSql)
    } finally {
      this.filter = undefined
    }
  }

  // Running statements

  private runStatement<Result>(statement: Statement, inputs: Inputs, work: () => Result): Result {
    this.current = statement
    return this.runAs(roleOf(statement), inputs, work)
  }

  /** Runs Synod's own SQL on behalf of a statement. The authorizer allows it, but an error fails only the statement. */
  private runChore<Result>(work: () => Result): Result {
    return this.runAs(undefined, noInputs, work)
  }

  /** Runs a statement that writes rows or changes the schema. `values` has the value of each slot. */
  write(statement: Statement, values: readonly SqlValue[], inputs: Inputs, hasForeignKeys: boolean): void {
    return this.runWithRedo(inputs, bytesOf(values), (given) => {
      if (statement.verb === 'ALTER') this.orFailStorage(() => this.schema.unwatchAll())
      const plan = this.planOfWrite(statement, hasForeignKeys)

      const run = (): void =>
        this.runStatement(statement, given, () => {
          if (statement.analyzesAll) return this.analyzeAll()
          return hasForeignKeys ? plan.run(statement, values) : this.runWithoutForeignKeys(statement, plan, values)
        })

      if (plan.usage.changesSettings) this.noteSettingsChange()
      if (statement.kind === 'schema') return this.changeSchema(statement, plan, () => this.withVirtualSum(plan, run))
      return this.withVirtualSum(plan, run)
    })
  }

  private runWithoutForeignKeys(statement: Statement, plan: Plan, values: readonly SqlValue[]): void {
    if (canFilterActions(statement)) {
      const filter = new ActionFilter((table) => this.schema.isWatched(table))
      return plan.run(statement, values, this.prepareFiltered(statement, filter))
    }

    try {
      return plan.run(statement, values)
    } catch (error) {
      if (statement.verb !== 'ALTER' || !isReferringDefaultError(error)) throw error
      return plan.run(statement, values, this.prepareFiltered(statement, new ReferringDefaultFilter()))
    }
  }

  /** SQLite would visit the tables in the order of a hash table, and so store their statistics in any order. */
  private analyzeAll(): void {
    const tables = tablesOf(this.db).map(({ name }) => name)
    for (const table of tables.toSorted()) this.db.exec(`ANALYZE main.${identifier(table)}`)
  }

  /** Calls `run`, and adds its changes to virtual tables to the checksum. Those cannot have triggers. */
  private withVirtualSum(plan: Plan, run: () => void): void {
    if (plan.shadows.length === 0) return run()

    const virtualChecksum = new VirtualChecksum(this.db)
    this.orFailStorage(() => virtualChecksum.watch(plan.shadows))
    try {
      return run()
    } finally {
      this.orFailStorage(() => virtualChecksum.unwatch())
      if (!this.isTransactionLost) this.endVirtualWrite(virtualChecksum)
    }
  }

  private endVirtualWrite(virtualChecksum: VirtualChecksum): void {
    // The sum is unknown only if the statement has changed gigabytes, which it has then done on every member.
    this.checksum.add(virtualChecksum.read() ?? 0)

    // A full-text table buffers its index until the next savepoint, which members would reach at different points.
    this.exec('SAVEPOINT flush')
    this.exec('RELEASE flush')
  }

  /** Calls `run`, which changes the schema, and adds the outcome to the checksum. If it fails, nothing of it stays. */
  private changeSchema(statement: Statement, plan: Plan, run: () => void): void {
    const isAddition = statement.verb === 'CREATE'
    const lastRowBefore = isAddition ? this.ownValue('SELECT max(rowid) FROM sqlite_master') : 0n
    const sums = this.checksum.mark()

    this.schema.hasUnsavedChanges = true
    this.exec('SAVEPOINT definition')
    try {
      run()
      this.addDefinitionsToChecksum(statement, plan, lastRowBefore)
    } catch (error) {
      if (!this.isTransactionLost) this.rollBack('ROLLBACK TO definition')
      this.checksum.rewind(sums)
      throw error
    } finally {
      if (!this.isTransactionLost) this.endSchemaChange(isAddition)
    }
  }

  /** Adds the definitions after a row of `sqlite_master`, and the rows of a table that was created from a query. */
  private addDefinitionsToChecksum({ storesReads }: Statement, { usage }: Plan, afterRow: SqlValue): void {
    const query = `SELECT group_concat(sql, ';') FROM sqlite_master WHERE rowid > ? AND tbl_name NOT GLOB 'synod_*'`
    const definitions = this.ownValue(query, afterRow)
    this.checksum.add(crc32(String(definitions)))

    const { createdTable } = usage
    if (storesReads && definitions !== null && createdTable !== undefined)
      this.checksum.add(this.runChore(() => this.tableChecksum.sumOf(createdTable)))
  }

  private endSchemaChange(isAddition: boolean): void {
    this.exec('RELEASE definition')

    if (isAddition) this.schema.noteAddition()
    else this.schema.forget()

    // Creating, renaming or dropping something also changes which statistics apply.
    const hasStatistics = this.runInternal('PRAGMA table_info(sqlite_stat1)', (query) => query.all().length > 0)
    if (hasStatistics) this.noteSettingsChange()
  }

  /** Called after `write`, even if that has thrown. Once a table has the largest rowid, SQLite picks others at random. */
  hasReachedLargestRowid({ plan }: Statement): boolean {
    return plan !== undefined && plan.rowidSearches.some((search) => this.ownValue(search) !== null)
  }

  /** Runs Synod's own query, and returns its first value, or null if it has no row. */
  private ownValue(sql: string, ...values: SqlValue[]): SqlValue {
    return this.runInternal(sql, (query) => {
      query.setReadBigInts(true)
      return Object.values(query.get(...values) ?? {})[0] ?? null
    })
  }

  // The pragmas that have an effect

  setUserVersion(version: number): void {
    this.runOwnStep(() => writeUserVersion(this.db, version))
    this.checksum.add(crc32(`user_version ${version}`))
  }

  /** Sets `PRAGMA defer_foreign_keys`. Switching it off makes SQLite forget the violations that it has counted. */
  deferForeignKeys(isOn: boolean): void {
    this.runOwnStep(() => this.setDeferring(isOn))
  }

  private stopDeferring(): void {
    if (this.isDeferring) this.orFailStorage(() => this.setDeferring(false))
  }

  private setDeferring(isOn: boolean): void {
    this.db.exec(`PRAGMA defer_foreign_keys = ${isOn ? 'ON' : 'OFF'}`)
    this.isDeferring = isOn
  }

  /** Whether the schema may have a foreign key that is checked only at the end of a transaction. */
  mayHaveDeferredKeys(): boolean {
    return this.orFailStorage(() => this.schema.mentions('DEFERRED'))
  }

  /** Whether the current change leaves a deferred foreign key violated. */
  hasViolations(): boolean {
    return this.orFailStorage(() => this.probe.hasViolations())
  }
}

function roleOf({ isRead, kind }: Statement): Role {
  if (isRead) return 'read'
  return kind === 'schema' ? 'migration' : 'apply'
}

/** Whether the statement must be refused if it may run the action of a foreign key. */
function needsActionCheck(statement: Statement, hasForeignKeys: boolean): boolean {
  return !hasForeignKeys && statement.kind !== 'schema' && !canFilterActions(statement)
}

/** Whether `ActionFilter` works for this statement. */
function canFilterActions({ verb, hasReturning }: Statement): boolean {
  return verb === 'DROP' || (verb === 'DELETE' && !hasReturning)
}
