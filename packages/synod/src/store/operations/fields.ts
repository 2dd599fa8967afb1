import { Malformed, type Reader, type Writer } from '../../core/index.ts'

// The encodings of fields that several of the store's operations share in the replicated log.
//
// Numbers are little-endian. A `u53` is an unsigned integer of up to 53 bits, the most that a JavaScript number holds
// exactly, and takes eight bytes. Byte strings and lists are preceded by their length.

/** The number of the format in which operations are encoded. A member rejects an operation in any other format. */
export const operationFormat = 1

/**
 * Writes an operation's first byte. The high four bits hold the format. The low four hold `kind`, the number that says
 * which operation follows, such as a put.
 */
export function writeKind(out: Writer, kind: number): void {
  out.u8((operationFormat << 4) | kind)
}

/** Reads an operation's first byte, and returns the kind. Throws `Malformed` if the format is unknown. */
export function readKind(input: Reader): number {
  const first = input.u8()
  const format = first >>> 4
  if (format !== operationFormat) {
    throw new Malformed(`an operation has format ${format}, but this version reads format ${operationFormat}`)
  }
  return first & 0xf
}

/** Writes a 64-bit ID, signed or unsigned, with the low half first. */
export function writeId(out: Writer, id: bigint): void {
  out.u32(Number(BigInt.asUintN(32, id)))
  out.u32(Number(BigInt.asUintN(32, id >> 32n)))
}

/** Reads an ID as a signed number, which is how etcd's API defines lease IDs. */
export function readId(input: Reader): bigint {
  const low = input.u32()
  const high = input.u32()
  return BigInt.asIntN(64, (BigInt(high) << 32n) | BigInt(low))
}

/** Reads the ID of an actual lease. In etcd's API, 0 means "no lease". */
export function readLeaseId(input: Reader): bigint {
  const id = readId(input)
  if (id === 0n) throw new Malformed('0 is not a valid lease ID')
  return id
}

/** Member IDs, unlike lease IDs, are unsigned. */
export function readMemberId(input: Reader): bigint {
  return BigInt.asUintN(64, readId(input))
}

/**
 * Writes a signed integer, as a sign byte (1 if negative) and a `u53`. A client may send a larger number, which is
 * clamped. That changes no result, because no revision or count is ever that large.
 */
export function writeNumber(out: Writer, value: number): void {
  const bounded = Math.min(Math.max(Math.trunc(value), Number.MIN_SAFE_INTEGER), Number.MAX_SAFE_INTEGER)
  out.u8(bounded < 0 ? 1 : 0)
  out.u53(Math.abs(bounded))
}

export function readNumber(input: Reader): number {
  const negative = input.flag()
  const magnitude = input.u53()
  // A negative sign with magnitude 0 gives 0, not JavaScript's -0.
  return negative && magnitude > 0 ? -magnitude : magnitude
}

export function readKey(input: Reader): Uint8Array {
  const key = input.bytes()
  if (key.length === 0) throw new Malformed('an operation has an empty key')
  return key
}
