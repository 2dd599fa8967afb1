/**
 * Finds out what can be known about a statement from its text alone.
 *
 * @module
 */
import { tokensOfOne } from '../../interactive/one-statement.ts'
import { slotsOf, type Slots } from '../../interactive/parameters.ts'
import type { SqlSession } from '../../interactive/session.ts'
import { kindOf, parsePragma, verbOf, type Pragma, type StatementKind } from '../../interactive/statement-kind.ts'
import { foldCase, type Token } from '../../statements/sql-tokens.ts'
import { parseColumnChange, type ColumnChange } from './column-change.ts'
import { cachedLengthMax, StatementCache } from './statement-cache.ts'
import { mayUseTimeZone } from './time-zone.ts'

export interface Statement {
  /** It begins with its first token. */
  readonly sql: string
  readonly kind: StatementKind
  /** The first word, or the first one after a WITH clause. */
  readonly verb: string
  readonly slots: Slots
  /** Only for a pragma. */
  readonly pragma: Pragma | undefined
  /** Only for libSQL's ALTER COLUMN, which SQLite cannot run. */
  readonly columnChange: ColumnChange | undefined
  /** Every token in lower case and without its quotes, which includes all names. Texts in single quotes may be names. */
  readonly names: ReadonlySet<string>
  /** Only for CREATE and DROP: the object's name, in lower case. */
  readonly target: string | undefined
  /** The tokens, with a question mark for each literal that is an operand. */
  readonly shape: string
  /** See time-zone.ts. */
  readonly usesTimeZone: boolean
  readonly checksIntegrity: boolean
  /** Whether its words suggest that a shared reader cannot run it, even if it is a query. */
  readonly mayNeedConnection: boolean
}

const nameLengthMax = 1000
const integrityChecks = ['integrity_check', 'quick_check', 'pragma_integrity_check', 'pragma_quick_check']
/** A query that uses one of these may ask about its connection, or write. */
const connectionTables = ['pragma_foreign_keys', 'pragma_optimize']

const statements = new StatementCache<Statement>()

/** Throws if the text is not one statement. This does not check the syntax. */
export function statementOf(sql: string): Statement {
  const cached = statements.get(sql)
  if (cached !== undefined) return cached

  // A text that was cut from a script would keep the whole script in memory.
  const copy = structuredClone(sql)
  return statements.add(copy, parse(copy))
}

/** Returns undefined instead of throwing. Such a statement reports its error when it runs. */
export function tryStatementOf(sql: string): Statement | undefined {
  try {
    return statementOf(sql)
  } catch {
    return undefined
  }
}

/**
 * Whether the member must not wait while SQLite prepares the statement. Even a short text can be made to take minutes,
 * as with common table expressions that each read the one before twice. Only clients that may write are trusted not to.
 */
export function mayPrepareSlowly({ isReadOnly }: Pick<SqlSession, 'isReadOnly'>, sql: string): boolean {
  return isReadOnly || sql.length > cachedLengthMax
}

function parse(sql: string): Statement {
  const tokens = tokensOfOne(sql)
  const verb = verbOf(tokens) ?? ''

  const endsTransaction = verb === 'ROLLBACK' && !tokens.some(({ word }) => word === 'TO')
  const kind = endsTransaction ? 'other' : kindOf(tokens.length === 0 ? undefined : verb)

  const names = new Set<string>()
  for (const { name, word } of tokens)
    if (name.length <= nameLengthMax && !/^\d+$/.test(word)) names.add(foldCase(name))

  return {
    sql: sql.slice(tokens[0]?.start),
    kind,
    verb,
    slots: slotsOf(tokens),
    pragma: kind === 'pragma' ? parsePragma(tokens) : undefined,
    columnChange: parseColumnChange(sql, tokens),
    names,
    target: verb === 'CREATE' || verb === 'DROP' ? targetOf(tokens) : undefined,
    shape: shapeOf(tokens),
    usesTimeZone: mayUseTimeZone(tokens),
    checksIntegrity: integrityChecks.some((name) => names.has(name)),
    mayNeedConnection: connectionTables.some((name) => names.has(name)) || calls('optimize', tokens),
  }
}

function calls(functionName: string, tokens: readonly Token[]): boolean {
  return tokens.some(({ name }, at) => tokens[at + 1]?.word === '(' && foldCase(name) === functionName)
}

export function isInsert({ verb }: Statement): boolean {
  return verb === 'INSERT' || verb === 'REPLACE'
}

export function isLiteral({ word }: Token): boolean {
  return /^['\d]/.test(word)
}

function shapeOf(tokens: readonly Token[]): string {
  const isOperand = (token: Token, at: number): boolean => isLiteral(token) && /^[(,=]/.test(tokens[at - 1]?.word ?? '')
  return tokens.map((token, at) => (isOperand(token, at) ? '?' : token.word)).join(' ')
}

/** The statement has the form `CREATE [TEMP] TABLE [IF NOT EXISTS] [schema.]name`, or a similar one. */
function targetOf(tokens: readonly Token[]): string | undefined {
  let at = tokens.findIndex(({ word }) => ['TABLE', 'VIEW', 'INDEX', 'TRIGGER'].includes(word)) + 1
  while (['IF', 'NOT', 'EXISTS'].includes(tokens[at]?.word ?? '')) at++

  const name = tokens[at + 1]?.word === '.' ? tokens[at + 2] : tokens[at]
  return name === undefined ? undefined : foldCase(name.name)
}
