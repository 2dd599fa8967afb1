/**
 * The rules for a user's SQL. A statement is refused if its result could differ between members, or if it could disturb
 * the other commands in its transaction. There are three checks:
 *
 * - `refusalOfKind` looks at the statement's first word.
 * - `refusalOfAccess` looks at each table, column and function that SQLite's authorizer reports while preparing it.
 * - `refusalOfClauses` looks for forbidden clauses in its text.
 *
 * Each returns the reason for the refusal, or undefined if it has no objection.
 *
 * @module
 */
import { sqliteConstants } from '../../node-sqlite.ts'
import { firstWordOf, tokensOf } from '../../statements/sql-tokens.ts'

/** What a statement is part of: a read, a command (`apply`) or a migration. */
export type Role = 'read' | 'apply' | 'migration'

// The words with which a statement can begin.
const queries = new Set(['SELECT', 'WITH', 'VALUES'])
const writes = new Set(['INSERT', 'REPLACE', 'UPDATE', 'DELETE'])
const schemaChanges = new Set(['CREATE', 'ALTER', 'DROP', 'ANALYZE', 'REINDEX'])
const transactionControl = new Set(['BEGIN', 'COMMIT', 'END', 'ROLLBACK', 'SAVEPOINT', 'RELEASE'])
const otherStatements = new Set(['PRAGMA', 'ATTACH', 'DETACH', 'VACUUM', 'EXPLAIN'])
const readsCannotWrite = 'a read cannot write: propose a command instead'

/**
 * Whether a statement may change the database. In doubt, it returns true. Even a SELECT can write, but only by calling
 * `optimize()` on a full-text (FTS3) table.
 */
export function mayWrite(sql: string): boolean {
  // The first two tests settle the common cases quickly.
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
 * Returns the reason why a clause of the statement is refused. Several commands share one transaction, so no clause may
 * roll that transaction back, or postpone a check until its commit.
 */
export function refusalOfClauses(sql: string): string | undefined {
  // Quoted tokens are masked, so that a keyword inside one does not count.
  const masked = tokensOf(sql).map((word) => (/^['"`[]/.test(word) ? '?' : word))
  const text = ` ${masked.join(' ')} `

  if (/ (INSERT OR|UPDATE OR|ON CONFLICT|RAISE \() ROLLBACK /.test(text))
    return 'the conflict resolution ROLLBACK would undo other commands: use ABORT, and let `apply` throw'

  // This matches DEFERRABLE INITIALLY DEFERRED, unless NOT precedes it. SQLite treats a byte-order mark between words
  // as white space, but the tokenizer leaves it in a word. `\s`, unlike a plain space, matches that mark too.
  if (/(?<!\sNOT\s*)\sDEFERRABLE\s+INITIALLY\s+DEFERRED /.test(text))
    return 'deferred foreign keys are not supported, because a violation could not be traced to its command'
  return undefined
}

/** The functions whose results depend on the SQLite build, or on how long the connection has been open. */
export const localFunctions: ReadonlySet<string> = new Set([
  'total_changes',
  'sqlite_version',
  'sqlite_source_id',
  'sqlite_compileoption_get',
  'sqlite_compileoption_used',
  'fts5_source_id',
])
/**
 * The pragmas that only report something. They are allowed because SQLite runs them by itself, for table-valued
 * functions such as `pragma_table_info`, and inside virtual tables.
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
  /** Deleting a row of these tables changes others, through a foreign key. foreign-keys.ts reads this list. */
  readonly cascading: ReadonlySet<string>
}

/** Returns the reason why this part of a statement is refused. */
export function refusalOfAccess(access: Access, role: Role, tables: SpecialTables): string | undefined {
  const codes = sqliteConstants()
  const { action, first, second, database, inside } = access

  // Synod's own triggers may do anything.
  if (isReserved(inside)) return undefined

  // Tools that inspect the schema ask for the columns of every table, including Synod's own. So this comes before the
  // check for reserved names.
  if (role === 'read' && action === codes.SQLITE_PRAGMA && reportingPragmas.test(first)) return undefined

  // Names that begin with `synod_` are reserved, except for columns.
  const isSecondAColumn = action === codes.SQLITE_READ || action === codes.SQLITE_UPDATE
  const reserved = [first, isSecondAColumn ? '' : second].find(isReserved)
  if (reserved !== undefined) return `${reserved}: names that begin with synod_ are reserved`

  switch (action) {
    case codes.SQLITE_PRAGMA:
      return reportingPragmas.test(first) ? undefined : `PRAGMA ${first} is not allowed in a replicated database`
    case codes.SQLITE_FUNCTION:
      return role !== 'read' && localFunctions.has(second) ? onlyInRead(`${second}()`) : undefined
    case codes.SQLITE_READ:
      // `dbstat` and the `pragma_…` tables describe this member's own file and connection.
      return role === 'apply' && /^(dbstat|pragma_\w+)$/.test(first) ? onlyInRead(first) : undefined
    case codes.SQLITE_INSERT:
    case codes.SQLITE_UPDATE:
    case codes.SQLITE_DELETE: {
      // Every temporary object is created by an insert into the temporary schema.
      if (database === 'temp' && action === codes.SQLITE_INSERT)
        return 'temporary tables, views and triggers are not allowed, because a restart would lose them'

      // SQLite reports writes to these tables even for some queries, so they do not count as writes of a read.
      const isInternalTable = first === 'sqlite_master' || tables.shadows.has(first)
      return role === 'read' && !isInternalTable ? readsCannotWrite : undefined
    }
    default:
      return undefined
  }
}

export function isReserved(name: string): boolean {
  return name.startsWith('synod_')
}

function onlyInRead(what: string): string {
  return `${what} is allowed only in a read, because its result can differ between members`
}
