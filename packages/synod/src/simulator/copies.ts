/** The size of a shared buffer. */
const sharedBufferBytes = 64 * 1024
/** Up to this length, V8 stores an array's bytes inline, which is even cheaper than sharing a buffer. */
const smallBytes = 64

/**
 * Copies the simulator's network messages and disk writes. One allocation per copy would cost more than the copying, so
 * most copies are parts of a large shared buffer. A buffer stays alive as long as any of its copies does.
 */
export class Copies {
  /** The buffer that is being filled. */
  private sharedBuffer = new Uint8Array(0)
  /** How many bytes at the start of `sharedBuffer` are taken. */
  private used = 0

  /** Returns a copy of the bytes. */
  of(bytes: Uint8Array): Uint8Array {
    if (bytes.length <= smallBytes) return bytes.slice()

    const copy = this.allocate(bytes.length)
    copy.set(bytes)
    return copy
  }

  /** Joins the parts into one copy. */
  joined(parts: readonly Uint8Array[]): Uint8Array {
    const [first] = parts
    if (first !== undefined && parts.length === 1) return this.of(first)

    let length = 0
    for (const part of parts) length += part.length
    const copy = this.allocate(length)

    let at = 0
    for (const part of parts) {
      copy.set(part, at)
      at += part.length
    }
    return copy
  }

  /** Returns space for a copy. A large copy gets a buffer of its own, and the others get a part of the shared one. */
  private allocate(length: number): Uint8Array {
    const needsOwnBuffer = length > sharedBufferBytes / 8
    if (needsOwnBuffer) return new Uint8Array(length)

    if (this.used + length > this.sharedBuffer.length) {
      // The buffers start small, because a short run makes few copies.
      const size = Math.min(sharedBufferBytes, 4 * Math.max(length, this.sharedBuffer.length))
      this.sharedBuffer = new Uint8Array(size)
      this.used = 0
    }

    const from = this.used
    this.used = from + length
    return this.sharedBuffer.subarray(from, from + length)
  }
}
