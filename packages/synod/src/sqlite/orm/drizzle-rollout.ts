// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/drizzle` loads
import { Column, getTableColumns, is, sql } from 'drizzle-orm'
import type { BuildRelationalQueryResult, Casing, QueryWithTypings, SQL, UpdateSet } from 'drizzle-orm'
import { CasingCache } from 'drizzle-orm/casing'
import { SQLiteSyncDialect } from 'drizzle-orm/sqlite-core'
import type { SelectedFieldsOrdered, SQLiteColumn, SQLiteInsertConfig, SQLiteTable } from 'drizzle-orm/sqlite-core'
import type { PendingColumns } from '../pending-columns.ts'

type Method = (values?: Record<string, unknown>) => unknown
type Path = readonly string[]
type RelationalQuery = BuildRelationalQueryResult<SQLiteTable, SQLiteColumn>

/**
 * Matches a marker in SQL text: a quoted number between two NUL characters, which stands for a pending column. The
 * quoted name of its table may precede it.
 */
// oxlint-disable-next-line no-control-regex -- no SQL contains them
const marked = /(?:"(?:[^"]|"")*"\.)?"\0(\d+)\0"/g

/**
 * During a rolling deployment, new code runs on the old schema until the cluster _switches_ to the new version and
 * migrates. A column that the Drizzle schema has, but the database still lacks, is _pending_. Drizzle names every
 * column in its statements, so they would all fail. `drizzle()` then uses this dialect, in which a pending column is
 * never written, and reads as its default.
 *
 * Drizzle asks its casing cache for each column's name. For a pending column, this class returns a numbered marker,
 * which `sqlToQuery` replaces with the default.
 */
export class RolloutDialect extends SQLiteSyncDialect {
  /**
   * Returns the pending columns, or undefined after the switch. A program may keep its Drizzle database beyond the
   * switch, so this is called for each statement.
   */
  private readonly pending: () => PendingColumns | undefined
  private readonly names: CasingCache
  /** The SQL of the default for each marker, by its number. */
  private readonly fallbacks: string[] = []
  /** The selection of the relational query that was built last. An outer query is complete after its inner ones. */
  private selection: RelationalQuery['selection'] = []
  /** Whether a pending column was met since the last statement was prepared. */
  private hasMetPending = false

  constructor(pending: () => PendingColumns | undefined, casing: Casing | undefined) {
    super()
    this.pending = pending
    this.names = new CasingCache(casing)

    const getColumnCasing = (column: Column): string => {
      const fallback = this.fallbackOf(column)
      if (fallback === undefined) return this.names.getColumnCasing(column)

      this.hasMetPending = true
      this.fallbacks.push(fallback)
      return `\0${this.fallbacks.length - 1}\0`
    }

    // Replace the base class's casing cache, which is not part of its public type.
    Object.assign(this, { casing: { getColumnCasing } })
  }

  /** Returns the SQL of a pending column's default, or undefined for any other field. */
  private fallbackOf(field: unknown): string | undefined {
    if (!is(field, Column)) return undefined

    const table = String(Reflect.get(field.table, Symbol.for('drizzle:OriginalName')))
    return this.pending()?.get(`${table}.${this.names.getColumnCasing(field)}`.toLowerCase())
  }

  private isPending(field: unknown): boolean {
    return this.fallbackOf(field) !== undefined
  }

  /** Returns a view of the table without its pending columns, or the table itself if it has none. */
  private withoutPending(table: SQLiteTable): SQLiteTable {
    const all = Object.entries(getTableColumns(table))
    const columns = all.filter(([, column]) => !this.isPending(column))
    if (columns.length === all.length) return table

    this.hasMetPending = true
    return Object.create(table, { [Symbol.for('drizzle:Columns')]: { value: Object.fromEntries(columns) } })
  }

  override sqlToQuery(given: SQL): QueryWithTypings {
    const query = super.sqlToQuery(given)
    // `coalesce` makes the default an expression. In ORDER BY, a bare integer would mean the position of a column.
    const text = query.sql.replaceAll(marked, (_, at) => `coalesce(${this.fallbacks[Number(at)]}, NULL)`)
    return { ...query, sql: text }
  }

  override buildInsertQuery(config: SQLiteInsertConfig): SQL {
    const table = this.withoutPending(config.table)
    if (table === config.table || Array.isArray(config.values)) return super.buildInsertQuery({ ...config, table })

    // In INSERT … SELECT, the query yields all columns of the schema. Name them, and select only those that exist.
    const namesOf = (owner: SQLiteTable): SQL =>
      sql.join(
        writableColumns(owner).map(([key]) => sql.identifier(key)),
        sql`, `,
      )

    const source = sql`with selected_rows(${namesOf(config.table)}) as (${config.values.getSQL()})`
    // Without a WHERE clause, SQLite could mistake a following ON CONFLICT for the ON of a join.
    const values = sql`${source} select ${namesOf(table)} from selected_rows where true`
    return super.buildInsertQuery({ ...config, table, values })
  }

  override buildUpdateSet(table: SQLiteTable, set: UpdateSet): SQL {
    const existing = this.withoutPending(table)
    const assignments = super.buildUpdateSet(existing, set)
    const setsPending = Object.keys(set).some((key) => this.isPending(getTableColumns(table)[key]))

    // An update that names no column at all must fail, as it does with the old code.
    if (assignments.queryChunks.length > 0 || !setsPending) return assignments

    // Only pending columns were set. SQL requires an assignment, so assign one existing column to itself.
    return super.buildUpdateSet(existing, Object.fromEntries(writableColumns(existing).slice(-1)))
  }

  override buildRelationalQuery(config: Parameters<SQLiteSyncDialect['buildRelationalQuery']>[0]): RelationalQuery {
    const query = super.buildRelationalQuery(config)
    this.selection = query.selection
    return query
  }

  /**
   * Turns pending columns into expressions. Drizzle takes a joined row as missing if its first column is null, which a
   * pending one may always be. It ignores expressions for that.
   */
  asExpressions(fields: SelectedFieldsOrdered): SelectedFieldsOrdered {
    return fields.map(({ path, field }) => ({
      path,
      field: is(field, Column) && this.isPending(field) ? sql`${field}`.mapWith(field) : field,
    }))
  }

  /** Makes a statement that has ignored a pending column throw if it runs after the switch, when that column exists. */
  untilSwitch<Statement extends Record<'run' | 'all' | 'get' | 'values', Method>>(statement: Statement): Statement {
    if (!this.hasMetPending) return statement

    this.hasMetPending = false
    const pending = this.pending()
    for (const method of ['run', 'all', 'get', 'values'] as const) {
      const run = statement[method].bind(statement)
      Reflect.set(statement, method, (values?: Record<string, unknown>) => {
        if (this.pending() === pending) return run(values)
        throw new Error(
          'this statement was prepared before a migration added its columns: prepare it in each command or query',
        )
      })
    }
    return statement
  }

  /**
   * Makes the pending fields in a statement's rows non-enumerable. A command can still read them, but a row that it
   * returns, emits or stores is then the same as on the members that have the old code.
   */
  hidingPending<Statement extends Record<'all' | 'get', Method>>(
    statement: Statement,
    fields: SelectedFieldsOrdered | undefined,
  ): Statement {
    // A relational query has no `fields`. Its selection was recorded when it was built.
    const paths =
      fields?.filter(({ field }) => this.isPending(field)).map(({ path }) => path) ?? this.pathsIn(this.selection)
    this.selection = []

    for (const method of ['all', 'get'] as const) {
      const run = statement[method].bind(statement)
      Reflect.set(statement, method, (values?: Record<string, unknown>) => {
        const result = run(values)
        for (const path of paths) hide(result, path)
        return result
      })
    }
    return statement
  }

  /** Returns the paths of the pending fields in a relational query's rows. */
  private pathsIn(selection: BuildRelationalQueryResult['selection']): Path[] {
    return selection.flatMap(({ tsKey, field, selection: inner }) =>
      this.isPending(field) ? [[tsKey]] : this.pathsIn(inner).map((path) => [tsKey].concat(path)),
    )
  }
}

function writableColumns(table: SQLiteTable): [string, SQLiteColumn][] {
  return Object.entries(getTableColumns(table)).filter(([, column]) => column.generated === undefined)
}

/** Makes the field at `path` non-enumerable, in a row or in each row of an array. */
function hide(value: unknown, path: Path): void {
  const [name = '', ...rest] = path
  if (typeof value !== 'object' || value === null) return

  if (Array.isArray(value)) for (const row of value) hide(row, path)
  else if (rest.length > 0) hide(Reflect.get(value, name), rest)
  else Object.defineProperty(value, name, { enumerable: false })
}
