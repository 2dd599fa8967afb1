import { MalformedHistory } from '../history.ts'
import type { Line } from './lines.ts'
import { exactNumber, malformed } from './lines.ts'
import { excerpt } from './shape.ts'

/** A flat EDN map. Its keys are keywords, here without their colon. */
export type EdnMap = ReadonlyMap<string, string | number | null | { readonly keyword: string }>

/** Commas are white space in EDN. */
const field = /[\s,]*:([\w-]+)[\s,]+(?:(nil)|(-?\d+)|:([\w-]+)|"([^"\\]*(?:\\.[^"\\]*)*)")(?:[\s,]+|$)/sy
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

/** Reads the part of EDN that histories need: a map from keywords to integers, strings, keywords and nil. */
export function ednMap({ number, text }: Line, expected: string): EdnMap {
  if (!text.startsWith('{') || !text.endsWith('}')) throw malformed(number, expected, text)
  const inner = text.slice(1, -1)
  const fields = new Map<string, Exclude<ReturnType<EdnMap['get']>, undefined>>()
  for (field.lastIndex = 0; field.lastIndex < inner.length;) {
    const found = field.exec(inner)
    if (found === null) throw malformed(number, expected, text)
    const [, name = '', nil, digits, keyword, quoted = ''] = found
    if (fields.has(name)) throw new MalformedHistory(`line ${number}: the field :${excerpt(name)} appears twice`)
    if (nil !== undefined) fields.set(name, null)
    else if (digits !== undefined) fields.set(name, exactNumber(number, digits))
    else fields.set(name, keyword === undefined ? unescaped(number, quoted) : { keyword })
  }
  return fields
}

/** Unlike JSON strings, EDN strings may contain unescaped tabs and other control characters. */
function unescaped(line: number, text: string): string {
  return text.replaceAll(/\\(u[\da-fA-F]{4}|.)/gs, (written, rest: string) => {
    const character = rest.length > 1 ? String.fromCharCode(Number.parseInt(rest.slice(1), 16)) : escapes[rest]
    if (character === undefined) throw malformed(line, String.raw`an escape such as \n, \\ or \u00e9`, written)
    return character
  })
}
