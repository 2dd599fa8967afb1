/**
 * The rules for a user's SQL, and the small tokenizer that they need. `Connection` refuses a statement that could
 * differ between members or disturb other commands, at three points: by its first word (`refusalOfKind`), by what
 * SQLite's authorizer reports while preparing it (`refusalOfAccess`), and by its clauses (`refusalOfClauses`).
 * Each of these returns the reason, or undefined if it has no objection.
 *
 * @module
 */
import { nodeSqlite } from './node-sqlite.ts'

/** What a statement is part of: a read, a command (`apply`) or a migration. */
export type Role = 'read' | 'apply' | 'migration'

const comment = /--[^\n]*|\/\*[^]*?(?:\*\/|$)/
const quoted = /'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]/
/** Matches a comment (group 1), a quoted text or name (group 2), a word, or any other character. */
const token = new RegExp(`(${comment.source})|(${quoted.source})|[\\w$\\u0080-\\uffff]+|\\S`, 'g')

/** Splits SQL into tokens. Comments are dropped, and words that are not quoted are in upper case. */
export function tokensOf(sql: string): string[] {
  const tokens: string[] = []
  for (const [text, commentText, quotedText] of sql.matchAll(token)) {
    if (commentText === undefined) tokens.push(quotedText ?? text.toUpperCase())
  }
  return tokens
}

/** Returns the first word in upper case, or undefined if there is no statement. */
export function firstWordOf(sql: string): string | undefined {
  for (const [text, commentText] of sql.matchAll(token))
    if (commentText === undefined && text !== ';') return text.toUpperCase()
  return undefined
}

/** Returns the tokens of the first statement up to a semicolon, where they start, and the length through that semicolon. */
export function leadingTokensOf(sql: string): { tokens: string[]; start: number; length: number } {
  const tokens: string[] = []
  let start = 0

  for (const { 0: text, 1: commentText, index } of sql.matchAll(token)) {
    if (tokens.length === 0) start = index
    else if (text === ';') return { tokens, start, length: index + 1 }
    if (commentText === undefined && text !== ';') tokens.push(text.toUpperCase())
  }
  return { tokens, start, length: sql.length }
}

/** Some editors begin a file with a byte-order mark. */
export function withoutByteOrderMark(sql: string): string {
  return sql.replace(/^\uFEFF/, '')
}

/** The parameters that a statement needs. */
export interface Placeholders {
  /** The minimum number of positional parameters. */
  readonly positional: number
  /** The named parameters, with their prefixes. */
  readonly names: readonly string[]
}

const placeholderOrToken = new RegExp(`\\?\\d*|[:@][\\w$\\u0080-\\uffff]+|${token.source}`, 'g')

export function placeholdersOf(sql: string): Placeholders {
  const found = sql.match(placeholderOrToken) ?? []
  const numbered = new Set(found.filter((text) => /^\?\d/.test(text)))
  return {
    positional: Math.max(found.filter((text) => text === '?').length, numbered.size),
    names: found.filter((text) => /^[:@$]./.test(text)),
  }
}

const queries = new Set(['SELECT', 'WITH', 'VALUES'])
const writes = new Set(['INSERT', 'REPLACE', 'UPDATE', 'DELETE'])
const schemaChanges = new Set(['CREATE', 'ALTER', 'DROP', 'ANALYZE', 'REINDEX'])
const transactionControl = new Set(['BEGIN', 'COMMIT', 'END', 'ROLLBACK', 'SAVEPOINT', 'RELEASE'])
const otherStatements = new Set(['PRAGMA', 'ATTACH', 'DETACH', 'VACUUM', 'EXPLAIN'])
const readsCannotWrite = 'a read cannot write: propose a command instead'

/**
 * Whether a statement may change the database. It errs toward true, and is quick for a query that begins with SELECT.
 * `optimize()` of FTS3 is the only function that writes.
 */
export function mayWrite(sql: string): boolean {
  if (/^\s*(?:insert|update|delete|replace)/i.test(sql)) return true
  if (/^\s*select\b/i.test(sql)) return /\boptimize\b/i.test(sql)
  return /\b(?:insert|update|delete|replace|optimize)\b/i.test(sql)
}

/** Returns the reason why the first statement in `sql` is refused, as far as its first word tells. */
export function refusalOfKind(sql: string, role: Role): string | undefined {
  const word = firstWordOf(sql)
  if (word === undefined) return 'the SQL contains no statement'

  if (queries.has(word) || (word === 'EXPLAIN' && role === 'read')) return undefined
  if (writes.has(word)) return role === 'read' ? readsCannotWrite : undefined
  if (schemaChanges.has(word)) return role === 'migration' ? undefined : `${word} is allowed only in a migration`
  if (transactionControl.has(word))
    return `${word} is not allowed: each command and migration is atomic already, and is rolled back if it throws`
  if (!otherStatements.has(word)) return `syntax error: a statement cannot begin with ${word}`
  return `a statement that begins with ${word} is not allowed in a replicated database`
}

/**
 * Returns the reason why a clause of the statement is refused. Several commands share one transaction, so nothing may
 * end it, or be postponed until its end.
 */
export function refusalOfClauses(sql: string): string | undefined {
  // Quoted tokens are masked, so that a keyword inside one does not count.
  const masked = tokensOf(sql).map((word) => (/^['"`[]/.test(word) ? '?' : word))
  const text = ` ${masked.join(' ')} `

  if (/ (INSERT OR|UPDATE OR|ON CONFLICT|RAISE \() ROLLBACK /.test(text))
    return 'the conflict resolution ROLLBACK would undo other commands: use ABORT, and let `apply` throw'

  // SQLite takes a byte order mark for white space, as `\s` does.
  if (/(?<!\sNOT\s*)\sDEFERRABLE\s+INITIALLY\s+DEFERRED /.test(text))
    return 'deferred foreign keys are not supported, because a violation could not be traced to its command'
  return undefined
}

/** The functions whose results depend on the SQLite build, or on how long the connection has been open. */
const localFunctions = new Set([
  'total_changes',
  'sqlite_version',
  'sqlite_source_id',
  'sqlite_compileoption_get',
  'sqlite_compileoption_used',
  'fts5_source_id',
])
/**
 * The pragmas that only report. Table-valued functions such as `pragma_table_info` run them, and so do virtual tables.
 */
const reportingPragmas = /^(data_version|page_size|quick_check|integrity_check|(table|index|foreign_key)_\w+)$/

/** What SQLite's authorizer reports about one part of a statement. */
export interface Access {
  /** A code such as `SQLITE_READ`, on which the meaning of the two names depends. */
  readonly action: number
  /** Usually a table, or the name of a pragma. */
  readonly first: string
  /** For example a column, a function, or the table of an index. */
  readonly second: string
  readonly database: string
  /** The trigger or view that contains this part. */
  readonly inside: string
}

/** The tables that need special treatment. */
export interface SpecialTables {
  /**
   * The tables in which virtual tables keep their data. A virtual table prepares writes to them even for a query, so a
   * read may seem to write them. SQLite itself refuses direct writes.
   */
  readonly shadows: ReadonlySet<string>
  /** Deleting a row of these changes other tables, through a foreign key. */
  readonly cascading: ReadonlySet<string>
}

/** Returns the reason why this part of a statement is refused. */
export function refusalOfAccess(access: Access, role: Role, tables: SpecialTables): string | undefined {
  const codes = nodeSqlite().constants
  const { action, first, second, database, inside } = access

  // Synod's own triggers may do anything.
  if (isReserved(inside)) return undefined

  // Tools that inspect the schema ask for the columns of every table.
  if (role === 'read' && action === codes.SQLITE_PRAGMA && reportingPragmas.test(first)) return undefined

  // A column may have any name.
  const isSecondAColumn = action === codes.SQLITE_READ || action === codes.SQLITE_UPDATE
  const reserved = [first, isSecondAColumn ? '' : second].find(isReserved)
  if (reserved !== undefined) return `${reserved}: names that begin with synod_ are reserved`

  switch (action) {
    case codes.SQLITE_PRAGMA:
      return reportingPragmas.test(first) ? undefined : `PRAGMA ${first} is not allowed in a replicated database`
    case codes.SQLITE_FUNCTION:
      return role !== 'read' && localFunctions.has(second) ? onlyInRead(`${second}()`) : undefined
    case codes.SQLITE_READ:
      return role === 'apply' && /^(dbstat|pragma_\w+)$/.test(first) ? onlyInRead(first) : undefined
    case codes.SQLITE_INSERT:
    case codes.SQLITE_UPDATE:
    case codes.SQLITE_DELETE:
      // Every temporary object is created by an insert into the temporary schema.
      if (database === 'temp' && action === codes.SQLITE_INSERT)
        return 'temporary tables, views and triggers are not allowed, because a restart would lose them'
      return role === 'read' && first !== 'sqlite_master' && !tables.shadows.has(first) ? readsCannotWrite : undefined
    default:
      return undefined
  }
}

function isReserved(name: string): boolean {
  return name.startsWith('synod_')
}

function onlyInRead(what: string): string {
  return `${what} is allowed only in a read, because its result can differ between members`
}
