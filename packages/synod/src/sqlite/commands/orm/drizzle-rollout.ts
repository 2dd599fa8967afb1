// oxlint-disable no-restricted-imports -- an optional peer, which only `synod/drizzle` loads
import { Column, getTableColumns, is, sql } from 'drizzle-orm'
import type { BuildRelationalQueryResult, Casing, QueryWithTypings, SQL, UpdateSet } from 'drizzle-orm'
import { CasingCache } from 'drizzle-orm/casing'
import { SQLiteSyncDialect } from 'drizzle-orm/sqlite-core'
import type { SelectedFieldsOrdered, SQLiteColumn, SQLiteInsertConfig, SQLiteTable } from 'drizzle-orm/sqlite-core'
import type { PendingColumns } from '../pending-columns.ts'

/** A method of a prepared Drizzle statement. It takes the values of the statement's placeholders. */
type Method = (values?: Record<string, unknown>) => unknown
/** The keys that lead to a field in a nested row, such as `['author', 'email']`. */
type Path = readonly string[]
type RelationalQuery = BuildRelationalQueryResult<SQLiteTable, SQLiteColumn>

/**
 * Matches a marker in SQL text: a number between two NUL characters, in double quotes like a column name. The quoted
 * name of a table may precede it.
 */
// oxlint-disable-next-line no-control-regex -- no SQL contains them
const markerPattern = /(?:"(?:[^"]|"")*"\.)?"\0(\d+)\0"/g

/**
 * During a rolling deployment, new code runs on the old schema until the cluster _switches_ to the new version and
 * migrates. A column is _pending_ if the code's Drizzle schema has it, but the database does not yet. Drizzle names
 * every column in its statements, so they would all fail.
 *
 * This dialect, which is Drizzle's generator of SQL, handles a statement in two stages:
 *
 * 1. Drizzle calls the overridden methods to build SQL in which a pending column is never written, and reads as its
 *    default.
 * 2. When the statement is prepared, the code that has created this dialect calls `asExpressions`, `untilSwitch` and,
 *    in a command, `hidingPending`.
 *
 * For example, if `jobs.tag` is pending and has the default 'new':
 *
 *     Drizzle would generate                       this dialect generates
 *     select "id", "jobs"."tag" from "jobs"        select "id", coalesce('new', NULL) from "jobs"
 *     insert into "jobs" ("id", "tag") …           insert into "jobs" ("id") …
 *     update "jobs" set "title" = ?, "tag" = ?     update "jobs" set "title" = ?
 *
 * Two fields carry facts about the current statement from the first stage to the second, which resets them: `selection`
 * and `usesPending`.
 */
export class RolloutDialect extends SQLiteSyncDialect {
  /**
   * Returns the SQL of each pending column's default, by `table.column`. It returns the same map until the switch, and
   * undefined afterward. It is called for each statement, because a program may keep its Drizzle database that long.
   */
  private readonly pending: () => PendingColumns | undefined
  /** An ordinary casing cache, which gives the real names of columns. */
  private readonly names: CasingCache
  /** The SQL of the default for each marker, by its number. */
  private readonly defaults: string[] = []
  /**
   * The fields that the latest relational query (`db.query.…`) selects. Drizzle builds nested queries first, so this
   * ends up with the selection of the outermost one.
   */
  private selection: RelationalQuery['selection'] = []
  /** Whether the current statement involves a pending column. */
  private usesPending = false

  constructor(pending: () => PendingColumns | undefined, casing: Casing | undefined) {
    super()
    this.pending = pending
    this.names = new CasingCache(casing)

    // Drizzle looks up each column's name in a "casing cache", and quotes the result. So a lookup cannot return a
    // default directly. For a pending column, it stores the default in `defaults`, and returns a marker with its index.
    // Once Drizzle has generated the whole text, `sqlToQuery` replaces each marker with its default.
    const getColumnCasing = (column: Column): string => {
      const defaultSql = this.defaultIfPending(column)
      if (defaultSql === undefined) return this.names.getColumnCasing(column)

      this.usesPending = true
      this.defaults.push(defaultSql)
      return `\0${this.defaults.length - 1}\0`
    }

    // Replace the base class's casing cache, which is not part of its public type.
    Object.assign(this, { casing: { getColumnCasing } })
  }

  /** Returns the SQL of a pending column's default, or undefined for any other field. */
  private defaultIfPending(field: unknown): string | undefined {
    if (!is(field, Column)) return undefined

    // Drizzle keeps a table's real name under this symbol, even if the query gives the table an alias.
    const table = String(Reflect.get(field.table, Symbol.for('drizzle:OriginalName')))
    return this.pending()?.get(`${table}.${this.names.getColumnCasing(field)}`.toLowerCase())
  }

  private isPending(field: unknown): boolean {
    return this.defaultIfPending(field) !== undefined
  }

  /** Returns a view of the table without its pending columns, or the table itself if it has none. */
  private withoutPending(table: SQLiteTable): SQLiteTable {
    const all = Object.entries(getTableColumns(table))
    const columns = all.filter(([, column]) => !this.isPending(column))
    if (columns.length === all.length) return table

    this.usesPending = true
    // The view inherits everything from the table, except the property in which Drizzle keeps the columns.
    return Object.create(table, { [Symbol.for('drizzle:Columns')]: { value: Object.fromEntries(columns) } })
  }

  override sqlToQuery(given: SQL): QueryWithTypings {
    const query = super.sqlToQuery(given)
    // `coalesce(…, NULL)` does not change the value. It keeps a default such as 1 from being a bare integer, which in
    // ORDER BY would mean the position of a column.
    const text = query.sql.replaceAll(markerPattern, (_, index) => `coalesce(${this.defaults[Number(index)]}, NULL)`)
    return { ...query, sql: text }
  }

  override buildInsertQuery(config: SQLiteInsertConfig): SQL {
    const table = this.withoutPending(config.table)
    if (table === config.table || Array.isArray(config.values)) return super.buildInsertQuery({ ...config, table })

    // This is an INSERT … SELECT, whose query also yields values for the pending columns. To drop those, wrap the
    // query in a WITH clause that names all its columns, and select only the existing ones. If `tag` is pending:
    //
    //     with selected_rows("id", "tag") as (<the query>) select "id" from selected_rows where true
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

    // If only pending columns were set, no assignment is left, which is invalid SQL. An update that was empty to begin
    // with is invalid too, but that one must fail, as it does with the old code.
    const hasLostAllAssignments = assignments.queryChunks.length === 0 && setsPending
    if (!hasLostAllAssignments) return assignments

    // Assign the last existing column to itself, which changes nothing. In an `UpdateSet`, `{ title: jobs.title }`
    // means "set title to the value of the column title".
    const selfAssignment = Object.fromEntries(writableColumns(existing).slice(-1))
    return super.buildUpdateSet(existing, selfAssignment)
  }

  override buildRelationalQuery(config: Parameters<SQLiteSyncDialect['buildRelationalQuery']>[0]): RelationalQuery {
    const query = super.buildRelationalQuery(config)
    this.selection = query.selection
    return query
  }

  /**
   * Turns the pending columns among the selected fields into SQL expressions. In an outer join, Drizzle concludes that
   * the joined row is missing if its first column is null, and a pending column may be null in every row. Expressions
   * take no part in that test.
   */
  asExpressions(fields: SelectedFieldsOrdered): SelectedFieldsOrdered {
    return fields.map(({ path, field }) => ({
      path,
      field: is(field, Column) && this.isPending(field) ? sql`${field}`.mapWith(field) : field,
    }))
  }

  /**
   * A statement that was built around pending columns is wrong once those columns exist. This makes such a statement
   * throw if it is run after the switch. Any other statement is returned unchanged.
   */
  untilSwitch<Statement extends Record<'run' | 'all' | 'get' | 'values', Method>>(statement: Statement): Statement {
    if (!this.usesPending) return statement

    this.usesPending = false
    const pendingWhenBuilt = this.pending()
    for (const method of ['run', 'all', 'get', 'values'] as const) {
      const run = statement[method].bind(statement)
      Reflect.set(statement, method, (values?: Record<string, unknown>) => {
        if (this.pending() === pendingWhenBuilt) return run(values)
        throw new Error(
          'this statement was prepared before a migration added its columns: prepare it in each command or query',
        )
      })
    }
    return statement
  }

  /**
   * Makes the pending fields in a statement's rows non-enumerable. A command can still read them. But if it returns,
   * emits or stores a whole row, those fields are left out, so the result is the same as on members with the old code.
   */
  hidingPending<Statement extends Record<'all' | 'get', Method>>(
    statement: Statement,
    fields: SelectedFieldsOrdered | undefined,
  ): Statement {
    // An ordinary query lists what it selects in `fields`. A relational query has none, and uses `selection` instead.
    const pendingFields = fields?.filter(({ field }) => this.isPending(field))
    const paths = pendingFields?.map(({ path }) => path) ?? this.pathsIn(this.selection)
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
    return selection.flatMap(({ tsKey: key, field, selection: nested }) => {
      if (this.isPending(field)) return [[key]]
      return this.pathsIn(nested).map((path) => [key].concat(path))
    })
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
