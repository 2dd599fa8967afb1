import { crc32, encodeUtf8, type Command, type Digests, type NodeId } from '../../../core/index.ts'
import { virtualDigests } from '../../../simulator/index.ts'

// The commands of PBFT's contests. A large command is a run of zeros from one shared buffer, and is identified by its
// length alone. It is never copied or hashed, so a command of megabytes costs as little as one of a few bytes.

/** The size of a transport frame. A command of this size cannot be passed on with its certificate. */
export const frameBytes: number = 16 * 1024 * 1024

/** Allocated on first use. */
let zeros: Uint8Array | undefined

/** Returns a command that holds this text, or this number of zeros. */
export function commandWith(origin: NodeId, sequence: number, payload: string | number): Command {
  if (typeof payload === 'number') {
    zeros ??= new Uint8Array(frameBytes)
    return { origin, sequence, checksum: 0, bytes: zeros.subarray(0, payload) }
  }

  const bytes = encodeUtf8(payload)
  return { origin, sequence, checksum: crc32(bytes), bytes }
}

/** The simulator's digests, except that a run of zeros is digested by its length. */
export const contestDigests: Digests = {
  digest(bytes) {
    // Test the length first, because V8 moves a short array off the heap once its buffer is read.
    const isZeros = bytes.length > 1024 && bytes.buffer === zeros?.buffer
    return virtualDigests.digest(isZeros ? encodeUtf8(`${bytes.length} zeros`) : bytes)
  },
}
