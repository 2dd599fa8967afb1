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

/** Names this process's SQLite, followed in parentheses by its behavior where versions are known to differ. */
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
 * Matches a comment, a quoted text or name, `||`, a parameter, a number with a point, a word, or any other character.
 */
const token =
  /--[^\n]*|\/\*[^]*?(?:\*\/|$)|'[^']*'|"[^"]*"|`[^`]*`|\[[^\]]*\]|\|\||\?\d*|\d*\.\d+|\d+\.|[:@]?[\w$\u0080-\uffff]+|\S/g
/** The functions that turn their arguments into text or JSON. */
const makesText =
  /^(concat(_ws)?|group_concat|string_agg|quote|jsonb?(_(set|insert|replace|quote|(group_)?(array|object)))?)$/
/** The functions that return a float, whatever their arguments. */
const makesFloat = /^(avg|total|round|julianday|sqrt|pow|power|exp|ln|log|pi)$/
/** The functions whose result does not show the digits of a float argument. */
const hidesFloat = /^(printf|format|count|typeof|date|time|datetime|strftime)$/
const endsExpression = /^([,=]|select|from|where|set|on|and|or|by|having|when|then|else|returning|limit)$/

/** The part of a statement between two parentheses. */
interface Group {
  /** The word before the opening parenthesis. */
  readonly name: string
  hasFloat: boolean
  /** Its current expression. */
  expression: { hasFloat?: boolean; hasConcatenation?: boolean }
}

/**
 * Returns why a statement is refused while the members' SQLite versions behave differently, or undefined if it is not.
 * `floatColumns` has the names of the columns that hold floats. It does not run the statement, so every version decides
 * alike. The rules decide the outcome of commands in the log, so they must never change.
 */
export function refusalAmongDialects(
  sql: string,
  parameters: readonly unknown[],
  floatColumns: ReadonlySet<string>,
): string | undefined {
  const [first] = parameters
  const hasNames = typeof first === 'object' && first !== null && !isInstance(first, Uint8Array)
  const named = new Map<string, unknown>(hasNames ? Object.entries(first) : [])
  const positional = parameters.slice(hasNames ? 1 : 0)

  const tokens = (sql.match(token) ?? []).filter((text) => !/^(--|\/\*)/.test(text))

  const hasNul = [...named.values(), ...positional].some((value) => typeof value === 'string' && value.includes('\0'))
  const callsCharWithZero = / char \( (\d+ , )*0 [,)]/i
  if (hasNul || callsCharWithZero.test(tokens.join(' ')))
    return refusal('text with a NUL character', 'store it as a blob')

  // This is called once for each token, in order. A bare `?` takes the position after the highest one so far.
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

/** Node.js binds every number as a float, but all versions write a small integer alike. */
function isFloatValue(value: unknown): boolean {
  return typeof value === 'number' && (!Number.isInteger(value) || Math.abs(value) >= 1e15)
}

/**
 * Whether a float seems to be concatenated, cast to text, or passed to a function that makes text. It does not parse
 * the SQL, but follows the parentheses, and notes for each group whether a float occurs in it.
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
      const { name, hasFloat } = group
      const isCast = name === 'cast'
      // In a cast, the word before the closing parenthesis is the type.
      if (hasFloat && (isCast ? /^(text|blob)$/.test(previousWord) : makesText.test(name))) return true

      yieldsFloat = isCast ? previousWord === 'real' : makesFloat.test(name) || (hasFloat && !hidesFloat.test(name))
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

function refusal(what: string, remedy: string): string {
  return `${what} is refused while the members' SQLite versions treat it differently: ${remedy}, or finish updating Node.js on all members`
}
