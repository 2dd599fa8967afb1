// Reformats JSON values for the console by changing only their white space.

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
  let previous = ''
  for (const [token] of json.matchAll(tokens)) {
    const isClosing = token === '}' || token === ']'
    if (isClosing) depth--

    // An empty object or array stays on one line.
    const followsOpening = previous === '{' || previous === '['
    const startsLine = isClosing ? !followsOpening : followsOpening || previous === ','
    if (startsLine) lines += `\n${'  '.repeat(depth)}`
    lines += token === ':' ? ': ' : token

    if (token === '{' || token === '[') depth++
    if (depth > depthMax || lines.length > lengthMax) return json
    previous = token
  }
  return lines
}

/** JSON without white space. */
export function compactJson(json: string): string {
  return Array.from(json.matchAll(tokens), ([token]) => token).join('')
}
