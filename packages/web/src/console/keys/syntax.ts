// Syntax highlighting for the JSON and YAML values that the console shows.

import { CST, Lexer } from 'yaml'
import { isJson } from './json-text.ts'

/** A part of a value. It is not colored if it has no kind. */
export interface Token {
  readonly text: string
  kind: 'key' | 'string' | 'literal' | 'comment' | undefined
}

const literalPattern = /^(?:true|false|null|~|[-+]?\d+(?:\.\d+)?(?:e[-+]?\d+)?)$/i

/**
 * Almost any text is valid YAML, so this asks for more. The first line that is not blank or a comment must begin with a
 * document marker (`%YAML` or `---`), a list item (`-`), or a key with a colon.
 */
function looksLikeYaml(text: string): boolean {
  const firstContentLine = text.split('\n').find((line) => !/^\s*(?:#|$)/.test(line)) ?? ''
  return /^\s*(?:%YAML|---|-|(?:"[^"]*"|'[^']*'|[^\s:]+):)(?:\s|$)/.test(firstContentLine)
}

/** Each token becomes an element of the page, so their number is limited. The rest of the text is not colored. */
const tokensMax = 10_000

/**
 * Splits the first `length` characters of a value into tokens for coloring. Joined, the tokens give those characters
 * again. JSON is a subset of YAML, so YAML's lexer reads both. Any other text becomes a single uncolored token.
 */
export function tokensOf(whole: string, length = whole.length): Token[] {
  const text = whole.slice(0, length)
  // JSON that has been cut off is no longer valid, so that test needs the whole value.
  if (!isJson(whole) && !looksLikeYaml(text)) return [{ text, kind: undefined }]

  const tokens: Token[] = []
  // The previous token, ignoring spaces, if it was a scalar: a string, a number or the like.
  let lastScalar: Token | undefined
  // Whether the lexer has announced that the next token is an unquoted scalar.
  let isUnquoted = false
  // How much of the text the tokens cover.
  let offset = 0

  for (const source of new Lexer().lex(text)) {
    // The lexer inserts control characters as markers, which are not part of the text. They cannot be confused with
    // the value's own, because a value with control characters is shown as binary and never gets here.
    if (source === CST.DOCUMENT || source === CST.FLOW_END) continue
    if (source === CST.SCALAR) {
      isUnquoted = true
      continue
    }

    const type = isUnquoted ? 'scalar' : CST.tokenType(source)
    const token: Token = { text: source, kind: type === 'comment' ? type : undefined }

    // A scalar turns out to be a key when a colon (`map-value-ind`) follows it.
    if (type === 'map-value-ind' && lastScalar !== undefined) lastScalar.kind = 'key'
    if (type?.endsWith('scalar') === true) {
      token.kind = literalPattern.test(source) ? 'literal' : 'string'
      lastScalar = token
    } else if (type !== 'space') lastScalar = undefined

    isUnquoted = false
    tokens.push(token)
    offset += source.length
    if (tokens.length === tokensMax) return [...tokens, { text: text.slice(offset), kind: undefined }]
  }
  return tokens
}
