import { DoubleSha256, hashOfText, hashText, headerBytes } from '../double-sha256.ts'

/** A Bitcoin block header, which is the input to proof of work. Hashes are in hex, as Bitcoin's tools print them. */
export interface Header {
  readonly version: number
  /** The hash of the previous header. */
  readonly previous: string
  /** The root of the Merkle tree of the block's transactions. */
  readonly merkleRoot: string
  /** The miner's timestamp, in seconds since the Unix epoch. */
  readonly time: number
  /** The proof-of-work target, in Bitcoin's compact encoding. */
  readonly bits: number
  readonly nonce: number
}

/** The position of each field in a serialized header. Numbers are little-endian: hence the `true` arguments below. */
export const offsets = { version: 0, previous: 4, merkleRoot: 36, time: 68, bits: 72, nonce: 76 }

/** Decodes the 80-byte header at offset `from`, without validating it. */
export function readHeader(bytes: Uint8Array, from = 0): Header {
  const view = new DataView(bytes.buffer, bytes.byteOffset + from, headerBytes)
  return {
    version: view.getInt32(offsets.version, true),
    previous: hashText(readHash(view, offsets.previous)),
    merkleRoot: hashText(readHash(view, offsets.merkleRoot)),
    time: view.getUint32(offsets.time, true),
    bits: view.getUint32(offsets.bits, true),
    nonce: view.getUint32(offsets.nonce, true),
  }
}

/** Encodes a header as its 80 bytes. */
export function writeHeader(header: Header): Uint8Array {
  const bytes = new Uint8Array(headerBytes)
  const view = new DataView(bytes.buffer)

  view.setInt32(offsets.version, header.version, true)
  writeHash(view, offsets.previous, header.previous)
  writeHash(view, offsets.merkleRoot, header.merkleRoot)
  view.setUint32(offsets.time, header.time, true)
  view.setUint32(offsets.bits, header.bits, true)
  view.setUint32(offsets.nonce, header.nonce, true)
  return bytes
}

/** Returns the block hash of an 80-byte header, in hex, as Bitcoin's tools print it. */
export function headerHash(bytes: Uint8Array): string {
  const hasher = new DoubleSha256()
  hasher.header(bytes)
  return hashText(hasher.hash)
}

// These three read one field of the header at offset `from`. Unlike `readHeader`, they allocate nothing.

export function readVersion(bytes: Uint8Array, from = 0): number {
  return readInt32(bytes, from + offsets.version)
}

export function readTime(bytes: Uint8Array, from = 0): number {
  return readInt32(bytes, from + offsets.time) >>> 0
}

export function readBits(bytes: Uint8Array, from = 0): number {
  return readInt32(bytes, from + offsets.bits) >>> 0
}

/** Reads a signed little-endian 32-bit integer. */
function readInt32(bytes: Uint8Array, offset: number): number {
  return (
    (bytes[offset] ?? 0) |
    ((bytes[offset + 1] ?? 0) << 8) |
    ((bytes[offset + 2] ?? 0) << 16) |
    ((bytes[offset + 3] ?? 0) << 24)
  )
}

/** Reads a hash as eight big-endian 32-bit words, the form in which SHA-256 computes it. */
function readHash(view: DataView, from: number): Int32Array {
  return Int32Array.from({ length: 8 }, (_, i) => view.getInt32(from + 4 * i))
}

function writeHash(view: DataView, from: number, hash: string): void {
  for (const [i, word] of hashOfText(hash).entries()) view.setInt32(from + 4 * i, word)
}
