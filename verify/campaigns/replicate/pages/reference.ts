/**
 * Plain SQLite, with which the members are compared. It runs each transaction when its run enters the log, so it never
 * sees one that is undone.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { messageOf } from 'synod/internal/core'
import type { SqlOutcome, SqlResult } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import { codeOf, nodeSqlite, withDatabase } from '../../../../packages/synod/src/sqlite/node-sqlite.ts'
import { identifier } from '../../../../packages/synod/src/sqlite/tables.ts'
import { isRefusedDrop } from './drop-rule.ts'
import { runIn, selectIn } from './plain-rows.ts'
import { isRefusal, mustBeRefused } from './refusals.ts'
import type { Script } from './scripts.ts'
import type { RandomStatement } from './statements.ts'

/** A statement's rows, its counters, or its error. */
export interface Observed {
  readonly sql: string
  readonly [field: string]: unknown
}

/** The results of queries that together read the whole database. */
export type State = readonly Observed[]

const generalQueries = [
  'SELECT type, name, tbl_name, sql FROM sqlite_master',
  'PRAGMA user_version',
  'PRAGMA application_id',
  'SELECT * FROM counters WHERE rowid = (SELECT max(rowid) FROM counters)',
  'SELECT max(v) FROM "twin"',
  // Only a client's own connection knows this setting.
  'SELECT count(*), max(counters.rowid) FROM counters, pragma_foreign_keys',
]

/** An attempt allows neither such a large value, nor the function `instr`. */
const queriesForThread = [
  'SELECT length(zeroblob(300000)) FROM t LIMIT 1',
  "SELECT instr(v, 'x') FROM t WHERE rowid = 1",
]

const shortValueQuery = 'SELECT substr(v, 1, 5) FROM t WHERE rowid = 1'

const tablesQuery = `SELECT name, wr FROM pragma_table_list
  WHERE schema = 'main' AND type IN ('table', 'virtual') AND name <> 'sqlite_schema' ORDER BY name`

/** A value in `t` is long, but repeats one letter from its fifth byte on. So a short summary covers all of its bytes. */
export const longValuesQuery: string =
  "SELECT group_concat(rowid || ' ' || substr(b, 1, 5) || length(b) || (substr(b, 5, length(b) - 5) = substr(b, 6))) " +
  'FROM (SELECT rowid, CAST(v AS BLOB) AS b FROM t)'

/** If these fail inside a transaction, SQLite 3.53 keeps what they have changed. The members' version undoes that. */
const mayFailHalfway = /^DELETE FROM tags|'no number'/

export class Reference {
  readonly path: string
  private readonly connections: DatabaseSync[] = []
  private readonly reader: DatabaseSync
  private newest: { readonly version: unknown; readonly state: State } | undefined

  constructor(path: string) {
    this.path = path
    this.reader = this.connect()
    this.reader.exec('PRAGMA auto_vacuum = INCREMENTAL; PRAGMA journal_mode = WAL')
  }

  /** Opens the counterpart of one client's connection. */
  connect(): DatabaseSync {
    const db = new (nodeSqlite().DatabaseSync)(this.path, { defensive: false })
    this.connections.push(db)

    db.exec('PRAGMA synchronous = OFF')
    return db
  }

  /** Runs a batch for a new client. It ends at its first failure, and is then rolled back. */
  runBatch(statements: readonly RandomStatement[]): Observed[] {
    return withDatabase(this.path, (db) => {
      const observed: Observed[] = []
      db.exec('PRAGMA synchronous = OFF; BEGIN')

      for (const statement of statements) {
        const result = executeIn(db, statement)
        observed.push(result)
        if ('message' in result) return observed
      }

      const commit = executeIn(db, { sql: 'COMMIT', values: [] })
      return 'message' in commit ? [...observed, commit] : observed
    })
  }

  /** Whether the statement's bytecode, with that of its defaults and triggers, has the modifier `localtime`. */
  usesTimeZone(sql: string): boolean {
    return withDatabase(this.path, (db) => {
      const table = /INTO (\w+)/.exec(sql)?.[1] ?? ''
      const exists = selectIn(db, `PRAGMA table_info(${table})`).length > 0
      return exists && selectIn(db, `EXPLAIN ${sql}`).flat().includes('localtime')
    })
  }

  get state(): State {
    const version = selectIn(this.reader, 'PRAGMA data_version')[0]?.[0]
    if (this.newest === undefined || this.newest.version !== version) this.newest = { version, state: this.readState() }
    return this.newest.state
  }

  private readState(): State {
    const { reader } = this
    reader.exec('PRAGMA writable_schema = RESET')

    const tableQueries = selectIn(reader, tablesQuery).map(([name, lacksRowid]) => {
      const columns = lacksRowid === 1n ? '*' : 'rowid, *'
      return name === 't' ? longValuesQuery : `SELECT ${columns} FROM ${identifier(String(name))} ORDER BY 1`
    })
    if (tableQueries.includes(longValuesQuery)) tableQueries.push(...queriesForThread, shortValueQuery)

    return [...generalQueries, ...tableQueries].map((sql) => executeIn(reader, { sql, values: [] }))
  }

  close(): void {
    for (const db of this.connections) db.close()
  }
}

/** Returns a member's outcome in the form in which it is compared. */
export function observe(sql: string, outcome: SqlOutcome): Observed {
  if (outcome.type === 'failure')
    return isRefusal(outcome) ? refusalOf(sql) : { sql, message: outcome.message, code: outcome.code }
  if (!isCounted(sql)) return resultOf(sql, outcome)
  return { sql, changes: outcome.changes, lastInsertRowid: outcome.lastInsertRowid }
}

function refusalOf(sql: string): Observed {
  return { sql, message: 'a refusal' }
}

function resultOf(sql: string, { columns, rows }: Pick<SqlResult, 'columns' | 'rows'>): Observed {
  return isComparable(sql) ? { sql, columns, rows } : { sql }
}

function isCounted(sql: string): boolean {
  return /^(INSERT|REPLACE|UPDATE|DELETE|WITH)/.test(sql) && !sql.includes('RETURNING')
}

/**
 * A plan depends on when a connection has loaded the statistics. ADD COLUMN has no rows, but reports the text of an
 * internal check as a column, and that differs between versions of SQLite.
 */
function isComparable(sql: string): boolean {
  return !/^(EXPLAIN|PRAGMA incremental_vacuum|ALTER TABLE \w+ ADD COLUMN)/.test(sql)
}

export function executeIn(db: DatabaseSync, { sql, values }: RandomStatement): Observed {
  if (mustBeRefused(sql)) return refusalOf(sql)

  try {
    if (isRefusedDrop((query) => selectIn(db, query), sql)) return refusalOf(sql)

    if (sql.includes('ALTER COLUMN')) {
      alterColumnIn(db, sql)
      return resultOf(sql, { columns: [], rows: [] })
    }

    const result = mayFailHalfway.test(sql) ? runAtomically(db, { sql, values }) : runIn(db, sql, values)
    if (!isCounted(sql)) return resultOf(sql, result)

    const [changes, lastInsertRowid] = selectIn(db, 'SELECT changes(), last_insert_rowid()')[0] ?? []
    return { sql, changes: Number(changes), lastInsertRowid }
  } catch (error) {
    return { sql, message: messageOf(error), code: codeOf(error) }
  }
}

function runAtomically(db: DatabaseSync, { sql, values }: RandomStatement): ReturnType<typeof runIn> {
  if (!db.isTransaction) return runIn(db, sql, values)

  db.exec('SAVEPOINT statement')
  try {
    return runIn(db, sql, values)
  } catch (error) {
    db.exec('ROLLBACK TO statement')
    throw error
  } finally {
    db.exec('RELEASE statement')
  }
}

/** Runs a script in plain SQLite. A COMMIT has an entry in the result only if it fails. */
export function runScriptIn(db: DatabaseSync, { kind, statements, hasForeignKeys }: Script): Observed[] {
  // Another connection may have changed the schema, or the options of a full-text table.
  db.exec(`PRAGMA writable_schema = RESET; PRAGMA foreign_keys = ${hasForeignKeys}`)
  if (kind === 'single' || kind === 'group') return statements.map((statement) => executeIn(db, statement))
  if (kind === 'script') return runUntilFailure(db, statements)

  const observed: Observed[] = []
  db.exec('BEGIN')
  for (const statement of statements) if (db.isTransaction) observed.push(executeIn(db, statement))

  if (kind === 'commit' && db.isTransaction) {
    const commit = hasBrokenSchema(db) ? refusalOf('COMMIT') : executeIn(db, { sql: 'COMMIT', values: [] })
    if ('message' in commit) observed.push(commit)
  }
  if (db.isTransaction) db.exec('ROLLBACK')
  return observed
}

function runUntilFailure(db: DatabaseSync, statements: readonly RandomStatement[]): Observed[] {
  for (const statement of statements) {
    const observed = executeIn(db, statement)
    if ('message' in observed) return [{ ...observed, sql: 'the script' }]
  }
  return []
}

function hasBrokenSchema(db: DatabaseSync): boolean {
  return selectIn(db, "SELECT 1 FROM sqlite_master WHERE sql GLOB '*('").length > 0
}

/** Plain SQLite lacks libSQL's ALTER COLUMN, so this edits the schema. The themes alter only a table's last column. */
function alterColumnIn(db: DatabaseSync, sql: string): void {
  const [, table, column, definition] = /^ALTER TABLE (\w+) ALTER COLUMN (\w+) TO (.*)/.exec(sql) ?? []
  const version = Number(selectIn(db, 'PRAGMA schema_version')[0]?.[0])
  const changes = Number(selectIn(db, 'SELECT changes()')[0]?.[0])
  const newSql = `substr(sql, 1, instr(sql, '${column} TEXT') - 1) || '${definition})'`

  // The edit sets `changes()`, which the real statement does not. These rows set it back, and are not kept.
  const restoreChanges = `SAVEPOINT counting;
    WITH RECURSIVE numbers (n) AS (SELECT 1 UNION ALL SELECT 1 FROM numbers LIMIT ${changes})
    REPLACE INTO temp.sqlite_master (rowid) SELECT last_insert_rowid() FROM numbers;
    ROLLBACK TO counting; RELEASE counting`

  db.exec('SAVEPOINT altering')
  try {
    db.exec(`PRAGMA writable_schema = ON;
      UPDATE sqlite_master SET sql = ${newSql} WHERE name = '${table}'; ${restoreChanges};
      PRAGMA schema_version = ${version + 1}; PRAGMA writable_schema = RESET; REINDEX ${table}`)
  } catch (error) {
    db.exec('ROLLBACK TO altering')
    throw error
  } finally {
    db.exec('RELEASE altering; PRAGMA writable_schema = RESET')
  }
}
