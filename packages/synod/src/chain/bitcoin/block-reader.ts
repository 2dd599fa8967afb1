import { Malformed } from '../../core/index.ts'

/** Reads Bitcoin's serialization format: little-endian integers and length-prefixed lists. */
export class BlockReader {
  readonly bytes: Uint8Array
  /** The offset of the next byte to read. */
  at: number
  private readonly end: number

  constructor(bytes: Uint8Array, from = 0, end: number = bytes.length) {
    this.bytes = bytes
    this.at = from
    this.end = Math.min(end, bytes.length)
  }

  /** The number of bytes that have not been read yet. */
  get left(): number {
    return this.end - this.at
  }

  /** Returns the next `count` bytes, without copying them. */
  take(count: number): Uint8Array {
    if (count > this.left)
      throw new Malformed(`${count} bytes expected at offset ${this.at}, but only ${this.left} remain`)

    this.at += count
    return this.bytes.subarray(this.at - count, this.at)
  }

  u8(): number {
    return this.take(1)[0] ?? 0
  }

  u32(): number {
    const [a = 0, b = 0, c = 0, d = 0] = this.take(4)
    return (a | (b << 8) | (c << 16) | (d << 24)) >>> 0
  }

  /**
   * Reads a list's length in CompactSize encoding. A first byte below 0xfd is the length itself. After 0xfd, the length
   * is in the next two bytes, after 0xfe in the next four, and after 0xff in the next eight, which no real list needs.
   *
   * Throws `Malformed` if the remaining input is too short for that many elements of at least `elementBytesMin` bytes.
   */
  count(elementBytesMin: number): number {
    const { at } = this
    const first = this.u8()
    if (first === 0xff) throw new Malformed(`the list at offset ${at} claims 2^32 or more elements`)

    let count = first
    if (first === 0xfd) count = this.u8() | (this.u8() << 8)
    else if (first === 0xfe) count = this.u32()

    if (count * elementBytesMin > this.left)
      throw new Malformed(
        `a list of ${count} elements at offset ${at} does not fit in the remaining ${this.left} bytes`,
      )
    return count
  }
}
