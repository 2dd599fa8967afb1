import { encodeUtf8, type Digest, type Digests } from '../../core/index.ts'

const blockBytes = 256 * 1024

/**
 * Computes a state's digest as the digest of the digests of its fixed-size blocks. The result does not depend on how
 * the bytes are chunked, and the host can hash each block in one native call.
 */
export class StateDigest {
  private readonly digests: Digests
  private readonly block = new Uint8Array(blockBytes)
  /** How much of `block` is filled. */
  private length = 0
  private readonly blockDigests: string[] = []

  constructor(digests: Digests) {
    this.digests = digests
  }

  add(bytes: Uint8Array): void {
    for (let at = 0; at < bytes.length;) {
      const part = bytes.subarray(at, at + blockBytes - this.length)
      this.block.set(part, this.length)
      this.length += part.length
      at += part.length
      if (this.length === blockBytes) this.endBlock()
    }
  }

  private endBlock(): void {
    this.blockDigests.push(this.digests.digest(this.block.subarray(0, this.length)))
    this.length = 0
  }

  finish(): Digest {
    this.endBlock()
    return this.digests.digest(encodeUtf8(this.blockDigests.join('')))
  }
}
