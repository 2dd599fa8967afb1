import type { DatabaseSync, StatementSync } from 'node:sqlite'
import type { StorageFailure } from '../machine/index.ts'
import { ChangeChecksum } from './change-checksum.ts'
import { replaceFunctions, type Inputs } from './functions.ts'
import { failureOf, isLocalError, nodeSqlite } from './node-sqlite.ts'
import { firstWordOf, refusalOfAccess, refusalOfClauses, refusalOfKind } from './sql-rules.ts'
import type { Role, SpecialTables } from './sql-rules.ts'

const cachedMax = 500

/**
 * Runs the user's SQL under the rules that keep members identical. Commands are savepoints in one long transaction.
 * Reads use the same connection, so they see every applied command, whether or not it is committed to the file yet.
 */
export class Connection {
  readonly db: DatabaseSync
  readonly checksum: ChangeChecksum
  private readonly cached: Record<Role | 'own', Map<string, StatementSync>> = {
    read: new Map(),
    apply: new Map(),
    migration: new Map(),
    own: new Map(),
  }
  /** Undefined while Synod runs its own statements. */
  private role: Role | undefined
  private inputs: Inputs = { now: 0, random: () => 0 }
  private tables: SpecialTables = { shadows: new Set(), cascading: new Set() }
  /** Why the authorizer has refused the running statement. SQLite's own message does not say. */
  private refusal: string | undefined
  /** A failure may have rolled back earlier commands, so nothing runs after it, even if `apply` has caught it. */
  private failure: StorageFailure | undefined
  private sumBefore = 0
  private hasMigrated = false

  constructor(db: DatabaseSync) {
    const { SQLITE_OK, SQLITE_DENY } = nodeSqlite().constants
    this.db = db
    this.checksum = new ChangeChecksum(db)
    replaceFunctions(db, () => this.inputs)
    db.setAuthorizer((action, ...names) => {
      if (this.role === undefined) return SQLITE_OK
      const [first = '', second = '', database = '', inside = ''] = names.map((name) => name?.toLowerCase())
      const refusal = refusalOfAccess({ action, first, second, database, inside }, this.role, this.tables)
      this.refusal ??= refusal
      return refusal === undefined ? SQLITE_OK : SQLITE_DENY
    })
    db.exec('CREATE TEMP TABLE synod_reset (unused)')
    this.checksum.watch()
    this.readSchema()
  }

  /** Runs Synod's own SQL. */
  private own<Result>(sql: string, use: (statement: StatementSync) => Result): Result {
    if (this.failure !== undefined) throw this.failure
    try {
      return use(this.cached.own.get(sql) ?? this.remember('own', sql, this.db.prepare(sql)))
    } catch (error) {
      throw (this.failure = failureOf(error))
    }
  }

  private exec(sql: string): void {
    // `run` would throw if the last inserted rowid is beyond 2^53.
    this.own(sql, (statement) => statement.get())
  }

  /** Starts a change, which `keep` or `undo` ends. */
  begin(): void {
    if (!this.db.isTransaction) this.exec('BEGIN')
    this.exec('SAVEPOINT change')
    // `last_insert_rowid()` and `changes()` would otherwise tell whether this member has just restarted.
    this.exec('REPLACE INTO temp.synod_reset (rowid) VALUES (0)')
    this.sumBefore = this.checksum.sum
    this.hasMigrated = false
  }

  keep(): void {
    this.exec('RELEASE change')
  }

  undo(): void {
    this.exec('ROLLBACK TO change')
    this.exec('RELEASE change')
    this.checksum.sum = this.sumBefore
    if (this.hasMigrated) this.readSchema()
  }

  /** Calls `finish`, which may add changes of its own, and must commit the transaction. */
  commit(finish: (db: DatabaseSync) => void): void {
    this.check()
    if (!this.db.isTransaction) this.exec('BEGIN')
    try {
      finish(this.db)
    } catch (error) {
      throw (this.failure = failureOf(error))
    }
  }

  /** Throws if the storage has failed. */
  check(): void {
    if (this.failure !== undefined) throw this.failure
  }

  run<Result>(role: Role, inputs: Inputs, sql: string, use: (statement: StatementSync) => Result): Result {
    return this.as(role, inputs, () => {
      const known = this.cached[role].get(sql)
      if (known !== undefined) return use(known)
      const statement = this.prepareFirst(sql, role)
      if (firstWordOf(sql.slice(statement.sourceSQL.length)) !== undefined)
        throw new Error('`prepare` takes one statement, but the SQL contains several')
      return use(this.remember(role, sql, statement))
    })
  }

  /** Runs all statements of a migration, between `begin` and `keep` or `undo`. */
  migrate(sql: string, inputs: Inputs): void {
    this.hasMigrated = true
    this.as(undefined, inputs, () => this.checksum.unwatch())
    for (let rest = sql; firstWordOf(rest) !== undefined;) {
      const statement = this.as('migration', inputs, () => this.prepareFirst(rest, 'migration'))
      this.as('migration', inputs, () => statement.all())
      rest = rest.slice(statement.sourceSQL.length)
      this.readSchema()
    }
    this.as(undefined, inputs, () => this.checksum.watch())
  }

  private readSchema(): void {
    const names = (sql: string): Set<string> =>
      new Set(this.own(sql, (query) => query.all().map(({ name }) => String(name).toLowerCase())))
    this.tables = {
      shadows: names(`SELECT name FROM pragma_table_list WHERE type = 'shadow'`),
      cascading: names(
        `SELECT key."table" AS name FROM sqlite_master AS child, pragma_foreign_key_list(child.name) AS key
         WHERE child.type = 'table' AND lower(key."table") <> lower(child.name)
           AND key.on_delete NOT IN ('NO ACTION', 'RESTRICT')`,
      ),
    }
  }

  private prepareFirst(sql: string, role: Role): StatementSync {
    // This check comes first, because some pragmas take effect when they are prepared.
    refuse(refusalOfKind(sql, role))
    const statement = this.db.prepare(sql)
    refuse(refusalOfClauses(statement.sourceSQL))
    return statement
  }

  private as<Result>(role: Role | undefined, inputs: Inputs, work: () => Result): Result {
    this.check()
    const { sum } = this.checksum
    const wasInTransaction = this.db.isTransaction
    this.role = role
    this.inputs = inputs
    this.refusal = undefined
    try {
      return work()
    } catch (error) {
      this.checksum.sum = sum
      if (isLocalError(error) || this.db.isTransaction !== wasInTransaction) throw (this.failure = failureOf(error))
      refuse(this.refusal)
      throw error
    } finally {
      this.role = undefined
    }
  }

  private remember(role: Role | 'own', sql: string, statement: StatementSync): StatementSync {
    const cache = this.cached[role]
    const [oldest] = cache.keys()
    if (cache.size >= cachedMax && oldest !== undefined) cache.delete(oldest)
    cache.set(sql, statement)
    return statement
  }
}

function refuse(reason: string | undefined): void {
  if (reason !== undefined) throw new Error(reason)
}
