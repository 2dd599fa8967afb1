/** The size of one shared allocation. */
const pageBytes = 64 * 1024
/** The largest array that is put into a page. A larger one gets its own buffer. */
const sharedBytesMax = pageBytes / 16

/**
 * Copies small byte arrays side by side into shared pages. A separate buffer for each would cost far more in allocation
 * and garbage collection. It suits arrays that are released in roughly the order in which they were copied, such as log
 * entries, because a page is freed only when all of its arrays are.
 */
export class Slab {
  private page = new Uint8Array(0)
  /** How many bytes of the current page are handed out. */
  private used = 0

  /** Returns a copy of the first `length` bytes. */
  copy(bytes: Uint8Array, length: number): Uint8Array {
    if (length > sharedBytesMax) return bytes.slice(0, length)

    const copy = this.allocate(length)
    copy.set(length === bytes.length ? bytes : bytes.subarray(0, length))
    return copy
  }

  /** Copies the parts into one array. */
  join(parts: readonly Uint8Array[]): Uint8Array {
    const [first] = parts
    if (first !== undefined && parts.length === 1) return this.copy(first, first.length)

    const length = parts.reduce((sum, part) => sum + part.length, 0)
    const joined = length > sharedBytesMax ? new Uint8Array(length) : this.allocate(length)
    let offset = 0
    for (const part of parts) {
      joined.set(part, offset)
      offset += part.length
    }
    return joined
  }

  private allocate(length: number): Uint8Array {
    if (length > this.page.length - this.used) {
      this.page = new Uint8Array(pageBytes)
      this.used = 0
    }
    this.used += length
    return this.page.subarray(this.used - length, this.used)
  }
}
