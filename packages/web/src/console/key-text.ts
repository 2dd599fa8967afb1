// Converts between keys, which can be any bytes, and the text that the console shows and accepts for them. In that
// text, `\xff` stands for a byte and `\u{a}` for a character. Any other backslash stands for itself.

import { binaryOf, textOf, type Base64 } from './bytes.ts'

const escapePattern = /\\x([\dA-Fa-f]{2})|\\u\{([\dA-Fa-f]{1,6})\}/g
/** A key's own backslash that would be read as the start of an escape. */
const misleadingBackslash = new RegExp(`(?=${escapePattern.source})\\\\`, 'g')
/** The characters that cannot be seen or told apart. That includes a space, unless it is alone between two others. */
const invisible = /(?! )[\p{C}\p{Z}\p{Default_Ignorable_Code_Point}]|^ | $|(?<= ) /gu
/** Many of these look like Latin letters. */
const greekOrCyrillic = /[\p{Script=Greek}\p{Script=Cyrillic}]/gu

/** Writes a character as its code point, such as `\u{a}` for a line break. */
function escaped(character: string): string {
  return `\\u{${character.codePointAt(0)?.toString(16) ?? ''}}`
}

/** Writes a character of a binary string as a byte, such as `\xff`. */
function escapedByte(byte: string): string {
  return `\\x${byte.charCodeAt(0).toString(16).padStart(2, '0')}`
}

function withoutLookalikes(word: string): string {
  return /\p{Script=Latin}/u.test(word) ? word.replaceAll(greekOrCyrillic, escaped) : word
}

/** Formats a key on one line. No two keys get the same text, and `typedKey` converts it back. */
export function shownKey(key: Uint8Array): string {
  const text = textOf(key)
  if (text === undefined) {
    // Not UTF-8: keep the printable ASCII characters, and escape the other bytes.
    const binary = Array.from(key, (byte) => String.fromCharCode(byte)).join('')
    return binary.replaceAll(misleadingBackslash, escapedByte).replaceAll(/[^!-~]/g, escapedByte)
  }

  const shown = text
    .replaceAll(misleadingBackslash, escaped)
    .replaceAll(/\p{L}+/gu, withoutLookalikes)
    .replaceAll(invisible, escaped)

  // Unicode has several ways to write some letters, such as é. Only the usual one is shown as it is.
  return text === text.normalize() ? shown : shown.replaceAll(/[^ -~]/gu, escaped)
}

/** Like `shownKey`, for a user name or role name. */
export function shownName(name: string): string {
  return shownKey(new TextEncoder().encode(name))
}

/** Returns the key that a text stands for. */
export function typedKey(text: string): Base64 {
  const unescaped = (escape: string, byte: string | undefined, character: string): string => {
    if (byte !== undefined) return String.fromCharCode(Number.parseInt(byte, 16))

    const codePoint = Number.parseInt(character, 16)
    return codePoint > 0x10_ff_ff ? escape : binaryOf(String.fromCodePoint(codePoint))
  }
  return btoa(binaryOf(text).replaceAll(escapePattern, unescaped))
}
