import type { Checksum } from './ports.ts'

// CRC-32 (IEEE 802.3, the same as zlib's), for platforms without a native one.
//
// The classic algorithm handles one byte per step, with a table of 256 precomputed values. "Slicing-by-8" (Kounavis and
// Berry 2005) handles eight bytes per step, with eight such tables.

const reflectedPolynomial = 0xedb88320

/**
 * The eight tables, as consecutive rows of 256 values. Row n says what a byte contributes to the checksum when n more
 * bytes follow it in the same step.
 */
const table = new Int32Array(8 * 256)

// Row 0 is the classic table: divide each byte by the polynomial, bit by bit.
for (let byte = 0; byte < 256; byte++) {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ reflectedPolynomial : crc >>> 1
  table[byte] = crc
}

// Each further value is the one in the previous row, continued with a zero byte.
for (let at = 256; at < table.length; at++) {
  const inPreviousRow = table[at - 256] ?? 0
  table[at] = (inPreviousRow >>> 8) ^ lookUp(0, inPreviousRow & 0xff)
}

/** Returns the CRC-32 of the bytes in [from, to). Pass an earlier result as `seed` to continue that checksum. */
export const crc32: Checksum = (bytes, seed = 0, from = 0, to = bytes.length) => {
  // The standard inverts all bits at the start and at the end.
  let crc = ~seed | 0
  let at = from

  // Eight bytes at a time. The checksum so far has four bytes, which are combined with the first four of the input.
  for (const end = to - 7; at < end; at += 8) {
    crc ^=
      byteAt(bytes, at) | (byteAt(bytes, at + 1) << 8) | (byteAt(bytes, at + 2) << 16) | (byteAt(bytes, at + 3) << 24)
    crc =
      lookUp(7, crc & 0xff) ^
      lookUp(6, (crc >>> 8) & 0xff) ^
      lookUp(5, (crc >>> 16) & 0xff) ^
      lookUp(4, crc >>> 24) ^
      lookUp(3, byteAt(bytes, at + 4)) ^
      lookUp(2, byteAt(bytes, at + 5)) ^
      lookUp(1, byteAt(bytes, at + 6)) ^
      lookUp(0, byteAt(bytes, at + 7))
  }

  // The remaining bytes, one at a time.
  for (; at < to; at++) crc = lookUp(0, (crc ^ byteAt(bytes, at)) & 0xff) ^ (crc >>> 8)
  return ~crc >>> 0
}

function lookUp(row: number, byte: number): number {
  return table[row * 256 + byte] ?? 0
}

function byteAt(bytes: Uint8Array, at: number): number {
  return bytes[at] ?? 0
}
