// Splits a line of `synod txn` into words. A word is bare, in single quotes (taken literally), or in double quotes
// (with Go's escape sequences). Doubtful quoting is an error, because a misread word would write or compare the wrong
// data.

import { UsageError } from '../../base/exit.ts'

export interface Word {
  /** Without its quotes, and with its escapes as they were written. */
  readonly text: string
  readonly bytes: Uint8Array
  readonly isQuoted: boolean
}

/** The bytes for `\n`, `\t` and the like. */
const controls: Readonly<Record<string, number>> = { a: 7, b: 8, t: 9, n: 10, v: 11, f: 12, r: 13 }
/** One escape sequence: `\x41`, `\u0041`, `\U00000041`, `\101`, or a backslash and any character. */
const escapePattern = /(\\(?:x[\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|[0-3][0-7]{2}|.))/su

/** A regular expression for a word in double or single quotes. */
export const quotedWord: string = String.raw`"[^"\\]*(?:\\.[^"\\]*)*"|'[^']*'`
/** A quoted word and whatever follows it without a space, or else a bare word. */
const wordPattern = new RegExp(String.raw`(${quotedWord})(\S*)|\S+`, 'gsu')
const quotedPattern = new RegExp(quotedWord, 'gsu')

/** Control and formatting characters, except tabs and the joiners that some scripts and emoji need. */
const invisible = /(?![\t\u200C]|\u200D)[\p{Cc}\p{Cf}\p{Zl}\p{Zp}]/u
/** What editors and other languages use as a quotation mark. */
const otherQuote = /^[`´\p{Quotation_Mark}]|[`´“”«»＂]$/u

/** Splits a line at spaces outside quotes. Throws `UsageError` for quoting that could be misread. */
export function wordsOf(line: string): Word[] {
  const [hidden] = invisible.exec(line.replaceAll(quotedPattern, '')) ?? []
  if (hidden !== undefined) {
    const point = (hidden.codePointAt(0) ?? 0).toString(16).toUpperCase().padStart(4, '0')
    throw new UsageError(`found the invisible character U+${point}: remove it, or put the word in double quotes`)
  }

  return Array.from(line.matchAll(wordPattern), ([word, inQuotes, after]) => {
    if (inQuotes === undefined) return plainWord(word)
    if (after !== '') throw new UsageError(`expected a space after ${inQuotes}, found ${after}`)
    const text = word.slice(1, -1)
    return { text, bytes: word.startsWith("'") ? utf8(text) : unescaped(text), isQuoted: true }
  })
}

/** Quotes within a word are data, as in etcdctl: `{"a":1}`, `it's`. */
function plainWord(word: string): Word {
  if (/^["']/.test(word)) throw new UsageError(`the quote of ${word} is not closed`)
  if (otherQuote.test(word)) throw new UsageError(`${word} has unsupported quotation marks: use straight double quotes`)

  // Refuse an odd number of quotes. Splitting at them then gives an even number of parts.
  const quote = word.endsWith("'") ? "'" : '"'
  if (word.split(quote).length % 2 === 0)
    throw new UsageError(`${word} has an unmatched quote: put the whole word in double quotes`)
  return { text: word, bytes: utf8(word), isQuoted: false }
}

/** Double quotes allow Go's escapes, as in etcdctl. */
function unescaped(text: string): Uint8Array {
  // Splitting at a capture group puts the escape sequences at the odd indexes.
  const parts = text.split(escapePattern).map((part, i) => (i % 2 === 0 ? utf8(part) : bytesOfEscape(part)))
  return new Uint8Array(Buffer.concat(parts))
}

function bytesOfEscape(written: string): Uint8Array {
  const rest = written.slice(1)
  const control = controls[rest]
  if (control !== undefined) return Uint8Array.of(control)
  if (/^x../.test(rest)) return Uint8Array.of(Number.parseInt(rest.slice(1), 16))
  if (/^\d../.test(rest)) return Uint8Array.of(Number.parseInt(rest, 8))
  if (/^["'\\]/.test(rest)) return utf8(rest)

  // What remains is a Unicode escape, or is invalid and parses as NaN. 0x10FFFF is the highest code point.
  const point = Number.parseInt(rest.slice(1), 16)
  if (point <= 0x10_ffff) return utf8(String.fromCodePoint(point))
  throw new UsageError(`${written} is not an escape sequence: write a backslash as \\\\`)
}

/** Encodes text as UTF-8. Throws for half a surrogate pair, which `TextEncoder` would silently replace with U+FFFD. */
export function utf8(text: string): Uint8Array {
  if (!text.isWellFormed())
    throw new UsageError(`${JSON.stringify(text)} has half a surrogate pair, which is not a valid character`)
  return new TextEncoder().encode(text)
}
