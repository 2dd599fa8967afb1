/**
 * Versions of SQLite and Node.js are known to differ in two ways: how many digits a float gets when it becomes text,
 * and whether a text ends at a NUL. Such a behavior is a _dialect_. While Node.js is updated one member at a time, the
 * cluster may have two, and a statement that depends on the difference would make members diverge. This file detects
 * the local dialect, and recognizes those statements.
 *
 * @module
 */
import { isInstance } from '../core/index.ts'
import { openDatabase } from './node-sqlite.ts'

/**
 * Returns this process's SQLite version and dialect, such as `SQLite 3.50.4 (15-digit floats, text keeps NUL)`. It
 * finds out the dialect by trying both behaviors.
 */
export function libraryName(): string {
  const db = openDatabase(':memory:')
  const { version, float, text } = {
    ...db.prepare(`SELECT sqlite_version() AS version, '' || (0.1 + 0.2) AS float, char(0) AS text`).get(),
  }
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
  // The first parameter may be an object with the named ones.
  const [first] = parameters
  const hasNames = typeof first === 'object' && first !== null && !isInstance(first, Uint8Array)
  const named = new Map<string, unknown>(hasNames ? Object.entries(first) : [])
  const positional = parameters.slice(hasNames ? 1 : 0)

  const isComment = /^(--|\/\*)/
  const tokens = (sql.match(tokenPattern) ?? []).filter((text) => !isComment.test(text))

  // A NUL can come from a parameter, or from a call such as `char(65, 0)`.
  const hasNul = [...named.values(), ...positional].some((value) => typeof value === 'string' && value.includes('\0'))
  const callsCharWithZero = / char \( (\d+ , )*0 [,)]/i
  if (hasNul || callsCharWithZero.test(tokens.join(' ')))
    return refusal('text with a NUL character', 'store it as a blob')

  // Tells whether a token stands for a float. It must be called once for each token, in order, because it counts the
  // parameters: a bare `?` takes the position after the highest one so far.
  let highestPosition = 0
  const isFloat = (text: string): boolean => {
    const isNamedParameter = /^[:@$]/.test(text)
    if (isNamedParameter) return isFloatValue(named.get(text) ?? named.get(text.slice(1)))

    if (text.startsWith('?')) {
      const position = text === '?' ? highestPosition + 1 : Number(text.slice(1))
      highestPosition = Math.max(highestPosition, position)
      return isFloatValue(positional[position - 1])
    }

    const isFloatLiteral = /^(\d+[.e]|\.\d)/i.test(text)
    return isFloatLiteral || floatColumns.has(unquoted(text).toLowerCase())
  }

  return convertsFloat(tokens, isFloat)
    ? refusal('converting a floating-point number to text or JSON', 'format it with printf() or in JavaScript')
    : undefined
}

function unquoted(name: string): string {
  return name.replace(/^["`[](.*).$/, '$1')
}

/** Node.js binds every number as a float. But all dialects write a small integer alike, so that does not count. */
function isFloatValue(value: unknown): boolean {
  return typeof value === 'number' && (!Number.isInteger(value) || Math.abs(value) >= 1e15)
}

/**
 * Whether a float seems to be concatenated, cast to text, or passed to a function that makes text. This does not parse
 * the SQL. It only follows the parentheses, and notes for each group whether a float occurs in it.
 */
function convertsFloat(tokens: readonly string[], isFloat: (token: string) => boolean): boolean {
  const outer: Group[] = []
  let group: Group = { name: '', hasFloat: false, expression: {} }
  let previousWord = ''

  for (const text of tokens) {
    const word = text.toLowerCase()
    let yieldsFloat = isFloat(text)

    if (word === '(') {
      outer.push(group)
      group = { name: previousWord, hasFloat: false, expression: {} }
    } else if (word === ')') {
      if (turnsFloatIntoText(group, previousWord)) return true

      yieldsFloat = resultIsFloat(group, previousWord)
      group = outer.pop() ?? group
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
