/**
 * Rewrites a query so that its own text has the definitions of the views that it reads, as common table expressions
 * (CTEs). With a view `v` on a table `t`, the query `SELECT v.x FROM v` becomes:
 *
 *     WITH "main.v" (x) AS (SELECT x FROM main.t) SELECT v.x FROM "main.v" AS v
 *
 * Each table in a definition gets its schema, so that neither a temporary table nor one of the query's CTEs hides it.
 *
 * @module
 */
import { present } from '../../../core/index.ts'
import { foldCase, scanTokens, type Token } from '../../../sqlite/statements/sql-tokens.ts'
import { identifier } from '../../../sqlite/tables.ts'
import { keptColumnNames } from './counter-calls.ts'
import type { Database } from './database.ts'
import { tableReferences, type TableReference } from './table-references.ts'
import { withEdits, type Edit } from './text-edits.ts'

type Schema = 'main' | 'temp'

interface View {
  readonly schema: Schema
  readonly name: string
  /** Its CREATE statement. */
  readonly sql: string
}

interface Catalog {
  /** The keys have the form `schema.name`. All names are in lower case. */
  readonly views: Map<string, View>
  readonly temporaryNames: Set<string>
  /** The views that the rewritten texts read. */
  readonly used: Set<View>
}

const catalogSql = `SELECT 'main', type, name, sql FROM sqlite_master WHERE type = 'view'
  UNION ALL SELECT 'temp', type, name, sql FROM sqlite_temp_master WHERE type IN ('table', 'view')`

/** After a table in a FROM clause, any other word begins an alias. */
const endsOfTable = new Set([
  ...', ) ; ON USING NOT JOIN CROSS FULL INNER LEFT NATURAL OUTER RIGHT'.split(' '),
  ...'WHERE GROUP HAVING ORDER LIMIT UNION INTERSECT EXCEPT'.split(' '),
])

/** SQLite must have accepted the query on this connection. The result's columns may have other names. */
export function withViewsExpanded(query: string, db: Database): string {
  const catalog = catalogOf(db)
  const resolved = withNamesResolved(query, 'temp', catalog)

  // The loop also visits the views that it adds. Like a view, each CTE is evaluated for each use.
  const ctes: string[] = []
  for (const view of catalog.used) {
    const body = withNamesResolved(bodyOf(view), view.schema, catalog)
    ctes.push(`${cteNameOf(view)} (${columnListOf(view, db)}) AS NOT MATERIALIZED (${body})`)
  }
  return withCtes(ctes, resolved)
}

function catalogOf(db: Database): Catalog {
  const temporaryNames = new Set(['sqlite_temp_master', 'sqlite_temp_schema'])
  const catalog: Catalog = { views: new Map(), temporaryNames, used: new Set() }

  for (const row of db.rows(catalogSql)) {
    const [schema, type, name, sql] = row as [Schema, string, string, string]
    if (type === 'view') catalog.views.set(`${schema}.${foldCase(name)}`, { schema, name, sql })
    if (schema === 'temp') temporaryNames.add(foldCase(name))
  }
  return catalog
}

function cteNameOf({ schema, name }: View): string {
  return identifier(`${schema}.${name}`)
}

/** The statement has the form `CREATE VIEW name [(columns)] AS body`. */
function bodyOf({ sql }: View): string {
  const tokens = [...scanTokens(sql)].filter(({ word }) => word !== ';')
  const keyword = tokens.find(({ word }) => word === 'AS')

  // A semicolon or a comment at the end would be in the way of the closing parenthesis.
  return sql.slice(present(keyword, 'a view has a body').end, tokens.at(-1)?.end)
}

/** The names may come from the text that is about to change. */
function columnListOf({ schema, name }: View, db: Database): string {
  const statement = db.prepare(`SELECT * FROM ${schema}.${identifier(name)}`)
  statement.close()
  return statement.columns.map((column) => identifier(column)).join(', ')
}

/** Makes a query read the CTEs in place of views. `firstSchema` is where SQLite would first look for its names. */
function withNamesResolved(query: string, firstSchema: Schema, { views, temporaryNames, used }: Catalog): string {
  const tokens = [...scanTokens(query)]
  const edits: Edit[] = [...keptColumnNames(query, tokens)]

  // A view keeps its name only if a column refers to that, because `main.v` and `temp.v` cannot both keep theirs.
  const qualifiers = tokens.filter((_, at) => tokens[at + 1]?.word === '.' && tokens[at - 1]?.word !== '.')
  const qualifierNames = new Set(qualifiers.map(({ name }) => foldCase(name)))
  const keepsName = ({ name }: View): boolean => qualifierNames.has(foldCase(name))

  for (const reference of tableReferences(tokens)) {
    const schema = reference.schema ?? (temporaryNames.has(reference.name) ? firstSchema : 'main')
    const view = views.get(`${schema}.${reference.name}`)
    const { start } = present(tokens[reference.first], 'a reference has a token')

    if (view !== undefined) {
      used.add(view)
      edits.push(replacedView(tokens, reference, view, keepsName(view)))
    } else if (reference.schema === undefined) edits.push({ start, end: start, text: ` ${schema}.` })
  }

  // A CTE has no schema, so a column of the form `main.v.x` must lose it.
  for (const [at, { name, start }] of tokens.entries()) {
    const table = tokens[at + 2]
    const isColumn = table !== undefined && tokens[at + 1]?.word === '.' && tokens[at + 3]?.word === '.'
    const view = isColumn ? views.get(foldCase(`${name}.${table.name}`)) : undefined
    if (!isColumn || view === undefined) continue

    edits.push({ start, end: table.end, text: ` ${keepsName(view) ? identifier(view.name) : cteNameOf(view)}` })
  }
  return withEdits(query, edits)
}

/** With `keepsName`, the view's name becomes its alias, unless it has one. */
function replacedView(tokens: readonly Token[], reference: TableReference, view: View, keepsName: boolean): Edit {
  let { first, last } = reference

  // SQLite would forget an alias inside the parentheses of `FROM t, (v)`.
  while (tokens[first - 1]?.word === '(' && tokens[last + 1]?.word === ')') {
    first--
    last++
  }

  const next = tokens[last + 1]?.word ?? ';'
  const beginsWindow = next === 'WINDOW' && tokens[last + 3]?.word === 'AS'
  const needsAlias = keepsName && tokens[first - 1]?.word !== 'IN' && (endsOfTable.has(next) || beginsWindow)
  const alias = needsAlias ? `AS ${identifier(view.name)} ` : ''

  return { start: tokens[first]?.start ?? 0, end: tokens[last]?.end ?? 0, text: ` ${cteNameOf(view)} ${alias}` }
}

/** If the query begins with a WITH clause, the CTEs join that. */
function withCtes(ctes: readonly string[], query: string): string {
  if (ctes.length === 0) return query

  const [first, second] = scanTokens(query)
  if (first?.word !== 'WITH') return `WITH ${ctes.join(', ')} ${query.slice(first?.start)}`

  const { end } = second?.word === 'RECURSIVE' ? second : first
  return `${query.slice(0, end)} ${ctes.join(', ')}, ${query.slice(end)}`
}
