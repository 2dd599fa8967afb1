// The protobuf wire format. The codecs for keys, watches and leases use `ProtoReader` and `ProtoWriter` directly,
// because a reflection-based library takes ten to thirty times as long per message.
//
// A message is a sequence of fields. Each starts with a tag, `field number << 3 | wire type`, and the wire type says
// how the value is encoded. Tags, lengths and integers are varints: seven bits per byte, the lowest first, with the
// top bit set in every byte but the last.

/** The bytes are not a message of the expected type. */
export class WireError extends Error {
  override readonly name = 'WireError'
}

/** A message is nested deeper than any valid request can be. */
export class TooDeep extends WireError {}

/** A message has more elements than the reader accepts. Decoding stops at the first one too many. */
export class TooMany extends WireError {}

/**
 * The maximum length of a list in a request, other than in a transaction. Valid lists are far shorter: they have at
 * most two watch filters or eight URLs.
 */
export const listLengthMax = 1024

/** A message is too large to send. The error uses grpc-go's wording, followed by advice. */
export class TooLong extends Error {
  override readonly name = 'TooLong'

  constructor(bytes: number, bytesMax: number) {
    super(`grpc: trying to send message larger than max (${bytes} vs. ${bytesMax}): set a limit and paginate`)
  }
}

// The wire types.
const varintType = 0
const fixed64Type = 1
/** A length followed by that many bytes: a string, bytes, a nested message or a packed list. */
const delimitedType = 2
const fixed32Type = 5

const fieldNumberMax = 0x1fff_ffff
const varintBytesMax = 10

const initialBufferBytes = 4096
/** A message is built entirely in memory. This limit is a little less than a gRPC channel accepts by default. */
const messageBytesMax = 248 * 1024 * 1024
/** A buffer that has grown beyond this size for one long message is released afterward. */
const keptBufferBytesMax = 4 * 1024 * 1024
const twoTo32 = 0x1_0000_0000

// Every platform has these, but ECMAScript does not declare them.
declare const TextDecoder: new (label: string, options: object) => { decode(bytes: Uint8Array): string }
declare const TextEncoder: new () => { encode(text: string): Uint8Array }

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })
const encoder = new TextEncoder()

/** The value of an absent bytes field. It is shared, so it must never be modified. */
export const noBytes: Uint8Array = new Uint8Array(0)

/**
 * Reads one message field by field. `next` goes to the next field, and exactly one of the typed reads or `skip`
 * consumes it. `bytes` returns a view into the message: copy it to keep it.
 */
export class ProtoReader {
  private readonly source: Uint8Array
  /** The offset of the next byte. */
  private at: number
  /** The end of the message or nested message that is being read. */
  private end: number
  /** The wire type of the current field. */
  private wireType = 0
  /** The two 32-bit halves of the varint that was read last. */
  private low = 0
  private high = 0

  constructor(source: Uint8Array) {
    this.source = source
    this.at = 0
    this.end = source.length
  }

  /** The number of the next field; 0 at the end of the message. */
  next(): number {
    if (this.at === this.end) return 0

    this.readVarint()
    // The field number is the 64-bit tag shifted right by three bits, so the high half counts 2^29 times.
    const field = (this.low >>> 3) + this.high * 0x2000_0000
    this.wireType = this.low & 7
    if (field === 0 || field > fieldNumberMax)
      throw new WireError(`proto: illegal tag ${field} (wire type ${this.wireType})`)
    return field
  }

  /** Reads a bool. */
  flag(): boolean {
    this.expect(varintType)
    this.readVarint()
    return this.low !== 0 || this.high !== 0
  }

  /** An enum or int32: an unknown value is kept as its number. */
  enumeration(): number {
    this.expect(varintType)
    this.readVarint()
    return this.low | 0
  }

  /**
   * Adds the values of a repeated enum field to `into`. A sender may write each value as a field of its own, or _pack_
   * several values into one field.
   */
  enumerations(into: number[]): void {
    if (this.wireType !== delimitedType) {
      addElement(into, this.enumeration())
      return
    }

    const outer = this.enter()
    while (this.at < this.end) {
      this.readVarint()
      addElement(into, this.low | 0)
    }
    this.leave(outer)
  }

  uint32(): number {
    this.expect(varintType)
    this.readVarint()
    return this.low >>> 0
  }

  /**
   * An int64 or uint64 as a number. A value beyond 2^53 becomes the nearest safe integer: no revision or count is ever
   * that large.
   */
  number(): number {
    this.expect(varintType)
    this.readVarint()
    const value = (this.high | 0) * twoTo32 + (this.low >>> 0)
    return Math.max(Number.MIN_SAFE_INTEGER, Math.min(Number.MAX_SAFE_INTEGER, value))
  }

  /** Reads all 64 bits of an int64, such as a lease ID. */
  int64(): bigint {
    this.expect(varintType)
    this.readVarint()
    if (this.high === 0) return this.low === 0 ? 0n : BigInt(this.low >>> 0)
    return (BigInt(this.high | 0) << 32n) | BigInt(this.low >>> 0)
  }

  /** Reads all 64 bits of a uint64, such as a member or cluster ID. */
  uint64(): bigint {
    return BigInt.asUintN(64, this.int64())
  }

  bytes(): Uint8Array {
    const length = this.readLength()
    const at = this.at
    this.at = at + length
    return this.source.subarray(at, at + length)
  }

  text(): string {
    const bytes = this.bytes()
    try {
      return decoder.decode(bytes)
    } catch {
      throw new WireError('proto: a string contains invalid UTF-8')
    }
  }

  /** Enters a nested message, and returns the outer message's end. Pass that to `leave` once `next` has returned 0. */
  enter(): number {
    const outer = this.end
    const length = this.readLength()
    this.end = this.at + length
    return outer
  }

  leave(outer: number): void {
    this.end = outer
  }

  /** Skips an unknown field. */
  skip(): void {
    switch (this.wireType) {
      case varintType:
        this.readVarint()
        break
      case fixed64Type:
        this.skipBytes(8)
        break
      case delimitedType:
        this.skipBytes(this.readLength())
        break
      case fixed32Type:
        this.skipBytes(4)
        break
      default:
        // This includes the obsolete wire types for groups. proto3 has no groups, so no client of this API sends one.
        throw new WireError(`proto: illegal wireType ${this.wireType}`)
    }
  }

  private skipBytes(length: number): void {
    if (length > this.end - this.at) throw new WireError('unexpected EOF')
    this.at += length
  }

  private readLength(): number {
    this.expect(delimitedType)
    this.readVarint()
    const length = this.high === 0 ? this.low >>> 0 : Infinity
    if (length > this.end - this.at) throw new WireError('unexpected EOF')
    return length
  }

  private expect(wireType: number): void {
    if (this.wireType !== wireType)
      throw new WireError(`proto: wrong wireType = ${this.wireType}, expected ${wireType}`)
  }

  /** Reads a varint into `low` and `high`, 32 bits each, without allocating a BigInt or an object. */
  private readVarint(): void {
    const { source, end } = this
    let at = this.at
    let low = 0
    let high = 0
    for (let shift = 0; ; shift += 7) {
      if (at === end) throw new WireError('unexpected EOF')
      if (shift === 7 * varintBytesMax) throw new WireError('proto: integer overflow')

      const byte = source[at++] ?? 0
      const bits = byte & 0x7f
      if (shift < 28) {
        low |= bits << shift
      } else if (shift === 28) {
        // Of the fifth byte, four bits belong to the low half and three to the high half.
        low |= bits << 28
        high = bits >>> 4
      } else if (shift < 63) {
        high |= bits << (shift - 32)
      } else {
        // The tenth byte has room for only one more bit, the 64th.
        if (bits > 1) throw new WireError('proto: integer overflow')
        high |= bits << 31
      }

      if (byte < 0x80) break
    }

    this.at = at
    this.low = low
    this.high = high >>> 0
  }
}

/**
 * Reads a client's request, and limits the number of its fields. Protobuf allows any field to be repeated, so without a
 * limit one request could fill the heap, or take seconds to decode.
 */
export class RequestReader extends ProtoReader {
  private fields = 0
  /** The reader of a transaction raises this limit for each operation. */
  fieldsMax: number = listLengthMax

  override next(): number {
    if (this.fields++ > this.fieldsMax) throw new TooMany(`the request has more than ${this.fieldsMax} fields`)
    return super.next()
  }
}

function addElement(list: number[], value: number): void {
  list.push(value)
  if (list.length > listLengthMax) throw new TooMany(`a list has more than ${listLengthMax} elements`)
}

/**
 * Writes a message backward, from its last byte to its first. A nested message's length is then known when its prefix
 * is written, so one pass is enough, nothing is moved, and every varint has its shortest form. Fields must therefore be
 * written in *descending* order, and lists from their last element. Fields with their default value are omitted.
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
    if (value >= 0n && value < 0x8000_0000n) this.writeVarint(Number(value), 0)
    else this.writeVarint(Number(BigInt.asUintN(32, value)), Number(BigInt.asUintN(32, value >> 32n)))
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
