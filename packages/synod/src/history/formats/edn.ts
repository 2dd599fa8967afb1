import { MalformedHistory } from '../history.ts'
import type { Line } from './lines.ts'
import { exactNumber } from './exact-number.ts'
import { malformed } from './lines.ts'
import { excerpt } from './shape.ts'

/** `nil` becomes null, and a keyword such as `:invoke` becomes `{ keyword: 'invoke' }`. */
type EdnValue = string | number | null | { readonly keyword: string }

/**
 * A flat map in EDN, Clojure's data notation: `{:process 0, :type :invoke}`. Its keys are stored without their colon.
 */
export type EdnMap = ReadonlyMap<string, EdnValue>

/**
 * Matches one key and its value. The groups are the key, and then one for each kind of value: nil, an integer, a
 * keyword, and the contents of a string. Commas are white space in EDN.
 */
const fieldPattern = /[\s,]*:([\w-]+)[\s,]+(?:(nil)|(-?\d+)|:([\w-]+)|"([^"\\]*(?:\\.[^"\\]*)*)")(?:[\s,]+|$)/sy

/** The character that each letter after a backslash stands for. */
const escapes: Readonly<Record<string, string>> = {
  t: '\t',
  r: '\r',
  n: '\n',
  b: '\b',
  f: '\f',
  '\\': '\\',
  '"': '"',
  '/': '/',
}

/**
 * Reads a line with the part of EDN that histories need: a map from keywords to integers, strings, keywords and nil.
 * Throws `MalformedHistory` for anything else. `expected` describes a valid line, for that error's message.
 */
export function ednMap({ number, text }: Line, expected: string): EdnMap {
  if (!text.startsWith('{') || !text.endsWith('}')) throw malformed(number, expected, text)

  const inner = text.slice(1, -1)
  const fields = new Map<string, EdnValue>()
  // The pattern is sticky, so each match begins where the last one ended.
  fieldPattern.lastIndex = 0
  while (fieldPattern.lastIndex < inner.length) {
    const found = fieldPattern.exec(inner)
    if (found === null) throw malformed(number, expected, text)

    const [, name = '', nil, digits, keyword, quoted = ''] = found
    if (fields.has(name)) throw new MalformedHistory(`line ${number}: the field :${excerpt(name)} appears twice`)
    if (nil !== undefined) fields.set(name, null)
    else if (digits !== undefined) fields.set(name, exactNumber(number, digits))
    else if (keyword !== undefined) fields.set(name, { keyword })
    else fields.set(name, unescaped(number, quoted))
  }
  return fields
}

/**
 * Replaces the escapes in a string's contents. `JSON.parse` cannot do that, because EDN strings may contain unescaped
 * tabs and other control characters.
 */
function unescaped(line: number, text: string): string {
  return text.replaceAll(/\\(u[\da-fA-F]{4}|.)/gs, (written, rest: string) => {
    // `rest` is what follows the backslash: either one character, or `u` and four hexadecimal digits.
    const isUnicode = rest.length > 1
    const character = isUnicode ? String.fromCharCode(Number.parseInt(rest.slice(1), 16)) : escapes[rest]
    if (character === undefined) throw malformed(line, String.raw`an escape such as \n, \\ or \u00e9`, written)
    return character
  })
}
