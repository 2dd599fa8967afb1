/**
 * Writes values as SQL from which SQLite reads exactly the same values.
 *
 * @module
 */
import type { SqlValue } from '../../../sqlite/database.ts'

/** A text that is not valid UTF-8, and so does not fit into a string. */
export interface RawText {
  readonly bytes: Uint8Array
}

export type StoredValue = SqlValue | RawText

export function isRawText(value: StoredValue): value is RawText {
  return typeof value === 'object' && value !== null && 'bytes' in value
}

/** A longer value is written in pieces, so that it is never copied as a whole. */
const pieceLength = 2 ** 15

/**
 * The control characters other than tab and line feed. SQLite's shell ends a line at NUL and drops a carriage return
 * before a line feed, and a terminal would obey the others.
 */
const controlCharacter = /[^\P{Cc}\t\n]/u

/** Returns the literal, or its pieces if the value is long. */
export function literalOf(value: StoredValue): string | Iterable<string> {
  if (value === null) return 'NULL'
  if (typeof value === 'bigint') return String(value)
  if (typeof value === 'number') return realLiteral(value)

  if (isRawText(value)) return enclosed("CAST(X'", value.bytes, hexOf, "' AS TEXT)")
  if (typeof value !== 'string') return enclosed("X'", value, hexOf, "'")
  if (controlCharacter.test(value)) return enclosed("CAST(X'", value, hexOf, "' AS TEXT)")
  return enclosed("'", value, (piece) => piece.replaceAll("'", "''"), "'")
}

function realLiteral(value: number): string {
  if (!Number.isFinite(value)) return value > 0 ? '9e999' : '-9e999'
  if (Object.is(value, -0)) return '-0.0'

  // Older versions of SQLite misread the smallest numbers. Scaling by a power of two is exact.
  const isTiny = value !== 0 && Math.abs(value) < 1e-280
  if (isTiny) return `${realLiteral(value * 2 ** 62)}/${2n ** 62n}`

  // SQLite does not always round a decimal number correctly, so JavaScript's shortest form could give a neighbor.
  const [digits = '', exponent] = value.toPrecision(19).split('e')
  const fraction = digits.includes('.') ? digits.replace(/(?<=\.\d+?)0+$/, '') : `${digits}.0`
  return exponent === undefined ? fraction : `${fraction}e${exponent}`
}

function hexOf(piece: string | Uint8Array): string {
  return Buffer.from(piece).toString('hex')
}

function enclosed<Value extends string | Uint8Array>(
  opening: string,
  value: Value,
  encode: (piece: Value) => string,
  closing: string,
): string | Iterable<string> {
  return value.length <= pieceLength ? opening + encode(value) + closing : inPieces(opening, value, encode, closing)
}

function* inPieces<Value extends string | Uint8Array>(
  opening: string,
  value: Value,
  encode: (piece: Value) => string,
  closing: string,
): Generator<string> {
  yield opening

  for (let start = 0; start < value.length;) {
    const last = start + pieceLength - 1
    const splitsPair = typeof value === 'string' && (value.codePointAt(last) ?? 0) > 0xffff
    const end = last + (splitsPair ? 2 : 1)

    yield encode(value.slice(start, end) as Value)
    start = end
  }
  yield closing
}
