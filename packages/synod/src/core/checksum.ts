import type { Checksum } from './ports.ts'

/**
 * CRC-32 (IEEE 802.3, the same as zlib's), for platforms without a native one. It uses "slicing-by-8" (Kounavis and
 * Berry 2005): each step looks up eight bytes in the eight rows of `table`, whose offsets are multiples of 256.
 *
 * It covers the bytes in [from, to). Pass an earlier result as `seed` to continue that checksum.
 */
export const crc32: Checksum = (bytes, seed = 0, from = 0, to = bytes.length) => {
  let crc = ~seed | 0
  let at = from

  // Eight bytes at a time. The first byte is looked up in row 7, at 7 × 256 = 1792, and the last in row 0.
  for (const end = to - 7; at < end; at += 8) {
    crc ^=
      byteAt(bytes, at) | (byteAt(bytes, at + 1) << 8) | (byteAt(bytes, at + 2) << 16) | (byteAt(bytes, at + 3) << 24)
    crc =
      entry(1792 + (crc & 0xff)) ^
      entry(1536 + ((crc >>> 8) & 0xff)) ^
      entry(1280 + ((crc >>> 16) & 0xff)) ^
      entry(1024 + (crc >>> 24)) ^
      entry(768 + byteAt(bytes, at + 4)) ^
      entry(512 + byteAt(bytes, at + 5)) ^
      entry(256 + byteAt(bytes, at + 6)) ^
      entry(byteAt(bytes, at + 7))
  }

  // The remaining bytes, one at a time.
  for (; at < to; at++) crc = entry((crc ^ byteAt(bytes, at)) & 0xff) ^ (crc >>> 8)
  return ~crc >>> 0
}

function byteAt(bytes: Uint8Array, at: number): number {
  return bytes[at] ?? 0
}

/** Row 0: what each byte does to the checksum. Rows 1 to 7: the same with that many zero bytes after it. */
const table = new Int32Array(8 * 256)

function entry(at: number): number {
  return table[at] ?? 0
}

const reflectedPolynomial = 0xedb88320

// Row 0.
for (let byte = 0; byte < 256; byte++) {
  let crc = byte
  for (let bit = 0; bit < 8; bit++) crc = (crc & 1) === 1 ? (crc >>> 1) ^ reflectedPolynomial : crc >>> 1
  table[byte] = crc
}

// Each further row follows from the one before it.
for (let at = 256; at < table.length; at++) {
  const before = entry(at - 256)
  table[at] = (before >>> 8) ^ entry(before & 0xff)
}
