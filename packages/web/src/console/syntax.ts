// Syntax highlighting for the JSON and YAML values that the console shows.

import { CST, Lexer } from 'yaml'
import { isJson } from './json-text.ts'

/** A part of a value. It is not colored if it has no kind. */
export interface Token {
  readonly text: string
  kind: 'key' | 'string' | 'literal' | 'comment' | undefined
}

const literal = /^(?:true|false|null|~|[-+]?\d+(?:\.\d+)?(?:e[-+]?\d+)?)$/i

/** Almost any text is valid YAML, so only a mapping, a list or a marked document counts. */
function looksLikeYaml(text: string): boolean {
  const first = text.split('\n').find((line) => !/^\s*(?:#|$)/.test(line)) ?? ''
  return /^\s*(?:%YAML|---|-|(?:"[^"]*"|'[^']*'|[^\s:]+):)(?:\s|$)/.test(first)
}

/** Each token becomes a node of the page, so the text after this many is not colored. */
const tokensMax = 10_000

/**
 * Splits the first `length` characters of JSON or YAML for coloring. YAML's lexer reads both. Joined, the tokens give
 * those characters again.
 */
export function tokensOf(whole: string, length = whole.length): Token[] {
  const text = whole.slice(0, length)
  if (!isJson(whole) && !looksLikeYaml(text)) return [{ text, kind: undefined }]

  const tokens: Token[] = []
  let lastScalar: Token | undefined
  let isUnquoted = false
  let offset = 0

  for (const source of new Lexer().lex(text)) {
    // The lexer inserts control characters as markers, which are not part of the text. They cannot be confused with
    // the value's own, because a value with control characters is shown as binary and never gets here.
    if (source === CST.DOCUMENT || source === CST.FLOW_END) continue
    // This marker announces that the next token is an unquoted scalar.
    if (source === CST.SCALAR) {
      isUnquoted = true
      continue
    }

    const type = isUnquoted ? 'scalar' : CST.tokenType(source)
    const token: Token = { text: source, kind: type === 'comment' ? type : undefined }

    // A scalar turns out to be a key when a colon (`map-value-ind`) follows it.
    if (type === 'map-value-ind' && lastScalar !== undefined) lastScalar.kind = 'key'
    if (type?.endsWith('scalar') === true) {
      token.kind = literal.test(source) ? 'literal' : 'string'
      lastScalar = token
    } else if (type !== 'space') lastScalar = undefined

    isUnquoted = false
    tokens.push(token)
    offset += source.length
    if (tokens.length === tokensMax) return [...tokens, { text: text.slice(offset), kind: undefined }]
  }
  return tokens
}
