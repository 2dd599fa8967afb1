/**
 * Finds out what can be known about a statement from its text alone.
 *
 * @module
 */
import { tokensOfOne } from '../../interactive/one-statement.ts'
import { slotsOf, type Slots } from '../../interactive/parameters.ts'
import { kindOf, parsePragma, verbOf, type Pragma, type StatementKind } from '../../interactive/statement-kind.ts'
import { foldCase, type Token } from '../../statements/sql-tokens.ts'
import { parseColumnChange, type ColumnChange } from './column-change.ts'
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
}

/** A longer statement probably has its values in its text, and would only fill the cache's memory. */
export const cachedLengthMax = 100_000
const cachedMax = 1000
const nameLengthMax = 1000

const statements = new Map<string, Statement>()

/** Adds to a cache of statements, and drops the oldest if it is full. */
export function addToCache<Value>(cache: Map<string, Value>, sql: string, value: Value): Value {
  if (sql.length > cachedLengthMax) return value

  const [oldest] = cache.keys()
  if (cache.size >= cachedMax && oldest !== undefined) cache.delete(oldest)
  cache.set(sql, value)
  return value
}

/** Throws if the text is not one statement. This does not check the syntax. */
export function statementOf(sql: string): Statement {
  return statements.get(sql) ?? addToCache(statements, sql, parse(sql))
}

/** Returns undefined instead of throwing. Such a statement reports its error when it runs. */
export function tryStatementOf(sql: string): Statement | undefined {
  try {
    return statementOf(sql)
  } catch {
    return undefined
  }
}

function parse(sql: string): Statement {
  const tokens = tokensOfOne(sql)
  const verb = verbOf(tokens) ?? ''

  const endsTransaction = verb === 'ROLLBACK' && !tokens.some(({ word }) => word === 'TO')
  const kind = endsTransaction ? 'other' : kindOf(tokens.length === 0 ? undefined : verb)

  const names = new Set<string>()
  for (const { name } of tokens) if (name.length <= nameLengthMax && !/^\d+$/.test(name)) names.add(foldCase(name))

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
  }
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
