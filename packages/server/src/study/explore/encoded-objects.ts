import { isInstance } from 'synod/internal/core'
import { valueText } from 'synod/internal/simulator'

// Makes the objects in the model checker's texts readable. For example, `{"type":"getOk","request":4}` becomes
// `getOk request=4`.

// The model checker prints objects in an encoding that is almost JSON. The two patterns below find tokens in it. Both
// also match whole strings, so that a character inside a string is never mistaken for a token.
const stringToken = /"(?:[^"\\]|\\.)*"/.source
const stringOrBrace = new RegExp(`${stringToken}|[{}]`, 'g')
/**
 * The tokens that JSON lacks: a byte array such as `<1 2>`, `Infinity`, `NaN`, and `-` for undefined. A minus sign that
 * is followed by a digit or by `Infinity` belongs to a number, and is not matched.
 */
const stringOrNonJson = new RegExp(`${stringToken}|<([\\d ]*)>|Infinity|NaN|-(?![\\dI])`, 'g')

/** Replaces each outermost `{…}` in a line with `name=value` pairs. */
export function rewriteObjects(line: string): string {
  let result = ''
  // The part of `line` before this position has been added to `result`.
  let position = 0
  let depth = 0

  for (const match of line.matchAll(stringOrBrace)) {
    const [token] = match
    if (token === '{') {
      if (depth === 0) {
        // An outermost object begins. Copy the plain text before it.
        result += line.slice(position, match.index)
        position = match.index
      }
      depth++
    } else if (token === '}' && depth > 0) {
      depth--
      if (depth === 0) {
        // That object ends here.
        result += objectText(line.slice(position, match.index + 1))
        position = match.index + 1
      }
    }
  }

  return result + line.slice(position)
}

/** Formats one encoded object as `name=value` pairs. To parse it, the tokens that JSON lacks are replaced first. */
function objectText(encoded: string): string {
  const json = encoded.replaceAll(stringOrNonJson, (token, bytes: string | undefined) => {
    // A byte array is wrapped in a marker object, which `reviveBytes` turns into a Uint8Array.
    if (bytes !== undefined) return `{"<bytes>":[${bytes.replaceAll(' ', ',')}]}`
    if (token === '-') return 'null'
    // JSON has no infinity, but this number is parsed as one.
    if (token === 'Infinity') return '1e999'
    if (token === 'NaN') return '"NaN"'
    return token
  })

  try {
    return valueText(JSON.parse(json, reviveBytes))
  } catch (error) {
    // A model's own text may use braces for something else, such as a set.
    if (isInstance(error, SyntaxError)) return encoded
    throw error
  }
}

function reviveBytes(_name: string, value: unknown): unknown {
  const bytes = (value as { readonly '<bytes>'?: number[] } | null)?.['<bytes>']
  return bytes === undefined ? value : Uint8Array.from(bytes)
}
