import { encodeUtf8, type Digest, type Digests } from '../../core/index.ts'

const blockBytes = 256 * 1024

/**
 * Computes a cryptographic hash (a digest) of a state that arrives in pieces.
 *
 * The bytes are collected into blocks of a fixed size, and each block is hashed. The result is the hash of all those
 * hashes. It therefore does not depend on where the pieces begin and end, and each block takes only one native call.
 */
export class StateDigest {
  private readonly digests: Digests
  private readonly block = new Uint8Array(blockBytes)
  /** How many bytes of `block` are in use. */
  private filled = 0
  private readonly blockDigests: string[] = []

  constructor(digests: Digests) {
    this.digests = digests
  }

  add(bytes: Uint8Array): void {
    let copied = 0
    while (copied < bytes.length) {
      const room = blockBytes - this.filled
      const part = bytes.subarray(copied, copied + room)
      this.block.set(part, this.filled)
      this.filled += part.length
      copied += part.length
      if (this.filled === blockBytes) this.endBlock()
    }
  }

  private endBlock(): void {
    this.blockDigests.push(this.digests.digest(this.block.subarray(0, this.filled)))
    this.filled = 0
  }

  finish(): Digest {
    this.endBlock()
    return this.digests.digest(encodeUtf8(this.blockDigests.join('')))
  }
}
