import {
  delimitedType,
  fixed32Type,
  fixed64Type,
  listLengthMax,
  TooMany,
  twoTo32,
  varintBytesMax,
  varintType,
  WireError,
} from './protobuf.ts'

// Reads the protobuf wire format. Each field starts with a tag, `field number << 3 | wire type`, and the wire type says
// how the value is encoded. Tags, lengths and integers are varints: seven bits per byte, the lowest first, with the top
// bit set in every byte but the last.
//
// For example, the number 300 in field 2 is the three bytes 10 AC 02:
//
//   10   the tag: field 2 << 3, and wire type 0 for a varint
//   AC   the top bit says that another byte follows, and the other seven bits are 44
//   02   the last byte, which adds 2 × 128

const fieldNumberMax = 0x1fff_ffff

// Every platform has this, but ECMAScript does not declare it.
declare const TextDecoder: new (label: string, options: object) => { decode(bytes: Uint8Array): string }

const decoder = new TextDecoder('utf-8', { fatal: true, ignoreBOM: true })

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
    // Most values are small, and need no BigInt arithmetic.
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
    // A length of 2^32 or more exceeds every message.
    const length = this.high === 0 ? this.low >>> 0 : Infinity
    if (length > this.end - this.at) throw new WireError('unexpected EOF')
    return length
  }

  private expect(wireType: number): void {
    if (this.wireType !== wireType)
      throw new WireError(`proto: wrong wireType = ${this.wireType}, expected ${wireType}`)
  }

  /**
   * Reads a varint into `low` and `high`, without allocating a BigInt or an object. There are two halves because
   * JavaScript's bit operators work on 32 bits. The ten possible bytes are distributed like this:
   *
   *   byte    1 to 4    5              6 to 9     10
   *   shift   0 to 21   28             35 to 56   63
   *   half    low       low and high   high       high
   */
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
  /** Counts the calls of `next`, so the end of a nested message counts as a field too. */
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
