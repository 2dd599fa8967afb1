/**
 * The rules for the SQL of a `libsql` machine. A statement is refused if its effect could differ between members, or if
 * it could reach Synod's own tables and functions. Each function returns the reason, or undefined if it has none.
 *
 * SQLite's authorizer reports the tables and functions that a statement uses. But it misses some, such as those in a
 * column's default, so the statement's text is checked too.
 *
 * @module
 */
import { nodeSqlite } from '../node-sqlite.ts'
import { refusalOfTimeZone } from '../statements/functions.ts'
import { isReserved, localFunctions, type Access } from '../statements/sql-rules.ts'
import { foldCase, scanTokens, type Token } from '../statements/sql-tokens.ts'
import { isNativePragma } from './pragmas.ts'
import { hasStandIn, isSchemaView } from './schema-views.ts'

const attachReason =
  'ATTACH and DETACH are not supported, because only one database is replicated: keep all tables in this database, or ' +
  'create a second client'
const controlReason = 'this statement cannot run inside a batch or a transaction: use `commit()` or `rollback()`'

/** The statements that never run, by their first word. */
const refusedVerbs = new Map([
  ['ATTACH', attachReason],
  ['DETACH', attachReason],
  [
    'VACUUM',
    'VACUUM is not supported, because each member manages its own file and frees unused space by itself: remove the ' +
      'statement, or use `backup` to get a compact copy',
  ],
  ['BEGIN', 'cannot start a transaction within a transaction'],
  ['COMMIT', controlReason],
  ['END', controlReason],
  ['ROLLBACK', controlReason],
])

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

/** Whether this table describes the member's own file or connection. */
function isLocalTable(name: string): boolean {
  return name === 'dbstat' || (name.startsWith('pragma_') && !replicablePragmas.test(name))
}

export const timeZoneAdvice = ": store UTC, and convert it in a query or in the application's code"

export function refusalOfVerb(verb: string): string | undefined {
  return refusedVerbs.get(verb)
}

/**
 * Finds the uses of a reserved name that the authorizer would miss: a call of one of Synod's functions, a common table
 * expression that poses as one of its views, and a name that is not looked up while the statement is prepared.
 */
export function refusalOfNames(tokens: readonly Token[]): string | undefined {
  for (const [at, { name }] of tokens.entries()) {
    if (!/^synod_/i.test(name)) continue

    const wordsOf = (from: number, to: number): string =>
      tokens
        .slice(Math.max(0, from), to)
        .map(({ word }) => word)
        .join(' ')
    const isCalledOrDefined = /^(\(|AS (\(|NOT|MATERIALIZED))/.test(wordsOf(at + 1, at + 3))
    const isReferredTo = /(RENAME TO|REFERENCES|TRIGGER( IF EXISTS)?( \S+ \.)?)$/.test(wordsOf(at - 5, at))
    if (isCalledOrDefined || isReferredTo) return reservedName(name)
  }
  return undefined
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

    if (readsTables && (hasStandIn(name) || name === 'dbstat' || isLocalPragmaTable(name)))
      return `a view, a trigger or a virtual table cannot read ${name}, which differs between members: query it directly`
  }

  // A view is evaluated only when it is read, so queries can still use one that depends on the time zone.
  const timeZoneReason = type === 'VIEW' ? undefined : refusalOfTimeZone(sql)
  return timeZoneReason === undefined ? refusalOfNames(tokens) : timeZoneReason + timeZoneAdvice
}

/** Unlike `isLocalTable`, this leaves alone a column that merely has a name such as `pragma_id`. */
function isLocalPragmaTable(name: string): boolean {
  return isLocalTable(name) && isNativePragma({ name: name.slice('pragma_'.length), value: undefined })
}

/** What the rules need to know about the statement to which an `Access` belongs. */
export interface AccessContext {
  /** Whether what the statement reads can end up in the database. */
  readonly storesReads: boolean
  /** Whether the statement leaves the database as it is. */
  readonly isRead: boolean
}

export function refusalOfAccess(access: Access, context: AccessContext): string | undefined {
  const codes = nodeSqlite().constants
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
