/**
 * The rules for the SQL of a `libsql` machine. A statement is refused if its effect could differ between members, or if
 * it could reach Synod's own tables and functions. Each function returns the reason, or undefined if it has none.
 *
 * SQLite's authorizer reports the tables and functions that a statement uses. But it misses some, such as those in a
 * column's default, so the statement's text is checked too.
 *
 * @module
 */
import { sqliteConstants } from '../../sqlite/node-sqlite.ts'
import { isDateFunction, refusalOfTimeZone } from '../../sqlite/commands/statements/functions.ts'
import { isReserved, localFunctions, type Access } from '../../sqlite/commands/statements/sql-rules.ts'
import { foldCase, scanTokens, type Token } from '../../sqlite/statements/sql-tokens.ts'
import { isNativePragma } from '../sql/pragmas.ts'
import { hasStandIn, isSchemaView } from './schema-views.ts'

/** The functions that not even a query may call. */
const refusedFunctions = new Map([
  [
    'total_changes',
    "total_changes() is not supported, because all clients share a member's connection: add up `rowsAffected` instead",
  ],
  ['optimize', "optimize() writes from within a query: use `INSERT INTO t(t) VALUES ('optimize')` instead"],
  [
    'fts3_tokenizer',
    'fts3_tokenizer() is not supported, because it deals in memory addresses: use a built-in tokenizer',
  ],
])

/** The modules of virtual tables whose contents depend only on the database's rows. */
const replicableModules = /^(fts[345]|fts5vocab|fts4aux|fts3tokenize|rtree(_i32)?|geopoly)$/

/** The table-valued pragmas whose rows depend only on the definition of one table or index. */
const replicablePragmas = /^pragma_((table|index)_x?info|index_list|foreign_key_list)$/

/** Whether SQLite provides a table of this name, without its being in the schema. */
function isBuiltInTable(name: string): boolean {
  if (!name.startsWith('pragma_')) return name === 'dbstat'
  return hasStandIn(name) || isNativePragma({ name: name.slice('pragma_'.length), value: undefined })
}

/** Whether this table describes the member's own file or connection. */
function isLocalTable(name: string): boolean {
  return isBuiltInTable(name) && !replicablePragmas.test(name)
}

const timeZoneAdvice = ": store UTC, and convert it in a query or in the application's code"

/** Finds the uses of a reserved name that the authorizer would miss. */
export function refusalOfNames(tokens: readonly Token[]): string | undefined {
  for (const [at, token] of tokens.entries()) {
    if (!/^(?:synod|pragma_|dbstat)/i.test(token.name)) continue

    const name = foldCase(token.name)
    const before = wordsOf(tokens.slice(Math.max(0, at - 6), at))
    const after = wordsOf(tokens.slice(at + 1, at + 3))

    // A user's table would take the place of the built-in one, in Synod's own queries too.
    const isNewName = /(RENAME TO|CREATE( VIRTUAL)? (TABLE|VIEW)|NOT EXISTS)( \S+ \.)?$/.test(before)
    if (isNewName && isBuiltInTable(name)) return `${name} is one of SQLite's own tables: choose another name`

    // The shadow tables of a virtual table begin with its name and an underscore.
    if (before.endsWith('RENAME TO') && isReserved(`${name}_`)) return reservedName(name)

    // This is a call of one of Synod's functions, or a common table expression that poses as one of its views.
    const isCalledOrDefined = /^(\(|AS (\(|NOT|MATERIALIZED))/.test(after)
    const isNotLookedUp = /(REFERENCES|TRIGGER( IF EXISTS)?( \S+ \.)?)$/.test(before)
    if (isReserved(name) && (isCalledOrDefined || isNotLookedUp)) return reservedName(name)
  }
  return undefined
}

function wordsOf(tokens: readonly Token[]): string {
  return tokens.map(({ word }) => word).join(' ')
}

/** Checks a CREATE or ALTER statement for the parts that SQLite stores, and evaluates only in later statements. */
export function refusalOfDefinition(sql: string): string | undefined {
  const tokens = [...scanTokens(sql)]
  const type = tokens.slice(1, 3).find(({ word }) => word !== 'UNIQUE')?.word
  const readsTables = type === 'VIEW' || type === 'TRIGGER' || type === 'VIRTUAL'

  for (const [at, token] of tokens.entries()) {
    const name = foldCase(token.name)
    const isCall = tokens[at + 1]?.word === '('
    if (isCall && (localFunctions.has(name) || name === 'fts3_tokenizer')) return onlyInQuery(`${name}()`)

    if (readsTables && (hasStandIn(name) || isLocalTable(name)))
      return `a view, a trigger or a virtual table cannot read ${name}, which differs between members: query it directly`
  }

  if (!readsTables && storesDateFunction(tokens, type === 'INDEX'))
    return (
      "date functions are not supported in an index or a generated column, where the value 'now' would corrupt data: " +
      'store the date in an ordinary column'
    )

  // A view is evaluated only when it is read, so queries can still use one that depends on the time zone.
  const timeZoneReason = type === 'VIEW' ? undefined : refusalOfTimeZone(sql)
  return timeZoneReason === undefined ? refusalOfNames(tokens) : timeZoneReason + timeZoneAdvice
}

/** Whether an index, or a generated column of a table, calls a date function. Such a column is written `AS (…)`. */
function storesDateFunction(tokens: readonly Token[], isIndex: boolean): boolean {
  // For each open parenthesis, whether it is part of such an expression.
  const enclosing: boolean[] = []
  let hasSeenColumns = false

  for (const [at, { word, name }] of tokens.entries()) {
    const isInExpression = enclosing.at(-1) ?? (isIndex && hasSeenColumns)
    if (word === '(') enclosing.push(isIndex || isInExpression || tokens[at - 1]?.word === 'AS')
    if (word === ')') enclosing.pop()
    hasSeenColumns ||= word === '('

    const isCall = tokens[at + 1]?.word === '(' || word.startsWith('CURRENT_')
    if (isInExpression && isCall && isDateFunction(foldCase(name))) return true
  }
  return false
}

/** What the rules need to know about the statement to which an `Access` belongs. */
export interface AccessContext {
  /** Whether what the statement reads can end up in the database. */
  readonly storesReads: boolean
  /** Whether the statement leaves the database as it is. */
  readonly isRead: boolean
}

export function refusalOfAccess(access: Access, context: AccessContext): string | undefined {
  const codes = sqliteConstants()
  const { action, first, second, database, inside } = access

  // Synod's own triggers and views may do anything. Its triggers are also dropped together with their table.
  if (isReserved(inside) || action === codes.SQLITE_DROP_TEMP_TRIGGER) return undefined

  if (action === codes.SQLITE_READ) return refusalOfRead(access, context)
  if (action === codes.SQLITE_PRAGMA) {
    const isNative = isNativePragma({ name: first, value: second === '' ? undefined : second })
    return isNative ? undefined : `this form of PRAGMA ${first} is not supported: run it as a statement of its own`
  }

  // The second name of an update is a column, which may have any name.
  const reserved = [first, action === codes.SQLITE_UPDATE ? '' : second].find(isReserved)
  if (reserved !== undefined) return reservedName(reserved)

  if (action === codes.SQLITE_FUNCTION) {
    const isLocal = !context.isRead && localFunctions.has(second)
    return refusedFunctions.get(second) ?? (isLocal ? onlyInQuery(`${second}()`) : undefined)
  }

  if (action === codes.SQLITE_CREATE_VTABLE && !replicableModules.test(second))
    return `a virtual table of the module ${second} cannot be replicated: use fts5, fts4, rtree or geopoly`

  // Every temporary object is created by an insert into the temporary schema.
  if (action === codes.SQLITE_INSERT && database === 'temp')
    return (
      'temporary tables, views and triggers are not supported, because only this member would have them: use a WITH ' +
      'clause, or an ordinary table that you drop afterward'
    )
  return undefined
}

function refusalOfRead({ first: table, second: column }: Access, { storesReads }: AccessContext): string | undefined {
  if (isReserved(table)) return isSchemaView(table) ? undefined : reservedName(table)
  if (!storesReads) return undefined

  // SQLite itself finds a row of `sqlite_master` by its rowid, when it creates a table or connects to a virtual one.
  const isUnfilteredSchema = table === 'sqlite_temp_master' || (table === 'sqlite_master' && column !== 'rowid')
  return isUnfilteredSchema || isLocalTable(table) ? onlyInQuery(table) : undefined
}

function reservedName(name: string): string {
  return `${name}: names that begin with synod_ are reserved, except for columns. Choose another name`
}

function onlyInQuery(what: string): string {
  return (
    `${what} is allowed only in a query, because its result can differ between members: select it first, and pass the ` +
    'result as an argument'
  )
}
