/**
 * Writes values as SQL from which SQLite reads exactly the same values.
 *
 * @module
 */
import type { SqlValue } from '../../../sqlite/database.ts'

/** A text that is kept as bytes, because it is very long, or is not valid UTF-8. */
export interface RawText {
  readonly bytes: Uint8Array
}

export type StoredValue = SqlValue | RawText

export function isRawText(value: StoredValue): value is RawText {
  return typeof value === 'object' && value !== null && 'bytes' in value
}

/** A longer value is written in pieces, so that it is never copied as a whole. */
const pieceBytes = 2 ** 15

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

  if (isRawText(value)) return inHex("CAST(X'", value.bytes, "' AS TEXT)")
  if (typeof value !== 'string') return inHex("X'", value, "'")
  if (controlCharacter.test(value)) return literalOf({ bytes: Buffer.from(value) })
  return `'${value.replaceAll("'", "''")}'`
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

function inHex(opening: string, bytes: Uint8Array, closing: string): string | Iterable<string> {
  return bytes.length <= pieceBytes ? opening + hexOf(bytes) + closing : inPieces(opening, bytes, closing)
}

function* inPieces(opening: string, bytes: Uint8Array, closing: string): Generator<string> {
  yield opening
  for (let start = 0; start < bytes.length; start += pieceBytes) yield hexOf(bytes.subarray(start, start + pieceBytes))
  yield closing
}

function hexOf(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString('hex')
}
