import type { DatabaseSync, StatementSync } from 'node:sqlite'
import { standaloneRules, type RulesInForce } from '../../machine/index.ts'
import { addToCache, BaseConnection, refuse } from './base-connection.ts'
import { DetachedTables } from './detached-tables.ts'
import type { Disk } from './error-causes.ts'
import { checkForeignKeys, MigrationForeignKeys } from './statements/foreign-keys.ts'
import { discardRows } from '../statements/discard-rows.ts'
import type { Inputs } from './statements/functions.ts'
import { refusalOfLocale } from './statements/locale.ts'
import { StatementParts } from './statements/statement-parts.ts'
import { MigrationChecksum } from './checksums/migration-checksum.ts'
import { sqliteConstants } from '../node-sqlite.ts'
import { holdsSettings } from './settings.ts'
import { refusalOfAccess, refusalOfClauses, refusalOfKind } from './statements/sql-rules.ts'
import { firstWordOf, scanTokens, withoutByteOrderMark } from '../statements/sql-tokens.ts'
import { isTableCopy, newestObjectOf, renameRandomColumns } from './statements/table-copy.ts'
import type { Access, Role, SpecialTables } from './statements/sql-rules.ts'
import { cascadingTablesQuery, floatColumnsQuery, shadowTablesQuery, tablesOf } from '../tables.ts'
import { VirtualChecksum } from './checksums/virtual-checksum.ts'
import { VirtualRowids } from './statements/virtual-rowids.ts'

/**
 * The connection of a `sqlite` machine, whose changes are commands and migrations. Only a migration changes the schema.
 *
 * Checksums follow each change, so that members can compare their data. There is one for the ordinary tables, one for
 * the virtual tables, and one for the rows that a migration writes.
 *
 * Members may run different releases of Synod. `rules.cluster` says which new behaviors they have all agreed to switch
 * on. While a behavior is off, this class must act exactly as earlier releases do.
 */
export class Connection extends BaseConnection {
  /** The names of the columns that store floats (REAL affinity), in any table. */
  floatColumns: ReadonlySet<string> = new Set()
  /** The migrations that have run here, but that must not be proposed, each with the reason. */
  readonly refusedScripts: Map<string, string> = new Map()
  /** The migrations that have drawn random numbers here without a seed from the log, as they do in a new cluster. */
  readonly predictableScripts: Set<string> = new Set()
  /** The reason for each prepared statement that may be replayed, but must not go into the log anew. */
  private readonly refusalsOfNewWrites = new WeakMap<StatementSync, string>()
  /** Collects what the statement does, while `prepareFirst` prepares it. */
  private parts: StatementParts | undefined
  /** The checksum of the virtual tables, such as full-text indexes. It records changes from `watch` to `unwatch`. */
  private readonly virtualChecksum: VirtualChecksum
  /** Detects that a virtual table has reached the largest rowid, after which SQLite would pick rowids at random. */
  private readonly rowids = new VirtualRowids((sql) => this.runInternal(sql, (query) => query.get() !== undefined))
  /** The checksum of the rows that a migration has written. */
  private readonly migrationChecksum: MigrationChecksum
  private readonly detachedTables = new DetachedTables()
  private readonly rules: RulesInForce
  /** The prepared statements by their SQL, separately for each role. */
  private readonly cached: Record<Role, Map<string, StatementSync>> = {
    read: new Map(),
    apply: new Map(),
    migration: new Map(),
  }
  /**
   * The tables that the authorizer treats specially. `shadows` are those in which virtual tables keep their data, and
   * `cascading` those in which deleting a row changes other tables through a foreign key.
   */
  private tables: SpecialTables = { shadows: new Set(), cascading: new Set() }
  /** Whether the current change is a migration. */
  private isMigration = false
  /** Emulates `PRAGMA foreign_keys` for the running migration. Undefined if none runs. */
  private foreignKeys: MigrationForeignKeys | undefined

  constructor(db: DatabaseSync, disk: Disk = {}, rules: RulesInForce = standaloneRules) {
    super(db, disk)
    this.rules = rules

    this.virtualChecksum = new VirtualChecksum(db)
    this.migrationChecksum = new MigrationChecksum(db)

    this.installAuthorizer()

    this.checksum.watch()
    this.virtualChecksum.watch()
    this.readSchema()
  }

  /** SQLite calls the authorizer for each part of a statement while it prepares that. */
  private installAuthorizer(): void {
    const { SQLITE_OK, SQLITE_IGNORE, SQLITE_INSERT, SQLITE_UPDATE, SQLITE_DELETE } = sqliteConstants()
    const writes = new Set([SQLITE_INSERT, SQLITE_UPDATE, SQLITE_DELETE])

    this.db.setAuthorizer((action, ...names) => {
      if (this.detachedTables.hides(action, names[0])) return SQLITE_IGNORE
      if (this.role === undefined) return SQLITE_OK

      // The meaning of the first two names depends on the action. For a write, `first` is the table. `inside` is the
      // trigger or view that contains this part of the statement.
      const [first = '', second = '', database = '', inside = ''] = names.map((name) => name?.toLowerCase())
      if (this.role === 'migration' && writes.has(action)) this.migrationChecksum.noteWrite(first)
      if (action === SQLITE_INSERT || action === SQLITE_UPDATE) this.rowids.noteWrite(first)
      if (writes.has(action) && holdsSettings(first, this.tables)) this.hasChangedSettings = true

      const access = { action, first, second, database, inside }
      this.parts?.note(access)
      return this.authorize(access, this.role)
    })
  }

  /** Returns the authorizer's verdict. SQLITE_IGNORE skips this part of the statement, or reads its column as NULL. */
  private authorize(access: Access, role: Role): number {
    const { SQLITE_OK, SQLITE_DENY, SQLITE_IGNORE, SQLITE_ANALYZE } = sqliteConstants()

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

  // Changes and transactions

  override begin(): void {
    super.begin()
    this.isMigration = false
  }

  override undo(): void {
    // Undoing a migration changes the schema, so the virtual tables are not watched until that is done.
    if (this.isMigration) this.orFailStorage(() => this.virtualChecksum.unwatch())

    super.undo()
    if (!this.isMigration) return

    this.readSchema()
    this.orFailStorage(() => this.virtualChecksum.watch())
  }

  override commit(finish: (db: DatabaseSync) => void): void {
    if (this.detachedTables.mayBreakCommit) this.reload()

    super.commit((db) => {
      this.virtualChecksum.commit()
      this.detachedTables.commit(() => finish(db))
    })
  }

  protected afterLostTransaction(): void {
    this.virtualChecksum.rollback()
  }

  // The statements of reads and commands

  /** Runs a read, or only prepares a statement. */
  query<Result>(role: Role, inputs: Inputs, sql: string, use: (statement: StatementSync) => Result): Result {
    // A migration leaves hoisting off. Switch it on again, if the cluster has agreed to use it.
    if (this.rules.cluster.hoistedDates) this.setDateHoisting(true)
    return this.runWithoutRedo(() => this.run(role, inputs, sql, use))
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

  /** Called after `write` on the leader. Returns a reason to reject the command, so that no member has to replay it. */
  refusalOfNewWrite(sql: string): string | undefined {
    const statement = this.cached.apply.get(sql)
    return statement && this.refusalsOfNewWrites.get(statement)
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

      return use(addToCache(this.cached[role], sql, statement))
    })
  }

  // Migrations

  /** Runs all statements of a migration, between `begin` and `keep` or `undo`. Returns a checksum of its rows. */
  migrate(sql: string, inputs: Inputs): number {
    this.isMigration = true
    const parameterBytes = 0
    const random = (): number => {
      if (inputs.isInitial === true) this.predictableScripts.add(sql)
      return inputs.random()
    }

    const watchedInputs = { now: inputs.now, isInitial: inputs.isInitial === true, random }
    this.runWithRedo(watchedInputs, parameterBytes, (given) => this.runScript(sql, given))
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
        const length = pragmaLength > 0 ? pragmaLength : this.runMigrationStatement(sql, rest, inputs, foreignKeys)
        rest = rest.slice(length)
      }

      if (foreignKeys.isSuspended) this.runMigrationChore(inputs, () => checkForeignKeys(this.db))
    } finally {
      this.foreignKeys = undefined
      this.orFailStorage(() => foreignKeys.resume())
    }

    this.runMigrationChore(inputs, () => this.checksum.watch())
    this.orFailStorage(() => this.virtualChecksum.watch())
  }

  /** Runs the first statement in the `rest` of a migration's `script`, and returns its length. */
  private runMigrationStatement(
    script: string,
    rest: string,
    inputs: Inputs,
    foreignKeys: MigrationForeignKeys,
  ): number {
    const statement = this.runAs('migration', inputs, () => this.prepareFirst(rest, 'migration'))
    const refusal = this.refusalsOfNewWrites.get(statement)
    if (refusal !== undefined) this.refusedScripts.set(script, refusal)

    // While foreign keys are off, their ON DELETE and ON UPDATE actions must not run. `beforeStatement` throws if one
    // would, and `afterStatement` if one has.
    this.runMigrationChore(inputs, () => foreignKeys.beforeStatement(statement.sourceSQL))
    const isCopy = isTableCopy([...scanTokens(statement.sourceSQL)])
    const newestBefore = isCopy ? this.orFailStorage(() => newestObjectOf(this.db)) : undefined
    this.runAs('migration', inputs, () => discardRows(statement))

    // A refusal would keep a new cluster from running a migration that earlier releases have accepted.
    if (isCopy) this.runMigrationChore(inputs, () => renameRandomColumns(this.db, statement.sourceSQL, newestBefore))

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

  // Preparing a statement in any role

  /** Refreshes what this class knows about the tables. Called whenever the schema may have changed. */
  protected readSchema(): void {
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

    const parts = new StatementParts()
    let statement: StatementSync
    this.parts = parts
    try {
      statement = this.rowids.track(() => this.db.prepare(sql))
    } finally {
      this.parts = undefined
    }
    refuse(refusalOfClauses(statement.sourceSQL))

    const refusal = refusalOfLocale(statement.sourceSQL, parts, (table) => this.tables.shadows.has(table))
    if (refusal !== undefined) this.refusalsOfNewWrites.set(statement, refusal)
    return statement
  }
}
