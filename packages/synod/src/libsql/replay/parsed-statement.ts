/**
 * Finds out what can be known about a statement from its text alone.
 *
 * @module
 */
import { refuse } from '../../sqlite/commands/base-connection.ts'
import { foldCase } from '../../sqlite/statements/sql-tokens.ts'
import { isTableCopy } from '../../sqlite/commands/statements/table-copy.ts'
import { tokensOfOne } from '../sql/one-statement.ts'
import { slotsOf, type Slots } from '../sql/parameters.ts'
import { refusalOfDefinition, refusalOfNames, type AccessContext } from './rules.ts'
import { withSchemaViews } from './schema-views.ts'
import { kindOf, parsePragma, verbOf, type Pragma, type StatementKind } from '../../sqlite/statements/statement-kind.ts'

export interface ParsedStatement extends AccessContext {
  readonly sql: string
  /** The text that SQLite runs. It uses the views that hide Synod's tables, and begins with its first token. */
  readonly nativeSql: string
  readonly kind: StatementKind
  /** The first word, or the first one after a WITH clause. */
  readonly verb: string
  readonly slots: Slots
  readonly hasReturning: boolean
  /** Whether it is an ANALYZE that names no table or index. */
  readonly analyzesAll: boolean
  /** Only for a pragma. */
  readonly pragma: Pragma | undefined
  /** Only for SAVEPOINT, RELEASE and ROLLBACK TO: the name, without its quotes. */
  readonly savepoint: string | undefined
}

/** Throws if the text is refused. This does not check the syntax. */
export function parseStatement(sql: string): ParsedStatement {
  const tokens = tokensOfOne(sql)
  const verb = verbOf(tokens) ?? ''
  const has = (keyword: string): boolean => tokens.some(({ word }) => word === keyword)
  const endsTransaction = verb === 'ROLLBACK' && !has('TO')
  const kind = endsTransaction ? 'other' : kindOf(tokens.length === 0 ? undefined : verb)

  const isCopy = isTableCopy(tokens)
  const isDefinition = (verb === 'CREATE' && !isCopy) || verb === 'ALTER'
  refuse(isDefinition ? refusalOfDefinition(sql) : refusalOfNames(tokens))

  const pragma = kind === 'pragma' ? parsePragma(tokens) : undefined
  const storesReads = kind === 'write' || isCopy
  const withViews = kind === 'query' || storesReads ? withSchemaViews(sql, tokens) : sql

  return {
    sql,
    nativeSql: withViews.slice(tokens[0]?.start),
    kind,
    verb,
    isRead: changesNothing(kind, pragma),
    storesReads,
    slots: slotsOf(tokens),
    hasReturning: has('RETURNING'),
    analyzesAll: verb === 'ANALYZE' && tokens.length <= 2 && foldCase(tokens[1]?.name ?? 'main') === 'main',
    pragma,
    savepoint: kind === 'savepoint' ? tokens.at(-1)?.name : undefined,
  }
}

/** Only two pragmas can have an effect here. All others report something, are ignored, or are refused. */
function changesNothing(kind: StatementKind, pragma: Pragma | undefined): boolean {
  if (pragma === undefined) return kind === 'query' || kind === 'explain' || kind === 'none'
  return pragma.value === undefined || (pragma.name !== 'user_version' && pragma.name !== 'defer_foreign_keys')
}
