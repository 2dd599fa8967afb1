/**
 * Finds out what can be known about a statement from its text alone.
 *
 * @module
 */
import { refuse } from '../base-connection.ts'
import { foldCase, scanTokens, type Token } from '../statements/sql-tokens.ts'
import { isTableCopy } from '../statements/table-copy.ts'
import { slotsOf, type Slots } from '../interactive/parameters.ts'
import { refusalOfDefinition, refusalOfNames, type AccessContext } from './rules.ts'
import { withSchemaViews } from './schema-views.ts'
import {
  changesNothing,
  kindOf,
  parsePragma,
  verbOf,
  type Pragma,
  type StatementKind,
} from '../interactive/statement-kind.ts'

export interface ParsedStatement extends AccessContext {
  readonly sql: string
  /** The text that SQLite runs. It uses the views that hide Synod's tables, and begins with its first token. */
  readonly nativeSql: string
  /** Whether `nativeSql` uses one of those views. */
  readonly usesViews: boolean
  readonly kind: StatementKind
  /** The first word, or the first one after a WITH clause. */
  readonly verb: string
  readonly slots: Slots
  /** Whether it calls `changes()` or `last_insert_rowid()`. */
  readonly readsCounters: boolean
  readonly hasReturning: boolean
  /** Whether it is an ANALYZE that names no table or index. */
  readonly analyzesAll: boolean
  /** Only for a pragma. */
  readonly pragma: Pragma | undefined
  /** Only for SAVEPOINT, RELEASE and ROLLBACK TO: the name, without its quotes. */
  readonly savepoint: string | undefined
}

export const severalStatements =
  'the SQL contains several statements: use `batch` or `executeMultiple`, or run them one at a time'

/** Throws if the text is refused. This does not check the syntax. */
export function parseStatement(sql: string): ParsedStatement {
  // SQLite would ignore everything after that character.
  if (sql.includes('\0')) throw new Error('the SQL contains a NUL character: pass such a text as an argument')

  const tokens = [...scanTokens(sql)]
  while (tokens.at(-1)?.word === ';') tokens.pop()

  const verb = verbOf(tokens) ?? ''
  const has = (keyword: string): boolean => tokens.some(({ word }) => word === keyword)
  const endsTransaction = verb === 'ROLLBACK' && !has('TO')
  const kind = endsTransaction ? 'other' : kindOf(tokens.length === 0 ? undefined : verb)

  // Only the body of a trigger has semicolons. SQLite finds its end when it prepares the statement.
  if (has(';') && !has('TRIGGER')) throw new Error(severalStatements)

  const isCopy = isTableCopy(tokens)
  const isDefinition = (verb === 'CREATE' && !isCopy) || verb === 'ALTER'
  refuse(isDefinition ? refusalOfDefinition(sql) : refusalOfNames(tokens))

  const pragma = kind === 'pragma' ? parsePragma(tokens) : undefined
  const storesReads = kind === 'write' || isCopy
  const withViews = kind === 'query' || storesReads ? withSchemaViews(sql, tokens) : sql

  return {
    sql,
    nativeSql: withViews.slice(tokens[0]?.start),
    usesViews: withViews !== sql,
    kind,
    verb,
    isRead: changesNothing(kind, pragma),
    storesReads,
    slots: slotsOf(tokens),
    readsCounters: (kind === 'query' || storesReads) && readsCounters(tokens),
    hasReturning: has('RETURNING'),
    analyzesAll: verb === 'ANALYZE' && tokens.length <= 2 && foldCase(tokens[1]?.name ?? 'main') === 'main',
    pragma,
    savepoint: kind === 'savepoint' ? tokens.at(-1)?.name : undefined,
  }
}

function readsCounters(tokens: readonly Token[]): boolean {
  return tokens.some(
    ({ name }, at) =>
      tokens[at + 1]?.word === '(' && tokens[at + 2]?.word === ')' && /^(changes|last_insert_rowid)$/i.test(name),
  )
}
