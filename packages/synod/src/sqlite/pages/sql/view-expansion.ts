/**
 * Rewrites a query so that its own text has the definitions of the schema's views, as common table expressions (CTEs).
 * With a view `v`, the query `SELECT x FROM v` becomes:
 *
 *     WITH "main.v" AS (definition) SELECT * FROM (WITH v AS (SELECT * FROM "main.v") SELECT * FROM (SELECT x FROM v))
 *
 * The inner WITH says what the names in one text mean. Each definition gets its own, because a temporary object hides a
 * main one from the query and from temporary views, but not from main views. SQLite ignores a CTE that nothing reads.
 *
 * @module
 */
import { present } from '../../../core/index.ts'
import { foldCase, scanTokens, type Token } from '../../statements/sql-tokens.ts'
import { identifier } from '../../tables.ts'
import type { Database } from './database.ts'
import { withEdits, type Edit } from './text-edits.ts'

type Schema = 'main' | 'temp'

interface Catalog {
  /** Each view's schema and CREATE statement, by its name in the form `schema.name`. All names are in lower case. */
  readonly views: Map<string, { readonly schema: Schema; readonly sql: string }>
  readonly temporaryNames: Set<string>
}

const catalogSql = `SELECT 'main', type, name, sql FROM sqlite_master WHERE type = 'view'
  UNION ALL SELECT 'temp', type, name, sql FROM sqlite_temp_master WHERE type IN ('table', 'view')`

/** SQLite must have accepted the query on this connection. The result's columns may have other names. */
export function withViewsExpanded(query: string, db: Database): string {
  const catalog = catalogOf(db)

  const definitions = [...catalog.views].map(([fullName, { schema, sql }]) => {
    const { columnList, body } = partsOfView(sql)
    return cte(identifier(fullName) + columnList, withNamesResolved(body, schema, catalog))
  })
  return withCtes(definitions, withNamesResolved(query, 'temp', catalog))
}

function catalogOf(db: Database): Catalog {
  const catalog: Catalog = { views: new Map(), temporaryNames: new Set() }

  for (const row of db.rows(catalogSql)) {
    const [schema, type, name, sql] = row as [Schema, string, string, string]
    if (type === 'view') catalog.views.set(`${schema}.${foldCase(name)}`, { schema, sql })
    if (schema === 'temp') catalog.temporaryNames.add(foldCase(name))
  }
  return catalog
}

/** The statement has the form `CREATE VIEW name [(columns)] AS body`. */
function partsOfView(sql: string): { columnList: string; body: string } {
  const tokens = [...scanTokens(sql)]
  const keyword = present(
    tokens.find(({ word }) => word === 'AS'),
    'a view has a body',
  )
  const opening = tokens.find(({ word, start }) => word === '(' && start < keyword.start)

  return { columnList: sql.slice(opening?.start ?? keyword.start, keyword.start), body: sql.slice(keyword.end) }
}

/** Makes a query read the CTEs in place of views. `firstSchema` is where SQLite would first look for its names. */
function withNamesResolved(query: string, firstSchema: Schema, { views, temporaryNames }: Catalog): string {
  const tokens = [...scanTokens(query)].filter(({ word }) => word !== ';')
  const fullNameOf = (name: string): string => `${temporaryNames.has(name) ? firstSchema : 'main'}.${name}`

  const ctes: string[] = []
  for (const name of new Set(tokens.map((token) => foldCase(token.name)))) {
    const isHidden = firstSchema === 'main' && temporaryNames.has(name)
    if (views.has(fullNameOf(name))) ctes.push(cte(identifier(name), `SELECT * FROM ${identifier(fullNameOf(name))}`))
    else if (isHidden) ctes.push(cte(identifier(name), `SELECT * FROM main.${identifier(name)}`))
  }

  // A name with a schema never means a CTE. The short name is better where it will do, because columns may refer to it.
  const edits: Edit[] = []
  for (const { schema, object } of qualifiedNames(tokens)) {
    const name = foldCase(object.name)
    const fullName = `${foldCase(schema.name)}.${name}`
    const text = identifier(fullName === fullNameOf(name) ? name : fullName)
    if (views.has(fullName)) edits.push({ start: schema.start, end: object.end, text })
  }

  // A semicolon or a comment at the end would be in the way of the closing parenthesis.
  return withCtes(ctes, withEdits(query.slice(0, tokens.at(-1)?.end), edits))
}

function* qualifiedNames(tokens: readonly Token[]): Generator<{ schema: Token; object: Token }> {
  for (const [at, schema] of tokens.entries()) {
    const object = tokens[at + 2]
    if (tokens[at + 1]?.word === '.' && object !== undefined) yield { schema, object }
  }
}

/** Like a view, it is evaluated for each use. */
function cte(name: string, query: string): string {
  return `${name} AS NOT MATERIALIZED (${query})`
}

function withCtes(ctes: readonly string[], query: string): string {
  return ctes.length === 0 ? query : `WITH ${ctes.join(', ')} SELECT * FROM (${query})`
}
