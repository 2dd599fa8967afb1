import { crc32, digestFrom, type Digests } from '../../core/index.ts'

/** A digest has 256 bits, in eight words. Only the first two are ever set. All calls reuse this array. */
const words = new Int32Array(8)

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

/** The FNV-1a hash. Unlike a CRC it is not linear, so the two hashes together give a full 64 bits. */
function fnv1a(bytes: Uint8Array): number {
  let hash = 0x811c9dc5
  for (let i = 0; i < bytes.length; i++) hash = Math.imul(hash ^ (bytes[i] ?? 0), 0x01000193)
  return hash >>> 0
}
