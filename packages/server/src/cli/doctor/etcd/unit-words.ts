// Splits a value in a systemd unit, such as a command line, into words. The rules are those of systemd.syntax(7).

/** A part of a word: in double quotes, in single quotes, or unquoted. Each alternative captures its contents. */
const wordPart = /"((?:[^"\\]|\\.)*)"?|'((?:[^'\\]|\\.)*)'?|((?:[^\s"'\\]|\\.?)+)/gs
const escapes: Readonly<Record<string, string>> = { n: '\n', r: '\r', s: ' ', t: '\t' }

/** Splits text at spaces, except within quotes, and replaces escape sequences. */
export function splitWords(text: string): string[] {
  // A word is a run of adjacent parts, such as `--name="a b"`.
  const words = text.match(new RegExp(`(?:${wordPart.source})+`, 'gs')) ?? []
  return words.map((word) => {
    // Only one of the three groups matches, so this leaves each part's contents without its quotes.
    const unquoted = word.replaceAll(wordPart, '$1$2$3')
    return unquoted.replaceAll(/\\(x[\da-fA-F]{2}|.)/gs, (_, code: string) => decodeEscape(code))
  })
}

/** `code` is what follows a backslash: one character, or a hexadecimal byte such as `x41`. */
function decodeEscape(code: string): string {
  if (code.length > 1) return String.fromCodePoint(Number(`0${code}`)) // `x41` becomes the number 0x41.
  return escapes[code] ?? code
}
