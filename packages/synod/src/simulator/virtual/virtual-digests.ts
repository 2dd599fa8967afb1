import { crc32, digestFrom, type Digests } from '../../core/index.ts'

/**
 * Fast digests for simulations: two short hashes in place of SHA-256, which would dominate the run time. They are not
 * secure, but no simulated Byzantine node looks for collisions.
 */
export const virtualDigests: Digests = {
  digest(bytes) {
    words[0] = crc32(bytes)
    words[1] = fnv1a(bytes)
    return digestFrom(words)
  },
}

/** The 256 bits of a digest, of which only the first 64 are ever set. The array is reused. */
const words = new Int32Array(8)

/** FNV-1a. Unlike a CRC it is not linear, so the two hashes together give a full 64 bits. */
function fnv1a(bytes: Uint8Array): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ (bytes[i] ?? 0), 0x01000193)
  return hash >>> 0
}
