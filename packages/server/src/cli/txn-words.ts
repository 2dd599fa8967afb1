import { UsageError } from '../config/exit.ts'

export interface Word {
  /** Without its quotes, and with its escapes as they were written. */
  readonly text: string
  readonly bytes: Uint8Array
  readonly isQuoted: boolean
}

const controls: Readonly<Record<string, number>> = { a: 7, b: 8, t: 9, n: 10, v: 11, f: 12, r: 13 }
const escape = /(\\(?:x[\da-fA-F]{2}|u[\da-fA-F]{4}|U[\da-fA-F]{8}|[0-3][0-7]{2}|.))/su

/** Splits at spaces. Quotes keep spaces. */
export function wordsOf(line: string): Word[] {
  return (line.match(/"(?:[^"\\]|\\.)*"|'[^']*'|\S+/g) ?? []).map((word) => {
    if (!/^["']/.test(word)) return { text: word, bytes: utf8(word), isQuoted: false }
    if (!/^(?:"(?:[^"\\]|\\.)*"|'[^']*')$/s.test(word)) throw new UsageError(`the quote of ${word} is not closed`)
    const text = word.slice(1, -1)
    return { text, bytes: word.startsWith("'") ? utf8(text) : unquote(word), isQuoted: true }
  })
}

/** Between double quotes, escapes are those of Go, as etcdctl reads them. */
export function unquote(word: string): Uint8Array {
  if (!word.startsWith('"')) return utf8(word)
  if (!/^".*"$/s.test(word)) throw new UsageError(`the quote of ${word} is not closed`)
  const parts = word.slice(1, -1).split(escape)
  return new Uint8Array(Buffer.concat(parts.map((part, i) => (i % 2 === 0 ? utf8(part) : escaped(part)))))
}

function escaped(written: string): Uint8Array {
  const rest = written.slice(1)
  const control = controls[rest]
  if (control !== undefined) return Uint8Array.of(control)
  if (/^x../.test(rest)) return Uint8Array.of(Number.parseInt(rest.slice(1), 16))
  if (/^\d../.test(rest)) return Uint8Array.of(Number.parseInt(rest, 8))
  if (/^[^a-z\d]/i.test(rest)) return utf8(rest)
  const point = Number.parseInt(rest.slice(1), 16)
  if (point <= 0x10_ffff) return utf8(String.fromCodePoint(point))
  throw new UsageError(`${written} is no escape: write a backslash as \\\\`)
}

/** `TextEncoder` would silently store half a surrogate pair as U+FFFD. */
export function utf8(text: string): Uint8Array {
  if (!text.isWellFormed())
    throw new UsageError(`${JSON.stringify(text)} has half a surrogate pair, which is no character`)
  return new TextEncoder().encode(text)
}
