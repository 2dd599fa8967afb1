import { isInstance } from '../../core/index.ts'
import { MalformedHistory } from '../history.ts'
import { exactNumber } from './exact-number.ts'
import { excerpt, mismatch } from './shape.ts'
import type { Shape } from './shape.ts'

/** A non-empty line of a history file. */
export interface Line {
  /** The line number, counting from 1. */
  readonly number: number
  readonly text: string
}

/** Splits at Unix or Windows line endings. If there are none, splits at bare carriage returns. */
export function linesOf(text: string): Line[] {
  const separator = text.includes('\n') ? '\n' : '\r'
  const lines = text.split(separator).map((line, i) => ({ number: i + 1, text: line.trim() }))
  return lines.filter((line) => line.text !== '')
}

/** Returns an error that names the line, what was expected there, and what was found. */
export function malformed(line: number, expected: string, found: string): MalformedHistory {
  return new MalformedHistory(`line ${line}: expected ${expected}, found ${excerpt(found)}`)
}

/** Throws an error that names the line unless its value has this shape. */
export function expectShape(line: Line, shape: Shape, value: unknown): void {
  if (!shape.accepts(value)) throw new MalformedHistory(`line ${line.number}: ${mismatch(shape, value, line.text)}`)
}

/** Parses JSON, or throws an error that names the line. `expected` describes valid content, for that error. */
export function parseJson(line: Line, expected: string): unknown {
  try {
    const value: unknown = JSON.parse(line.text)
    rejectLossyJson(line)
    return value
  } catch (error) {
    if (!isInstance(error, SyntaxError)) throw error
    throw malformed(line.number, expected, line.text)
  }
}

/**
 * The deepest nesting that is accepted. `JSON.stringify` in Node.js 20 overflows the stack at a few thousand levels.
 */
const depthMax = 1000

/** All numbers of up to this many digits are exact, unless an exponent makes them too large or too small. */
const exactDigitsMax = 15

/**
 * Throws `MalformedHistory` if `JSON.parse` loses information: it silently rounds numbers, and keeps only the last of
 * two equal names. The text must be valid JSON.
 */
function rejectLossyJson({ number: firstLine, text }: Line): void {
  // A token is a bracket, a line break, a string (with its colon if it is a field's name), or a number.
  const tokens = /[{}[\]\n]|("[^"\\]*(?:\\.[^"\\]*)*")([ \t]*:)?|(-?\d[\d.eE+-]*)/g
  // For each object or array that encloses the token, the names of its fields so far.
  const enclosing: Set<string>[] = []
  // The text can be a whole file, so line breaks are counted for the error messages.
  let line = firstLine

  for (let found = tokens.exec(text); found !== null; found = tokens.exec(text)) {
    // The pattern's groups are a quoted string, the colon after it, and a number.
    const [token, quoted = '', colon, numeral] = found
    if (token === '\n') {
      line++
    } else if (token === '{' || token === '[') {
      enclosing.push(new Set())
      if (enclosing.length > depthMax)
        throw new MalformedHistory(`line ${line}: values are nested more than ${depthMax} levels deep`)
    } else if (token === '}' || token === ']') {
      enclosing.pop()
    } else if (numeral !== undefined) {
      // Only a long number, or one with an exponent, can be rounded. `exactNumber` throws if this one is.
      if (numeral.length > exactDigitsMax || /e/i.test(numeral)) exactNumber(line, numeral)
    } else if (colon !== undefined) {
      if (enclosing.at(-1)?.has(quoted) === true)
        throw new MalformedHistory(`line ${line}: the field ${excerpt(quoted)} appears twice`)
      enclosing.at(-1)?.add(quoted)
    }
  }
}
