/**
 * Finds the parts of an existing SQLite file's schema that Synod cannot replicate: definitions that a migration may not
 * contain, and defaults and triggers that would fail in every command that uses them. It tries them on an empty
 * database.
 *
 * @module
 */
import type { DatabaseSync } from 'node:sqlite'
import { isError } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import type { Connection } from '../connection.ts'
import { initialInputs, previewOf } from '../migrations.ts'
import { expressionOf } from '../pending-columns.ts'
import { refusalOfTimeZone } from '../statements/functions.ts'
import { identifier } from '../../tables.ts'

/**
 * Selects the user's tables, indexes, views and triggers. It leaves out SQLite's own objects, Synod's two tables, and
 * the "shadow" tables in which a virtual table, such as a full-text index, keeps its data.
 */
export const selectUserObjects = `
  SELECT rowid, * FROM sqlite_master
  WHERE name NOT GLOB 'sqlite_*' AND name NOT IN ('synod_state', 'synod_records')
    AND name NOT IN (SELECT name FROM pragma_table_list WHERE type = 'shadow')`

/** A table, an index, a view or a trigger. */
export interface SchemaObject {
  readonly type: string
  readonly name: string
  /** The table or view to which an index or a trigger belongs. For any other object, its own name. */
  readonly table: string
  readonly sql: string
}

/** Lists the user's objects in the order of their creation. */
export function objectsOf(db: DatabaseSync): SchemaObject[] {
  const rows = db.prepare(`${selectUserObjects} ORDER BY rowid`).all()
  return rows.map(({ type, name, tbl_name: table, sql }) => ({
    type: String(type),
    name: String(name),
    table: String(table),
    sql: String(sql),
  }))
}

/** Describes each problem with its table, as in `table notes, default of created: …`. */
export function problemsOf(db: DatabaseSync): string[] {
  const objects = objectsOf(db)

  const noMigrations = 0
  const connection = previewOf([], noMigrations)
  try {
    const problems = objects.flatMap((object) => timeZoneOrDefaultProblems(db, connection, object))
    return [...definitionProblems(db, connection, objects), ...problems]
  } finally {
    connection.db.close()
  }
}

function definitionProblems(db: DatabaseSync, connection: Connection, objects: readonly SchemaObject[]): string[] {
  const triggered = new Set(objects.filter(({ type }) => type === 'trigger').map(({ table }) => table.toLowerCase()))
  const withTriggers = objects.filter(({ type, name }) => type === 'table' && triggered.has(name.toLowerCase()))

  // SQLite checks the body of a trigger only when it prepares a statement that fires it. That needs the whole schema.
  let triggerProblems: string[] = []
  const wholeProblem = tryDefinitions(connection, objects, () => {
    triggerProblems = withTriggers.flatMap(({ name }) => writeProblems(db, connection, name))
  })
  if (wholeProblem === undefined) return triggerProblems

  // A migration stops at its first error, so try each object by itself. It may then miss another table.
  const problems = objects.flatMap((object) => {
    const problem = tryDefinitions(connection, [...standInFor(db, object, objects), object])
    return problem === undefined || problem.startsWith('no such table') ? [] : [`${placeOf(object)}: ${problem}`]
  })
  return problems.length > 0 ? problems : [wholeProblem]
}

/** Runs the definitions as a migration, calls `inspect`, and undoes them. Returns why they fail, if they do. */
function tryDefinitions(
  connection: Connection,
  definitions: readonly { readonly sql: string }[],
  inspect?: () => void,
): string | undefined {
  // The semicolon goes on a new line, in case a definition ends with a `--` comment.
  const migration = definitions.map(({ sql }) => sql).join('\n;')

  connection.begin()
  const problem = failureOf(() => connection.migrate(migration, initialInputs(0)))
  if (problem === undefined) inspect?.()
  connection.undo()
  return problem
}

/**
 * Returns the definition that must precede an index or a trigger. For a table, it has only the names of the columns, so
 * that the table's own problems do not hide those of the object.
 */
export function standInFor(
  db: DatabaseSync,
  object: SchemaObject,
  objects: readonly SchemaObject[],
): { sql: string }[] {
  const owner = objects.find(({ name }) => name.toLowerCase() === object.table.toLowerCase())
  if (owner === undefined || owner === object) return []
  if (owner.type === 'view') return [owner]

  const columns = columnsOf(db, owner.name).map(({ name }) => identifier(name))
  return [{ sql: `CREATE TABLE ${identifier(owner.name)} (${columns.join(', ')})` }]
}

/** Prepares each kind of write to a table, and with it the table's triggers. */
function writeProblems(db: DatabaseSync, connection: Connection, name: string): string[] {
  const table = identifier(name)
  const storedColumns = columnsOf(db, name).filter(({ isGenerated }) => !isGenerated)
  const assignments = storedColumns.map((column) => `${identifier(column.name)} = NULL`)
  const writes = [
    `INSERT INTO ${table} DEFAULT VALUES`,
    `UPDATE ${table} SET ${assignments.join(', ')}`,
    `DELETE FROM ${table}`,
  ]

  const prepare = (sql: string): void => connection.query('apply', initialInputs(0), sql, () => undefined)
  const problems = new Set(writes.flatMap((sql) => failureOf(() => prepare(sql)) ?? []))
  return Array.from(problems, (problem) => `table ${name}, a write with its triggers: ${problem}`)
}

/** Finds the expressions that SQLite accepts in a definition, but that fail when a command evaluates them. */
function timeZoneOrDefaultProblems(db: DatabaseSync, connection: Connection, object: SchemaObject): string[] {
  const defaults = object.type === 'table' ? defaultProblems(db, connection, object.name) : []
  if (defaults.length > 0) return defaults

  // A view may use the time zone, because reads may.
  const refusal = object.type === 'table' || object.type === 'trigger' ? refusalOfTimeZone(object.sql) : undefined
  return refusal === undefined ? [] : [`${placeOf(object)}: ${refusal}`]
}

function defaultProblems(db: DatabaseSync, connection: Connection, table: string): string[] {
  return columnsOf(db, table).flatMap(({ name, declaredDefault }) => {
    if (declaredDefault === undefined) return []

    const sql = defaultQuery(declaredDefault)
    const problem = failureOf(() => connection.query('apply', initialInputs(0), sql, (query) => query.get()))
    return problem === undefined ? [] : [`table ${table}, default of ${name}: ${problem}`]
  })
}

/** Returns a query that evaluates a column's default. */
export function defaultQuery(declaredDefault: string): string {
  // The result is not read, because an integer may be too large for a number. The default may end with a comment.
  return `SELECT typeof(${expressionOf(declaredDefault)}\n)`
}

interface Column {
  readonly name: string
  readonly declaredDefault: string | undefined
  readonly isGenerated: boolean
}

/** Lists the columns of an ordinary table. A virtual table has no defaults, and its module may be missing. */
export function columnsOf(db: DatabaseSync, table: string): Column[] {
  const isVirtual = db.prepare('SELECT 1 FROM sqlite_master WHERE name = ? AND rootpage = 0').get(table) !== undefined
  if (isVirtual) return []

  const rows = db.prepare('SELECT name, dflt_value, hidden FROM pragma_table_xinfo(?)').all(table)
  return rows.map(({ name, dflt_value: declaredDefault, hidden }) => ({
    name: String(name),
    declaredDefault: declaredDefault === null ? undefined : String(declaredDefault),
    isGenerated: hidden !== 0,
  }))
}

export function placeOf({ type, name, table }: SchemaObject): string {
  return type === 'index' || type === 'trigger' ? `table ${table}, ${type} ${name}` : `${type} ${name}`
}

/** Returns the message of the error with which SQL fails, or undefined if it succeeds. */
function failureOf(runSql: () => unknown): string | undefined {
  try {
    runSql()
    return undefined
  } catch (error) {
    if (error instanceof StorageFailure || !isError(error)) throw error
    return error.message
  }
}
