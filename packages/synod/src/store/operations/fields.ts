import { Malformed, type Reader, type Writer } from '../../core/index.ts'

// The encodings that several operations share. Numbers are little-endian. An ID takes eight bytes, and a signed number
// a sign (u8) and a u53. Bytes and lists follow their length (u32).

/** The high four bits of an operation's first byte. A member rejects formats that it does not know. */
export const operationFormat = 1

/** Writes an operation's first byte. `kind` is its low four bits. */
export function writeKind(out: Writer, kind: number): void {
  out.u8((operationFormat << 4) | kind)
}

export function readKind(input: Reader): number {
  const first = input.u8()
  if (first >>> 4 !== operationFormat) {
    throw new Malformed(`an operation has format ${first >>> 4}, but this version reads format ${operationFormat}`)
  }
  return first & 0xf
}

/** Writes all 64 bits, whether the ID is signed or unsigned. */
export function writeId(out: Writer, id: bigint): void {
  out.u32(Number(BigInt.asUintN(32, id)))
  out.u32(Number(BigInt.asUintN(32, id >> 32n)))
}

/** Lease IDs are signed in etcd's API. */
export function readId(input: Reader): bigint {
  const low = input.u32()
  const high = input.u32()
  return BigInt.asIntN(64, (BigInt(high) << 32n) | BigInt(low))
}

export function readLeaseId(input: Reader): bigint {
  const id = readId(input)
  if (id === 0n) throw new Malformed('0 is not a valid lease ID')
  return id
}

export function readMemberId(input: Reader): bigint {
  return BigInt.asUintN(64, readId(input))
}

/** Writes a signed integer, clamped to 53 bits. No revision or limit is ever that large. */
export function writeNumber(out: Writer, value: number): void {
  const bounded = Math.min(Math.max(Math.trunc(value), Number.MIN_SAFE_INTEGER), Number.MAX_SAFE_INTEGER)
  out.u8(bounded < 0 ? 1 : 0)
  out.u53(Math.abs(bounded))
}

export function readNumber(input: Reader): number {
  const negative = input.flag()
  const magnitude = input.u53()
  return negative && magnitude > 0 ? -magnitude : magnitude
}

export function readKey(input: Reader): Uint8Array {
  const key = input.bytes()
  if (key.length === 0) throw new Malformed('an operation has an empty key')
  return key
}
