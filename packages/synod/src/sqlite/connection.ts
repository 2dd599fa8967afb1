import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { present } from '../core/index.ts'
import { standaloneRules, type RulesInForce } from '../machine/index.ts'
import type { StorageFailure } from '../machine/index.ts'
import { ChangeChecksum, type RowSums } from './checksums/change-checksum.ts'
import type { ConnectionMark, DraftHost } from './draft.ts'
import { statementErrorOf, type Disk } from './error-causes.ts'
import { checkForeignKeys, MigrationForeignKeys } from './statements/foreign-keys.ts'
import { replaceDateFunctions, replaceRandomFunctions, type Inputs } from './statements/functions.ts'
import { MigrationChecksum } from './checksums/migration-checksum.ts'
import { failureOf, isCorruption, isStackOverflow, nodeSqlite } from './node-sqlite.ts'
import type { Boundary } from './recording.ts'
import { RedoLog, type RedoMark } from './redo-log.ts'
import { RepeatableStep } from './repeatable-step.ts'
import { holdsSettings, reloadSettings } from './settings.ts'
import { refusalOfAccess, refusalOfClauses, refusalOfKind } from './statements/sql-rules.ts'
import { firstWordOf, withoutByteOrderMark } from './statements/sql-tokens.ts'
import type { Access, Role, SpecialTables } from './statements/sql-rules.ts'
import { cascadingTablesQuery, floatColumnsQuery, shadowTablesQuery, tablesOf } from './tables.ts'
import { VirtualChecksum } from './checksums/virtual-checksum.ts'
import { VirtualRowids } from './statements/virtual-rowids.ts'

/** The number of prepared statements that are kept for each role. */
const cachedMax = 500

/**
 * Runs the user's SQL on one SQLite connection, in such a way that all members end up with the same data.
 *
 * - A _change_ is one command or one migration. Each change is a savepoint within one long transaction, which is
 *   committed only when the member saves its state. Reads use the same connection, so they see every applied change.
 * - Each statement runs in a _role_: `read`, `apply` (for a command) or `migration`. While SQLite prepares a statement,
 *   it calls our _authorizer_ for each table, column and function. The authorizer refuses what the role may not do.
 * - After some errors, SQLite rolls back the whole transaction, including the earlier commands in it. The _redo log_
 *   keeps every step of the transaction as a function, so that those commands can be brought back.
 * - Checksums follow each change, so that members can compare their data. There is one for the ordinary tables, one for
 *   the virtual tables, and one for the rows that a migration writes.
 * - SQL's date and random functions take their values from the running command's `Inputs`.
 *
 * A typical transaction looks like this:
 *
 *     call                  SQL                           redo log
 *     begin, write, keep    BEGIN, SAVEPOINT … RELEASE    gains these three steps
 *     begin, write, undo    SAVEPOINT … ROLLBACK TO       gains two steps, and loses them again
 *     query                 SELECT …                      is repeated if an error has lost the transaction
 *     commit                COMMIT                        is cleared
 *
 * Members may run different releases of Synod. `rules.cluster` says which new behaviors they have all agreed to switch
 * on. While a behavior is off, this class must act exactly as earlier releases do.
 */
export class Connection implements DraftHost {
  readonly db: DatabaseSync
  /**
   * The checksum of the ordinary tables. Its `mark` saves its sums, and `rewind` goes back to them. It follows the
   * changes with triggers, which `watch` creates and `unwatch` drops.
   */
  readonly checksum: ChangeChecksum
  /** The names of the columns that store floats (REAL affinity), in any table. */
  floatColumns: ReadonlySet<string> = new Set()
  /**
   * The migrations that have run here, and that use SQL which the earliest release of Synod refuses. A cluster has to
   * finish its upgrade of Synod before it may run them.
   */
  readonly scriptsNeedingUpgrade: Set<string> = new Set()
  /** Whether a change has begun, and is neither kept nor undone. */
  isChanging = false
  /** The checksum of the virtual tables, such as full-text indexes. It records changes from `watch` to `unwatch`. */
  private readonly virtualChecksum: VirtualChecksum
  /** Detects that a virtual table has reached the largest rowid, after which SQLite would pick rowids at random. */
  private readonly rowids = new VirtualRowids((sql) => this.runInternal(sql, (query) => query.get() !== undefined))
  /** The checksum of the rows that a migration has written. */
  private readonly migrationChecksum: MigrationChecksum
  private readonly disk: Disk
  private readonly rules: RulesInForce
  private readonly redo = new RedoLog()
  /** The prepared statements by their SQL, separately for each role and for Synod's own statements. */
  private readonly cached: Record<Role | 'internal', Map<string, StatementSync>> = {
    read: new Map(),
    apply: new Map(),
    migration: new Map(),
    internal: new Map(),
  }
  /** The role of the running statement. Undefined while Synod runs its own statements, which may do anything. */
  private role: Role | undefined
  /** The time and the random numbers for the running statement. */
  private inputs: Inputs = { now: 0, random: () => 0 }
  /**
   * The tables that the authorizer treats specially. `shadows` are those in which virtual tables keep their data, and
   * `cascading` those in which deleting a row changes other tables through a foreign key.
   */
  private tables: SpecialTables = { shadows: new Set(), cascading: new Set() }
  /** Why the authorizer has refused the running statement. SQLite's own message does not say. */
  private refusal: string | undefined
  /** Set once the storage has failed. Earlier commands may be lost then, so nothing runs any more. */
  private failure: StorageFailure | undefined
  /** Whether the open transaction is lost, because SQLite has rolled it back or refuses to commit it. */
  private isTransactionLost = false
  /** The checksums and the redo log at the beginning of the current change. */
  private sumsBefore: RowSums = { sum: 0, wholeSum: 0, correction: 0 }
  private redoBefore: RedoMark = this.redo.mark()
  /** The checksums at the beginning of each open nested transaction. */
  private readonly nestedSums: RowSums[] = []
  /** Whether the current change is a migration. */
  private isMigration = false
  /**
   * Whether the current change may have written settings that SQLite caches in memory, such as the planner's
   * statistics. SQLite does not reliably notice that, so they have to be reloaded.
   */
  private hasChangedSettings = false
  /** How often the settings were reloaded. */
  private reloadCount = 0
  /** The current setting of `setDateHoisting`. */
  private hoistsDates: boolean | undefined
  /** Emulates `PRAGMA foreign_keys` for the running migration. Undefined if none runs. */
  private foreignKeys: MigrationForeignKeys | undefined

  constructor(db: DatabaseSync, disk: Disk = {}, rules: RulesInForce = standaloneRules) {
    this.db = db
    this.disk = disk
    this.rules = rules

    this.checksum = new ChangeChecksum(db)
    this.virtualChecksum = new VirtualChecksum(db)
    this.migrationChecksum = new MigrationChecksum(db)

    replaceRandomFunctions(db, () => this.inputs)
    this.setDateHoisting(true)
    this.installAuthorizer()

    // `openSavepoint` writes to this table, to put SQLite's counters into a known state.
    db.exec('CREATE TEMP TABLE synod_reset (unused)')
    this.checksum.watch()
    this.virtualChecksum.watch()
    this.readSchema()
  }

  /** SQLite calls the authorizer for each part of a statement while it prepares that. */
  private installAuthorizer(): void {
    const { SQLITE_OK, SQLITE_INSERT, SQLITE_UPDATE, SQLITE_DELETE } = nodeSqlite().constants
    const writes = new Set([SQLITE_INSERT, SQLITE_UPDATE, SQLITE_DELETE])

    this.db.setAuthorizer((action, ...names) => {
      if (this.role === undefined) return SQLITE_OK

      // The meaning of the first two names depends on the action. For a write, `first` is the table. `inside` is the
      // trigger or view that contains this part of the statement.
      const [first = '', second = '', database = '', inside = ''] = names.map((name) => name?.toLowerCase())
      if (this.role === 'migration' && writes.has(action)) this.migrationChecksum.noteWrite(first)
      if (action === SQLITE_INSERT || action === SQLITE_UPDATE) this.rowids.noteWrite(first)
      if (writes.has(action) && holdsSettings(first, this.tables)) this.hasChangedSettings = true

      return this.authorize({ action, first, second, database, inside }, this.role)
    })
  }

  /** Returns the authorizer's verdict. SQLITE_IGNORE skips this part of the statement, or reads its column as NULL. */
  private authorize(access: Access, role: Role): number {
    const { SQLITE_OK, SQLITE_DENY, SQLITE_IGNORE, SQLITE_ANALYZE } = nodeSqlite().constants

    // While a migration drops a table, it must not see the rows that refer to that table.
    if (this.foreignKeys?.hides(access, this.tables.cascading) === true) return SQLITE_IGNORE

    const refusal = refusalOfAccess(access, role, this.tables)
    if (refusal === undefined) return SQLITE_OK

    // A plain ANALYZE visits all tables, including Synod's own, which the user's SQL must not touch. What happens then
    // depends on the migration:
    // - A new cluster's initial migrations (`isInitial`) cannot be rejected, so Synod's tables are skipped.
    // - A later migration is refused, because earlier releases refuse it too, and all members must agree.
    if (access.action === SQLITE_ANALYZE && this.inputs.isInitial === true) return SQLITE_IGNORE

    this.refusal ??= refusal
    return SQLITE_DENY
  }

  /**
   * The main checksum, `checksum.sum`, misses some data. So members also compare a second one, the _running sum_. This
   * returns the connection's part of it, which adds up:
   *
   * - the checksum of the virtual tables, and
   * - `checksum.wholeSum`, for rows that the main hash handles badly, such as those with a NUL in a text.
   *
   * Returns null if the checksum of the virtual tables is unknown, because some of their changes were missed.
   */
  runningSumPart(): number | null {
    const virtualSum = this.orFailStorage(() => this.virtualChecksum.read())
    return virtualSum === null ? null : (this.checksum.wholeSum + virtualSum) >>> 0
  }

  /**
   * Allows or forbids _hoisting_, in which SQLite evaluates a date function with constant arguments only once, instead
   * of once per row. Changing the setting is costly, because SQLite then prepares all statements again.
   */
  private setDateHoisting(isAllowed: boolean): void {
    if (isAllowed !== this.hoistsDates)
      this.orFailStorage(() => replaceDateFunctions(this.db, () => this.inputs, isAllowed))
    this.hoistsDates = isAllowed
  }

  // Synod's own SQL

  /**
   * Wraps Synod's own work. If that throws, the storage has _failed_, and refuses all further work. The user's SQL is
   * wrapped in `runAs` instead, where an error normally fails only one statement.
   */
  private orFailStorage<Result>(work: () => Result): Result {
    this.check()
    try {
      return work()
    } catch (error) {
      // The database is intact after an overflow. Stopping would let one recursive command stop every member.
      if (isStackOverflow(error)) throw error
      throw this.failStorage(error)
    }
  }

  /** Marks the storage as failed, and returns the error to throw. */
  failStorage(error: unknown): StorageFailure {
    this.failure = failureOf(error)
    return this.failure
  }

  /** Runs Synod's own SQL. */
  private runInternal<Result>(sql: string, use: (statement: StatementSync) => Result): Result {
    return this.orFailStorage(() => {
      const statement = this.cached.internal.get(sql) ?? this.cacheStatement('internal', sql, this.db.prepare(sql))
      return use(statement)
    })
  }

  private exec(sql: string): void {
    // This uses `get`, because `run` would throw if the last inserted rowid is beyond 2^53.
    this.runInternal(sql, (statement) => statement.get())
  }

  // Changes and transactions

  // The next two are arrow functions, so that the redo log can keep them as steps.
  private readonly openSavepoint = (): void => {
    if (!this.db.isTransaction) this.exec('BEGIN')
    this.exec('SAVEPOINT change')
    // This write gives `last_insert_rowid()` and `changes()` fixed values. Without it, they would depend on whether the
    // member has just restarted, so a command that reads them could have different results on different members.
    this.exec('REPLACE INTO temp.synod_reset (rowid) VALUES (0)')
  }

  private readonly releaseSavepoint = (): void => {
    this.exec('RELEASE change')
    this.isChanging = false

    if (this.hasChangedSettings) this.reload()
    this.hasChangedSettings = false
  }

  /**
   * Reloads the schema and the settings. Statements are prepared again afterward, so the authorizer notices the next
   * one that writes a setting.
   */
  private reload(): void {
    this.orFailStorage(() => reloadSettings(this.db))
    this.reloadCount++
    this.readSchema()
  }

  /** Starts a command or a migration, which `keep` or `undo` ends. */
  begin(): void {
    this.openSavepoint()
    this.redoBefore = this.redo.mark()
    this.redo.add(this.openSavepoint)
    this.sumsBefore = this.checksum.mark()
    this.isMigration = false
    this.isChanging = true
  }

  /** Ends the current change, and keeps its effects. */
  keep(): void {
    this.releaseSavepoint()
    this.redo.add(this.releaseSavepoint)
  }

  /** Ends the current change, and rolls it back. */
  undo(): void {
    // Undoing a migration changes the schema, so the virtual tables are not watched until that is done.
    if (this.isMigration) this.orFailStorage(() => this.virtualChecksum.unwatch())

    this.nestedSums.length = 0
    this.exec('ROLLBACK TO change')
    this.releaseSavepoint()
    this.redo.rewind(this.redoBefore)
    this.checksum.rewind(this.sumsBefore)
    if (!this.isMigration) return

    this.readSchema()
    this.orFailStorage(() => this.virtualChecksum.watch())
  }

  // What a `ConnectionDraft` needs

  mark(): ConnectionMark {
    return { redo: this.redo.mark(), sums: this.checksum.mark(), reloadCount: this.reloadCount }
  }

  openDraftSavepoint(name: string): void {
    const open = (): void => {
      // If the transaction is lost, the redo log calls this again with no transaction open. BEGIN is then needed even
      // before the savepoint, because releasing a savepoint outside a transaction would commit.
      if (!this.db.isTransaction) this.exec('BEGIN')
      this.exec(`SAVEPOINT ${name}`)
    }
    open()
    this.redo.add(open)
  }

  returnTo({ redo, sums, reloadCount }: ConnectionMark, statements: readonly string[]): void {
    for (const sql of statements) this.exec(sql)
    if (this.hasChangedSettings || this.reloadCount !== reloadCount) this.reload()

    this.isChanging = false
    this.hasChangedSettings = false
    this.nestedSums.length = 0
    this.redo.rewind(redo)
    this.checksum.rewind(sums)
  }

  stepsBetween(start: ConnectionMark, end: ConnectionMark): readonly (() => void)[] {
    return this.redo.stepsBetween(start.redo, end.redo)
  }

  repeatSteps(steps: readonly (() => void)[], end: ConnectionMark): void {
    for (const step of steps) step()

    this.redo.restore(steps, end.redo)
    this.checksum.rewind(end.sums)
  }

  // Nested transactions and commits

  /** Begins or ends a part of a command that can be undone by itself. */
  nested(boundary: Boundary): void {
    if (boundary === 'begin') {
      this.nestedSums.push(this.checksum.mark())
      this.execWithRedo('SAVEPOINT nested')
      return
    }

    const sums = present(this.nestedSums.pop(), 'a nested transaction has begun')
    if (boundary === 'undo') {
      this.execWithRedo('ROLLBACK TO nested')
      this.checksum.rewind(sums)
    }
    this.execWithRedo('RELEASE nested')

    // The undone part may have written settings, which SQLite would keep in memory.
    if (boundary === 'undo' && this.hasChangedSettings) {
      this.reload()
      this.redo.add(() => this.reload())
    }
  }

  execWithRedo(sql: string): void {
    this.exec(sql)
    this.redo.add(() => this.exec(sql))
  }

  /** Calls `finish`, which may add changes of its own, and must commit the transaction. */
  commit(finish: (db: DatabaseSync) => void): void {
    this.check()
    if (!this.db.isTransaction) this.exec('BEGIN')

    try {
      this.virtualChecksum.commit()
      finish(this.db)
      this.redo.clear()
    } catch (error) {
      throw this.failStorage(error)
    }
  }

  /** Throws if the storage has failed. */
  check(): void {
    if (this.failure !== undefined) throw this.failure
  }

  // The statements of reads and commands

  /** Runs a read, or only prepares a statement. */
  query<Result>(role: Role, inputs: Inputs, sql: string, use: (statement: StatementSync) => Result): Result {
    // A migration leaves hoisting off. Switch it on again, if the cluster has agreed to use it.
    if (this.rules.cluster.hoistedDates) this.setDateHoisting(true)
    try {
      return this.run(role, inputs, sql, use)
    } catch (error) {
      if (this.isTransactionLost) this.restoreTransaction(error)
      throw error
    }
  }

  /**
   * Runs a statement of a command, by passing it to `use`. The redo log keeps `use`, and may call it again. `bytes` is
   * the size of the parameters that `use` keeps in memory.
   */
  write<Result>(inputs: Inputs, sql: string, use: (statement: StatementSync) => Result, bytes: number): Result {
    // Hoisting can change the query plan, and whether a failing call is reached at all. So the setting is read here,
    // once, and a repetition uses the same one.
    const { hoistedDates } = this.rules.cluster
    return this.runWithRedo(inputs, bytes, (given) => {
      this.setDateHoisting(hoistedDates)
      return this.run('apply', given, sql, use)
    })
  }

  /**
   * Called after `write`, even if that has thrown. Returns a reason to reject the command if the statement has given a
   * virtual table the largest rowid. That check runs only once the cluster has agreed on it (`virtualRowidLimit`).
   */
  refusalAfter(sql: string): string | undefined {
    const statement = this.cached.apply.get(sql)
    if (statement === undefined || !this.rules.cluster.virtualRowidLimit) return undefined
    return this.rowids.refusalAfter(statement)
  }

  /**
   * Runs `work`, and adds it to the redo log. It is added even if it throws, because a failed statement may keep some
   * of its changes, as with OR FAIL.
   */
  private runWithRedo<Result>(inputs: Inputs, parameterBytes: number, work: (inputs: Inputs) => Result): Result {
    // The step notes the random numbers that `work` draws, so that `step.repeat` can give it the same ones.
    const step = new RepeatableStep(inputs, work)
    try {
      const result = step.run(inputs.random)
      this.redo.add(step.repeat, parameterBytes + step.bytes)
      return result
    } catch (error) {
      // `runAs`, inside `work`, has set this flag. If the transaction is lost, nothing of this step is left to repeat.
      if (this.isTransactionLost) this.restoreTransaction(error)
      else this.redo.add(step.repeat, parameterBytes + step.bytes)
      throw error
    }
  }

  /** Brings back the steps of a transaction that SQLite has rolled back. */
  private restoreTransaction(cause: unknown): void {
    // The checksums already include the lost steps. Repeating the steps adds their rows a second time, so the current
    // sums are saved here and put back at the end.
    const sums = this.checksum.mark()
    this.isTransactionLost = false
    // If the transaction was too large to be kept in memory, the redo log lacks some steps.
    if (!this.redo.isComplete) throw this.failStorage(cause)

    try {
      if (this.db.isTransaction) this.exec('ROLLBACK')
      this.reload()
      this.virtualChecksum.rollback()
      this.redo.repeat()
    } catch (error) {
      throw this.failStorage(error)
    }

    this.checksum.rewind(sums)
  }

  /** Passes the prepared statement for `sql` to `use`. It is taken from the cache, or else checked and prepared. */
  private run<Result>(role: Role, inputs: Inputs, sql: string, use: (statement: StatementSync) => Result): Result {
    return this.runAs(role, inputs, () => {
      const known = this.cached[role].get(sql)
      if (known !== undefined) return use(known)

      const statement = this.prepareFirst(sql, role)
      const rest = sql.slice(statement.sourceSQL.length)
      if (firstWordOf(rest) !== undefined)
        throw new Error('`prepare` takes one statement, but the SQL contains several')

      return use(this.cacheStatement(role, sql, statement))
    })
  }

  // Migrations

  /** Runs all statements of a migration, between `begin` and `keep` or `undo`. Returns a checksum of its rows. */
  migrate(sql: string, inputs: Inputs): number {
    this.isMigration = true
    const parameterBytes = 0
    this.runWithRedo(inputs, parameterBytes, (given) => this.runScript(sql, given))
    return this.orFailStorage(() => this.migrationChecksum.finish())
  }

  private runScript(sql: string, inputs: Inputs): void {
    // Renaming a table or dropping an index also changes which statistics apply.
    this.hasChangedSettings = true

    // The checksums' triggers and recordings would get in the way of changes to the schema.
    this.runMigrationChore(inputs, () => this.checksum.unwatch())
    this.orFailStorage(() => {
      this.virtualChecksum.unwatch()
      this.migrationChecksum.begin()
    })

    // With hoisting, SQLite would accept a date function in an index or a generated column, where 'now' corrupts data.
    this.setDateHoisting(false)
    const foreignKeys = new MigrationForeignKeys(this.db)
    this.foreignKeys = foreignKeys
    try {
      let rest = withoutByteOrderMark(sql)
      while (firstWordOf(rest) !== undefined) {
        // Pragmas for foreign keys do not work inside a transaction, so `runPragma` emulates them, and returns the
        // length of the pragma's text. For any other statement, it does nothing and returns 0.
        const pragmaLength = this.orFailStorage(() => foreignKeys.runPragma(rest))
        const length = pragmaLength > 0 ? pragmaLength : this.runMigrationStatement(rest, inputs, foreignKeys)
        rest = rest.slice(length)
      }

      // The earliest release allows neither suspended foreign keys nor a byte-order mark.
      if (foreignKeys.isSuspended || sql !== withoutByteOrderMark(sql)) this.scriptsNeedingUpgrade.add(sql)
      if (foreignKeys.isSuspended) this.runMigrationChore(inputs, () => checkForeignKeys(this.db))
    } finally {
      this.foreignKeys = undefined
      this.orFailStorage(() => foreignKeys.resume())
    }

    this.runMigrationChore(inputs, () => this.checksum.watch())
    this.orFailStorage(() => this.virtualChecksum.watch())
  }

  /** Runs the next statement of a migration, and returns its length. */
  private runMigrationStatement(sql: string, inputs: Inputs, foreignKeys: MigrationForeignKeys): number {
    const statement = this.runAs('migration', inputs, () => this.prepareFirst(sql, 'migration'))
    // While foreign keys are off, their ON DELETE and ON UPDATE actions must not run. `beforeStatement` throws if one
    // would, and `afterStatement` if one has.
    this.runMigrationChore(inputs, () => foreignKeys.beforeStatement(statement.sourceSQL))
    this.runAs('migration', inputs, () => statement.all())

    // The migrations of a new cluster are exempt from this check, because they cannot be rejected.
    if (this.rules.cluster.virtualRowidLimit && inputs.isInitial !== true) refuse(this.rowids.refusalAfter(statement))

    this.runMigrationChore(inputs, () => foreignKeys.afterStatement())
    this.readSchema()
    this.orFailStorage(() => this.migrationChecksum.afterStatement())
    return statement.sourceSQL.length
  }

  /**
   * Runs Synod's own SQL on behalf of a migration, with no role, so that the authorizer allows everything. Unlike with
   * `orFailStorage`, an error may be the migration's fault, and then only the migration is rejected.
   */
  private runMigrationChore(inputs: Inputs, work: () => void): void {
    this.runAs(undefined, inputs, work)
  }

  // Preparing and running a statement in any role

  /** Refreshes what this class knows about the tables. Called whenever the schema may have changed. */
  private readSchema(): void {
    const names = (sql: string): Set<string> =>
      new Set(this.runInternal(sql, (query) => query.all().map(({ name }) => String(name).toLowerCase())))

    this.floatColumns = names(floatColumnsQuery)
    this.tables = { shadows: names(shadowTablesQuery), cascading: names(cascadingTablesQuery) }

    this.rowids.setSchema(this.orFailStorage(() => tablesOf(this.db)))
    // `rowids` has noted which tables each cached statement writes to. New triggers may have changed that.
    this.cached.apply.clear()
  }

  /** Prepares the first statement in `sql`, unless the role may not run it. */
  private prepareFirst(sql: string, role: Role): StatementSync {
    // This check comes first, because some pragmas take effect when they are prepared.
    refuse(refusalOfKind(sql, role))
    const statement = this.rowids.track(() => this.db.prepare(sql))
    refuse(refusalOfClauses(statement.sourceSQL))
    return statement
  }

  /**
   * Calls `work` with the authorizer set to this role, and with this time and these random numbers for SQL's functions.
   * If `work` throws, there are three cases:
   *
   * - Only the statement has failed, as when it violates a constraint.
   * - The open transaction is lost with it. This sets `isTransactionLost`, and the caller restores the transaction.
   * - The storage has failed, as when the disk cannot be written. `this.statementError` then throws.
   */
  private runAs<Result>(role: Role | undefined, inputs: Inputs, work: () => Result): Result {
    this.check()
    const sums = this.checksum.mark()
    const wasInTransaction = this.db.isTransaction

    this.role = role
    this.inputs = inputs
    this.refusal = undefined

    try {
      return work()
    } catch (error) {
      this.role = undefined
      const statementError = this.statementError(error, role)

      // After a report of corruption, the transaction may still be open, but SQLite refuses to commit it.
      this.isTransactionLost = wasInTransaction && (!this.db.isTransaction || isCorruption(error))
      // Take the failed statement out of the checksums. `rewindStatement` allows for the rows that OR FAIL has kept.
      if (this.isTransactionLost) this.checksum.rewind(sums)
      else this.orFailStorage(() => this.checksum.rewindStatement(sums))

      // If the authorizer has caused the error, its reason is more helpful than SQLite's message.
      refuse(this.refusal)
      throw statementError
    } finally {
      this.role = undefined
    }
  }

  /** Returns the error to throw if only the statement has failed. If the storage itself has failed, this throws. */
  private statementError(error: unknown, role: Role | undefined): unknown {
    try {
      const statementError = statementErrorOf(error, role, this.db, this.disk)
      if (statementError !== undefined) return statementError
    } catch (failure) {
      if (isStackOverflow(failure)) throw failure
      throw this.failStorage(failure)
    }
    throw this.failStorage(error)
  }

  /** Caches a prepared statement, in place of the oldest one if the cache is full. */
  private cacheStatement(role: Role | 'internal', sql: string, statement: StatementSync): StatementSync {
    const cache = this.cached[role]
    const [oldest] = cache.keys()
    if (cache.size >= cachedMax && oldest !== undefined) cache.delete(oldest)
    cache.set(sql, statement)
    return statement
  }
}

/** Throws an error with this reason, if there is one. */
function refuse(reason: string | undefined): void {
  if (reason !== undefined) throw new Error(reason)
}
