import { decodeUtf8, encodeUtf8 } from '../../../core/index.ts'

// Plans and histories have only short values, so that replay files stay small and the checker stays fast. In a run with
// large values, zero bytes are appended to a value on its way to the store, and removed from it on its way back.

/** A padded value has one of these shares of the largest size. Half of the values stay short. */
const shares = [0, 0, 0, 0, 0, 0, 0, 0, 1 / 32, 1 / 32, 1 / 16, 1 / 8, 1 / 4, 1 / 4, 1 / 2, 1]

/** Encodes a value, and pads it to at most `bytesMax` bytes. The same value always gets the same size. */
export function encodeValue(value: string, bytesMax: number): Uint8Array {
  const bytes = encodeUtf8(value)
  const sum = bytes.reduce((total, byte) => total + byte, 0)
  const size = Math.floor(bytesMax * (shares[sum % shares.length] ?? 0))
  if (size <= bytes.length) return bytes

  const padded = new Uint8Array(size)
  padded.set(bytes)
  return padded
}

export function decodeValue(bytes: Uint8Array): string {
  const paddingStart = bytes.indexOf(0)
  return decodeUtf8(paddingStart < 0 ? bytes : bytes.subarray(0, paddingStart))
}
