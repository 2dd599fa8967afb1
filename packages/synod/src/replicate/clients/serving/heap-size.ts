/** An empty object takes 56 bytes in V8, and a reference to it 8 more. */
const containerBytes = 64
/** A reference, and a boxed number or the header of a string. */
const elementBytes = 24

/**
 * Estimates how many bytes of heap a JSON text takes once it is parsed, without parsing it. The text's length alone
 * would not do: an array of empty objects takes twenty times as much.
 */
export function heapSizeOf(text: string): number {
  // A character of a string takes up to two bytes.
  let bytes = 2 * text.length
  for (let at = 0; at < text.length; at++) {
    const character = text[at]
    // Skip strings, because brackets and commas in them are only text.
    if (character === '"') at = endOfString(text, at)
    else if (character === '{' || character === '[') bytes += containerBytes
    else if (character === ',' || character === ':') bytes += elementBytes
  }
  return bytes
}

/** Returns the index of the quote that closes the string at `start`, or the text's length if none does. */
function endOfString(text: string, start: number): number {
  for (let end = text.indexOf('"', start + 1); end >= 0; end = text.indexOf('"', end + 1)) {
    // A quote is escaped if an odd number of backslashes precedes it.
    let backslashes = 0
    while (text[end - backslashes - 1] === '\\') backslashes++
    if (backslashes % 2 === 0) return end
  }
  return text.length
}
