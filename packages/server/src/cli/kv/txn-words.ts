// Splits a line of `synod txn` into words. A word is bare, in single quotes (taken literally), or in double quotes
// (with Go's escape sequences). Doubtful quoting is an error, because a misread word would write or compare the wrong
// data.

import { UsageError } from '../../base/exit.ts'

export interface Word {
  /** Without its quotes, and with its escapes as they were written. */
  readonly text: string
  /** What the word stands for, with its escapes decoded. */
  readonly bytes: Uint8Array
  readonly isQuoted: boolean
}

/** The source of a regular expression for a word in double or single quotes. */
export const quotedWord: string = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"|'[^']*'`
const quotedPattern = new RegExp(quotedWord, 'gsu')
/** Matches a quoted or a bare word. Of a quoted word, it captures the word, and any text stuck to its closing quote. */
const wordPattern = new RegExp(String.raw`(${quotedWord})(\S*)|\S+`, 'gsu')

/** Splits a line at spaces outside quotes. Throws `UsageError` for quoting that could be misread. */
export function wordsOf(line: string): Word[] {
  refuseInvisibleCharacters(line)

  return Array.from(line.matchAll(wordPattern), ([word, quoted, stuckToQuote]) => {
    if (quoted === undefined) return parseBareWord(word)
    if (stuckToQuote !== '') throw new UsageError(`expected a space after ${quoted}, found ${stuckToQuote}`)

    const text = word.slice(1, -1)
    return { text, bytes: word.startsWith("'") ? utf8(text) : decodeEscapes(text), isQuoted: true }
  })
}

/** Control and formatting characters, except tabs and the two joiners (U+200C, U+200D) that scripts and emoji need. */
const invisiblePattern = /(?![\t\u200C]|\u200D)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u

/** Outside quotes, an invisible character would become part of a key without the user's knowledge. */
function refuseInvisibleCharacters(line: string): void {
  const outsideQuotes = line.replaceAll(quotedPattern, '')
  const [character] = invisiblePattern.exec(outsideQuotes) ?? []
  if (character === undefined) return

  const codePoint = (character.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
  throw new UsageError(`found the invisible character U+${codePoint}: remove it, or put the word in double quotes`)
}

/** Matches a word that begins or ends with a quotation mark of another kind, such as an editor's curly quotes. */
const unsupportedQuotePattern = /^[`´\p{Quotation_Mark}]|[`´“”«»＂]$/u

/** Parses a word that is not in quotes. Quotes inside it are data, as in etcdctl: `{"a":1}`, `it's`. */
function parseBareWord(word: string): Word {
  if (/^["']/.test(word)) throw new UsageError(`the quote of ${word} is not closed`)
  if (unsupportedQuotePattern.test(word))
    throw new UsageError(`${word} has unsupported quotation marks: use straight double quotes`)

  // An odd number of quotes, as in `abc"`, suggests that one was forgotten. Single quotes are counted only in a word
  // that ends with one, so that `it's` is allowed.
  const quote = word.endsWith("'") ? "'" : '"'
  const quoteCount = word.split(quote).length - 1
  if (quoteCount % 2 === 1) throw new UsageError(`${word} has an unmatched quote: put the whole word in double quotes`)

  return { text: word, bytes: utf8(word), isQuoted: false }
}

/** One escape sequence: `\x41`, `\u0041`, `\U00000041`, `\101`, or a backslash and any character. */
const escapePattern = /(\\(?:x[\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|[0-3][0-7]{2}|.))/su
/** The bytes for `\n`, `\t` and the like, by the letter after the backslash. */
const controlBytes: Readonly<Record<string, number>> = { a: 7, b: 8, t: 9, n: 10, v: 11, f: 12, r: 13 }
const highestCodePoint = 0x10_ffff

/** Decodes the text between double quotes, which may have Go's escapes, as in etcdctl. */
function decodeEscapes(text: string): Uint8Array {
  // The pattern has a capture group, so `split` keeps the escapes. They alternate with the plain text around them.
  const parts = text.split(escapePattern).map((part, i) => (i % 2 === 0 ? utf8(part) : decodeOneEscape(part)))
  return new Uint8Array(Buffer.concat(parts))
}

/** Decodes one match of `escapePattern`. */
function decodeOneEscape(sequence: string): Uint8Array {
  const afterBackslash = sequence.slice(1)
  const controlByte = controlBytes[afterBackslash]
  if (controlByte !== undefined) return Uint8Array.of(controlByte)

  // One byte in hexadecimal (`\x41`) or in octal (`\101`).
  if (/^x../.test(afterBackslash)) return Uint8Array.of(Number.parseInt(afterBackslash.slice(1), 16))
  if (/^\d../.test(afterBackslash)) return Uint8Array.of(Number.parseInt(afterBackslash, 8))

  // An escaped quote or backslash stands for itself.
  if (/^["'\\]/.test(afterBackslash)) return utf8(afterBackslash)

  // The only valid escapes that remain are `\u` and `\U` with a code point. One such as `\q` has no digits, hence NaN.
  const codePoint = Number.parseInt(afterBackslash.slice(1), 16)
  if (Number.isNaN(codePoint) || codePoint > highestCodePoint)
    throw new UsageError(`${sequence} is not an escape sequence: write a backslash as \\\\`)
  return utf8(String.fromCodePoint(codePoint))
}

/** Calls `parse`. If that throws a `UsageError`, its message gets the prefix `where`: the place in the input. */
export function withLocation<Result>(where: string, parse: () => Result): Result {
  try {
    return parse()
  } catch (error) {
    throw error instanceof UsageError ? new UsageError(`${where}: ${error.message}`) : error
  }
}

/** Encodes text as UTF-8. Throws for half a surrogate pair, which `TextEncoder` would silently replace with U+FFFD. */
export function utf8(text: string): Uint8Array {
  if (!text.isWellFormed())
    throw new UsageError(`${JSON.stringify(text)} has half a surrogate pair, which is not a valid character`)
  return new TextEncoder().encode(text)
}
