/**
 * Versions of SQLite and Node.js are known to differ in two ways: how many digits a float gets when it becomes text,
 * and whether a text ends at a NUL. Such a behavior is a _dialect_. While Node.js is updated one member at a time, the
 * cluster may have two, and a statement that depends on the difference would make members diverge. This file detects
 * the local dialect, and recognizes those statements.
 *
 * @module
 */
import { isInstance, present } from '../../core/index.ts'
import { openDatabase } from '../node-sqlite.ts'

/**
 * Returns this process's SQLite version and dialect, such as `SQLite 3.50.4 (15-digit floats, text keeps NUL)`. It
 * finds out the dialect by trying both behaviors.
 */
export function libraryName(): string {
  const db = openDatabase(':memory:')
  const probe = db.prepare(`SELECT sqlite_version() AS version, '' || (0.1 + 0.2) AS float, char(0) AS text`)
  const { version, float, text } = present(probe.get(), 'the query has one row')
  db.close()

  // 0.1 + 0.2 is 0.30000000000000004, which 15 digits round to 0.3.
  const digits = float === '0.3' ? 15 : 17
  const nulHandling = text === '' ? 'ends at' : 'keeps'
  return `SQLite ${String(version)} (${digits}-digit floats, text ${nulHandling} NUL)`
}

/**
 * Matches one token of SQL. The alternatives are, in order: a line comment, a block comment, four kinds of quoted text
 * or name, `||`, a positional parameter, two forms of a number with a point, a word or named parameter, and any other
 * character.
 */
const tokenPattern =
  /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|\|\||\?\d*|\d*\.\d+|\d+\.|[:@]?[\w$\u0080-\uffff]+|\S/g
/** The functions that turn their arguments into text or JSON. */
const makesText =
  /^(concat(_ws)?|group_concat|string_agg|quote|jsonb?(_(set|insert|replace|quote|(group_)?(array|object)))?)$/
/** The functions that return a float, whatever their arguments. */
const makesFloat = /^(avg|total|round|julianday|sqrt|pow|power|exp|ln|log|pi)$/
/** The functions whose result does not show the digits of a float argument. */
const hidesFloat = /^(printf|format|count|typeof|date|time|datetime|strftime)$/
/** The tokens at which one expression ends, and another may begin. */
const endsExpression = /^([,=]|select|from|where|set|on|and|or|by|having|when|then|else|returning|limit)$/

/** The part of a statement between a pair of parentheses, or the whole statement. */
interface Group {
  /** The word before the opening parenthesis, which for a function call is the function's name. */
  readonly name: string
  /** Whether a float has occurred anywhere in the group so far. */
  hasFloat: boolean
  /** What has occurred in the expression that is being read. */
  expression: { hasFloat?: boolean; hasConcatenation?: boolean }
}

/**
 * Returns why a statement must be refused while the members have different dialects, or undefined if it is safe.
 * `floatColumns` has the names of the columns that hold floats.
 *
 * This looks only at the statement's text and parameters, without running it, so that every dialect decides alike. The
 * result decides the outcome of commands in the log, so these rules must never change.
 */
export function refusalAmongDialects(
  sql: string,
  parameters: readonly unknown[],
  floatColumns: ReadonlySet<string>,
): string | undefined {
  const bound = splitParameters(parameters)
  const isComment = /^(--|\/\*)/
  const tokens = (sql.match(tokenPattern) ?? []).filter((token) => !isComment.test(token))

  if (hasNul(tokens, bound)) return refusal('text with a NUL character', 'store it as a blob')

  return convertsFloat(tokens, floatDetector(bound, floatColumns))
    ? refusal('converting a floating-point number to text or JSON', 'format it with printf() or in JavaScript')
    : undefined
}

/** The values of a statement's named parameters, such as `:price`, and of its positional ones, such as `?` or `?2`. */
interface BoundValues {
  readonly named: ReadonlyMap<string, unknown>
  readonly positional: readonly unknown[]
}

/** The caller passes the named parameters, if there are any, as an object before the positional ones. */
function splitParameters(parameters: readonly unknown[]): BoundValues {
  const [first] = parameters
  const hasNames = typeof first === 'object' && first !== null && !isInstance(first, Uint8Array)
  const named = new Map<string, unknown>(hasNames ? Object.entries(first) : [])
  return { named, positional: parameters.slice(hasNames ? 1 : 0) }
}

/** Whether a parameter contains a NUL, or the statement creates one with a call such as `char(65, 0)`. */
function hasNul(tokens: readonly string[], { named, positional }: BoundValues): boolean {
  const values = [...named.values(), ...positional]
  if (values.some((value) => typeof value === 'string' && value.includes('\0'))) return true

  const callsCharWithZero = / char \( (\d+ , )*0 [,)]/i
  return callsCharWithZero.test(tokens.join(' '))
}

/**
 * Returns a function that tells whether a token stands for a float, as a parameter, a literal or a column.
 *
 * The function must be called once for each token, in order, because it numbers the parameters as SQLite does: a bare
 * `?` takes the position after the highest one so far.
 */
function floatDetector(
  { named, positional }: BoundValues,
  floatColumns: ReadonlySet<string>,
): (token: string) => boolean {
  let highestPosition = 0

  return (token) => {
    const isNamedParameter = /^[:@$]/.test(token)
    if (isNamedParameter) return isFloatValue(named.get(token) ?? named.get(token.slice(1)))

    if (token.startsWith('?')) {
      const position = token === '?' ? highestPosition + 1 : Number(token.slice(1))
      highestPosition = Math.max(highestPosition, position)
      return isFloatValue(positional[position - 1])
    }

    const isFloatLiteral = /^(\d+[.e]|\.\d)/i.test(token)
    return isFloatLiteral || floatColumns.has(unquoted(token).toLowerCase())
  }
}

function unquoted(name: string): string {
  return name.replace(/^["`[](.*).$/, '$1')
}

/**
 * Whether the dialects may write this parameter differently. Node.js binds every number as a float, even an integer.
 * But an integer of up to 15 digits becomes the same text in all dialects, so it does not count as a float here.
 */
function isFloatValue(value: unknown): boolean {
  return typeof value === 'number' && (!Number.isInteger(value) || Math.abs(value) >= 1e15)
}

/**
 * Whether a float seems to be concatenated, cast to text, or passed to a function that makes text. This does not parse
 * the SQL. It only follows the parentheses, and notes for each group whether a float occurs in it.
 *
 * In `'$' || abs(1.5)`, for example, the group `abs(…)` contains a float. At its closing parenthesis, the group
 * counts as a float in the outer expression. That expression also has a `||`, so the result is true.
 */
function convertsFloat(tokens: readonly string[], isFloat: (token: string) => boolean): boolean {
  const enclosingGroups: Group[] = []
  let group: Group = { name: '', hasFloat: false, expression: {} }
  let previousWord = ''

  for (const token of tokens) {
    const word = token.toLowerCase()
    let yieldsFloat = isFloat(token)

    if (word === '(') {
      enclosingGroups.push(group)
      group = { name: previousWord, hasFloat: false, expression: {} }
    } else if (word === ')') {
      if (turnsFloatIntoText(group, previousWord)) return true

      yieldsFloat = resultIsFloat(group, previousWord)
      group = enclosingGroups.pop() ?? group
    } else if (word === '||') {
      group.expression.hasConcatenation = true
    } else if (endsExpression.test(word)) {
      group.expression = {}
    }

    if (yieldsFloat) {
      group.hasFloat = true
      group.expression.hasFloat = true
    }
    if (group.expression.hasFloat === true && group.expression.hasConcatenation === true) return true
    previousWord = word
  }
  return false
}

/** Judges a complete group. If it is a cast, such as `CAST(price AS TEXT)`, its last word is the type. */
function turnsFloatIntoText({ name, hasFloat }: Group, lastWord: string): boolean {
  if (!hasFloat) return false
  return name === 'cast' ? /^(text|blob)$/.test(lastWord) : makesText.test(name)
}

/** Whether a complete group counts as a float in the expression around it. */
function resultIsFloat({ name, hasFloat }: Group, lastWord: string): boolean {
  if (name === 'cast') return lastWord === 'real'
  return makesFloat.test(name) || (hasFloat && !hidesFloat.test(name))
}

function refusal(what: string, remedy: string): string {
  return `${what} is refused while the members' SQLite versions treat it differently: ${remedy}, or finish updating Node.js on all members`
}
