import { delimitedType, noBytes, TooLong, twoTo32, varintBytesMax, varintType } from './protobuf.ts'

// Writes the protobuf wire format. Each field starts with a tag, `field number << 3 | wire type`, and the wire type
// says how the value is encoded. Tags, lengths and integers are varints: seven bits per byte, the lowest first, with
// the top bit set in every byte but the last.

const initialBufferBytes = 4096
/** A message is built entirely in memory. This limit is a little less than a gRPC channel accepts by default. */
const messageBytesMax = 248 * 1024 * 1024
/** A buffer that has grown beyond this size for one long message is released afterward. */
const keptBufferBytesMax = 4 * 1024 * 1024

// Every platform has this, but ECMAScript does not declare it.
declare const TextEncoder: new () => { encode(text: string): Uint8Array }

const encoder = new TextEncoder()
/** Splits a 64-bit integer into its halves, several times faster than BigInt arithmetic. */
const halves = new DataView(new ArrayBuffer(8))

/**
 * Writes a message backward, from its last byte to its first. A nested message's length is then known when its prefix
 * is written, so one pass is enough, nothing is moved, and every varint has its shortest form. Fields must therefore be
 * written in *descending* order, and lists from their last element. Fields with their default value are omitted.
 *
 * For example, these calls write the message `{ 1: { 1: 5 }, 2: true }`. The right column is the end of the buffer:
 *
 *   out.flag(2, true)                       10 01   the tag of field 2, and its value
 *   const mark = out.begin()                10 01
 *   out.number(1, 5)                  08 05 10 01   the nested message's only field
 *   out.end(1, mark)            0A 02 08 05 10 01   the nested message's tag, and its length of 2 bytes
 *
 * One writer can be reused for all messages: `finish` returns a view that is valid until the next `reset`.
 */
export class ProtoWriter {
  private buffer: Uint8Array
  /** The offset of the first byte written so far. The message extends from here to the end of the buffer. */
  private at: number
  /** The view that `finish` returned last. */
  private lastResult: Uint8Array
  /** The maximum length of a message. */
  readonly bytesMax: number

  constructor(bytesMax: number = messageBytesMax) {
    this.bytesMax = bytesMax
    this.buffer = new Uint8Array(initialBufferBytes)
    this.at = initialBufferBytes
    this.lastResult = noBytes
  }

  reset(): this {
    if (this.buffer.length > keptBufferBytesMax) this.buffer = new Uint8Array(initialBufferBytes)
    this.at = this.buffer.length
    return this
  }

  /**
   * Returns the message. Consecutive messages of equal length share one view object, which avoids an allocation for
   * most responses.
   */
  finish(): Uint8Array {
    const { lastResult, buffer, at } = this
    if (lastResult.buffer === buffer.buffer && lastResult.byteOffset === at) return lastResult

    this.lastResult = buffer.subarray(at)
    return this.lastResult
  }

  flag(field: number, value: boolean): void {
    if (!value) return
    this.writeByte(1)
    this.writeTag(field, varintType)
  }

  /** Writes an integer between −2^53 and 2^53 as an int64, uint64 or enum. */
  number(field: number, value: number): void {
    if (value === 0) return
    // A value below 0x80 is a varint of one byte. Any other is passed as its low and its high 32 bits.
    if (value > 0 && value < 0x80) this.writeByte(value)
    else this.writeVarint(value >>> 0, Math.floor(value / twoTo32) >>> 0)
    this.writeTag(field, varintType)
  }

  /** Writes all 64 bits of an int64 or uint64. */
  bigint(field: number, value: bigint): void {
    if (value !== 0n) this.chosen(field, value)
  }

  /**
   * Like `bigint`, but also writes a 0. Use it for the chosen alternative of a `oneof`, where omitting the field would
   * lose the choice.
   */
  chosen(field: number, value: bigint): void {
    this.packed(value)
    this.writeTag(field, varintType)
  }

  /** Writes an integer without a tag. A packed list is a sequence of these, between `begin` and `end`. */
  packed(value: bigint): void {
    halves.setBigUint64(0, value)
    const high = halves.getUint32(0)
    const low = halves.getUint32(4)
    this.writeVarint(low, high)
  }

  bytes(field: number, value: Uint8Array): void {
    if (value.length !== 0) this.element(field, value)
  }

  text(field: number, value: string): void {
    if (value !== '') this.element(field, encoder.encode(value))
  }

  /** Like `bytes`, but also writes an empty value. Use it for an element of a list, or an alternative of a `oneof`. */
  element(field: number, value: Uint8Array): void {
    this.raw(value)
    this.writeLength(value.length)
    this.writeTag(field, delimitedType)
  }

  /** Writes bytes that are already in the wire format. */
  raw(value: Uint8Array): void {
    this.reserve(value.length)
    this.at -= value.length
    this.buffer.set(value, this.at)
  }

  /** Starts a nested message. Write its fields in descending order, then pass the returned mark to `end`. */
  begin(): number {
    // The mark is the number of bytes written so far. Unlike an offset, it stays valid when the buffer grows.
    return this.buffer.length - this.at
  }

  /** Completes the nested message that began at `mark`, by writing its length and its tag in front of it. */
  end(field: number, mark: number): void {
    this.writeLength(this.buffer.length - this.at - mark)
    this.writeTag(field, delimitedType)
  }

  private writeLength(value: number): void {
    if (value < 0x80) this.writeByte(value)
    else this.writeVarint(value, 0)
  }

  private writeTag(field: number, wireType: number): void {
    // Up to field 15, the tag fits in one byte.
    if (field < 16) this.writeByte((field << 3) | wireType)
    else this.writeVarint((field << 3) | wireType, 0)
  }

  private writeByte(value: number): void {
    if (this.at === 0) this.reserve(1)
    this.buffer[--this.at] = value
  }

  /** Writes a 64-bit number, given as two unsigned 32-bit halves. Each step shifts both halves right by seven bits. */
  private writeVarint(low: number, high: number): void {
    this.reserve(varintBytesMax)

    // The bytes of a varint are written forward, so count them first.
    let length = 1
    for (let restLow = low, restHigh = high; restLow > 0x7f || restHigh > 0; length++) {
      restLow = ((restLow >>> 7) | (restHigh << 25)) >>> 0
      restHigh >>>= 7
    }

    this.at -= length
    let at = this.at
    for (; length > 1; length--) {
      this.buffer[at++] = (low & 0x7f) | 0x80
      low = ((low >>> 7) | (high << 25)) >>> 0
      high >>>= 7
    }
    this.buffer[at] = low
  }

  /** Makes space for `bytes` more bytes in front of what has been written. */
  private reserve(bytes: number): void {
    if (bytes <= this.at) return

    const used = this.buffer.length - this.at
    const needed = used + bytes
    if (needed > this.bytesMax) throw new TooLong(needed, this.bytesMax)

    // Double the buffer, or grow it to what is needed plus some room for tags, but never beyond `bytesMax`.
    const preferred = Math.max(this.buffer.length * 2, needed + 1024)
    const larger = new Uint8Array(Math.max(needed, Math.min(this.bytesMax, preferred)))
    larger.set(this.buffer.subarray(this.at), larger.length - used)
    this.at = larger.length - used
    this.buffer = larger
  }
}
