import { UsageError } from '../../base/exit.ts'

// Decodes the hexadecimal files of `synod chain verify`, such as the output of `bitcoin-cli`.

// The decoder looks up each byte of the text in the table `meanings`. A hexadecimal digit maps to its value, from 0 to
// 15. Every other byte maps to one of these three codes.
const separator = 16
const letterX = 17
const invalid = 18

const meanings = Uint8Array.from({ length: 256 }, (_, byte) => {
  const character = String.fromCharCode(byte)
  if (/[0-9a-f]/i.test(character)) return Number.parseInt(character, 16)
  if (/x/i.test(character)) return letterX

  // PowerShell writes UTF-16, in which each digit comes with a zero byte. Bytes from 0x80 include byte order marks.
  const isSpaceOrEncoding = byte <= 0x20 || byte >= 0x80
  const isListPunctuation = ',;|"\'[]'.includes(character)
  return isSpaceOrEncoding || isListPunctuation ? separator : invalid
})

/**
 * Decodes hexadecimal text, skipping separators and `0x` prefixes. It works on bytes, because the text of a whole chain
 * would not fit on the heap as a string.
 */
export function decodeHexadecimal(text: Uint8Array, file: string): Uint8Array {
  const bytes = new Uint8Array(text.length >> 1)
  let digits = 0
  // Two digits make a byte. While `digits` is odd, this holds the first of the two.
  let firstDigit = 0

  for (let at = 0; at < text.length; at++) {
    const meaning = meanings[text[at] ?? 0] ?? invalid
    const isDigit = meaning < separator
    if (isDigit) {
      if (digits % 2 === 0) firstDigit = meaning
      else bytes[digits >> 1] = (firstDigit << 4) | meaning
      digits++
    } else if (meaning === letterX && digits % 2 === 1 && firstDigit === 0) {
      // We have just counted a 0 as a first digit, but it was the start of `0x`. Take it back.
      digits--
    } else if (meaning !== separator) {
      throw unexpectedCharacter(text, at, file)
    }
  }

  if (digits === 0) throw new UsageError(`${file} has no hexadecimal digits`)
  if (digits % 2 === 1)
    throw new UsageError(
      `${file} has ${digits} hexadecimal digits, which is an odd number: a digit is missing or extra`,
    )
  return bytes.subarray(0, digits / 2)
}

const lineFeed = 0x0a

function unexpectedCharacter(text: Uint8Array, at: number, file: string): UsageError {
  const lineFeedsBefore = text.subarray(0, at).reduce((count, byte) => count + Number(byte === lineFeed), 0)
  const line = lineFeedsBefore + 1
  const found = JSON.stringify(String.fromCharCode(text[at] ?? 0))
  return new UsageError(`${file}: line ${line}: expected hexadecimal digits, found ${found}`)
}
