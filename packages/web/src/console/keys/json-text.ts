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

// Each level of nesting indents all lines inside it, so the output grows with the square of the depth. Without these
// limits, a small but deeply nested value could exceed the maximum length of a string.
const depthMax = 64
const lengthMax = 8_000_000

/** Pretty-prints JSON. Input that is too deep or too long is returned unchanged. */
export function prettyJson(json: string): string {
  let depth = 0
  let output = ''
  let previous = ''
  for (const [token] of json.matchAll(tokens)) {
    const isClosing = token === '}' || token === ']'
    if (isClosing) depth--

    // A new line starts after an opening bracket or a comma, and before a closing bracket. The exception is a closing
    // bracket right after its opening one, so that `{}` and `[]` stay on one line.
    const followsOpening = previous === '{' || previous === '['
    const startsLine = isClosing ? !followsOpening : followsOpening || previous === ','
    if (startsLine) output += `\n${'  '.repeat(depth)}`
    output += token === ':' ? ': ' : token

    if (token === '{' || token === '[') depth++
    if (depth > depthMax || output.length > lengthMax) return json
    previous = token
  }
  return output
}

/** JSON without white space. */
export function compactJson(json: string): string {
  return Array.from(json.matchAll(tokens), ([token]) => token).join('')
}
