/** Matches strings, punctuation and literals. Nothing is parsed, because a number could lose precision. */
const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\],:]|[^\s{}[\],:"]+/g

export function isJson(text: string): boolean {
  try {
    JSON.parse(text)
    return true
  } catch {
    return false
  }
}

/** Indentation grows with the square of the depth, so a small value could otherwise exceed the maximum string length. */
const depthMax = 64
const lengthMax = 8_000_000

/** Pretty-prints JSON. Input that is too deep or too long is returned unchanged. */
export function prettyJson(json: string): string {
  let depth = 0
  let lines = ''
  let before = ''
  for (const [token] of json.matchAll(tokens)) {
    const ends = token === '}' || token === ']'
    if (ends) depth--
    const isEmpty = ends && (before === '{' || before === '[')
    if ((ends && !isEmpty) || (!ends && ['{', '[', ','].includes(before))) lines += `\n${'  '.repeat(depth)}`
    lines += token === ':' ? ': ' : token
    if (token === '{' || token === '[') depth++
    if (depth > depthMax || lines.length > lengthMax) return json
    before = token
  }
  return lines
}

/** JSON without white space. */
export function compactJson(json: string): string {
  return Array.from(json.matchAll(tokens), ([token]) => token).join('')
}
