// Encodes the ASN.1 types that certificates need, in DER (X.690). Each exported function returns the bytes of one
// value. Its hexadecimal constant is the tag that the standard assigns to the type.

/** One value: its tag, the length of its content, and the content. */
function value(tag: number, ...content: readonly Uint8Array[]): Uint8Array {
  const bytes = Buffer.concat(content)
  return Buffer.concat([Uint8Array.of(tag), lengthOf(bytes.length), bytes])
}

/** Encodes a length. Up to 127, it is one byte. Otherwise a first byte with its high bit set says how many follow. */
function lengthOf(length: number): Uint8Array {
  if (length < 0x80) return Uint8Array.of(length)
  const bytes = unsigned(BigInt(length))
  return Uint8Array.of(0x80 | bytes.length, ...bytes)
}

/** The number's bytes in big-endian order, as few as possible. */
function unsigned(number: bigint): Uint8Array {
  const digits = number.toString(16)
  return Buffer.from(digits.length % 2 === 0 ? digits : `0${digits}`, 'hex')
}

export function sequence(...items: readonly Uint8Array[]): Uint8Array {
  return value(0x30, ...items)
}

export function set(...items: readonly Uint8Array[]): Uint8Array {
  return value(0x31, ...items)
}

/** Encodes a non-negative integer. A leading zero byte keeps a high first bit from being read as the sign. */
export function integer(number: bigint): Uint8Array {
  const bytes = unsigned(number)
  const padding = (bytes[0] ?? 0) >= 0x80 ? [Uint8Array.of(0)] : []
  return value(0x02, ...padding, bytes)
}

export function boolean(yes: boolean): Uint8Array {
  return value(0x01, Uint8Array.of(yes ? 0xff : 0))
}

/** Encodes an OID such as 2.5.4.3. Its first two numbers are combined into one. */
export function objectId(dotted: string): Uint8Array {
  const [first = 0, second = 0, ...rest] = dotted.split('.').map(Number)
  return value(0x06, Uint8Array.from([first * 40 + second, ...rest].flatMap(base128)))
}

/** Splits a number into groups of 7 bits, highest first. All bytes but the last have their high bit set. */
function base128(number: number): number[] {
  const groups = [number & 0x7f]
  for (let left = number >>> 7; left > 0; left >>>= 7) groups.unshift((left & 0x7f) | 0x80)
  return groups
}

export function utf8(text: string): Uint8Array {
  return value(0x0c, Buffer.from(text, 'utf8'))
}

/** A BIT STRING with all bits of the bytes, except for the last `unused` ones. */
export function bits(bytes: Uint8Array, unused = 0): Uint8Array {
  return value(0x03, Uint8Array.of(unused), bytes)
}

export function octets(bytes: Uint8Array): Uint8Array {
  return value(0x04, bytes)
}

/** A time in whole seconds: UTCTime with a two-digit year before 2050, and then GeneralizedTime (RFC 5280 §4.1.2.5). */
export function time(date: Date): Uint8Array {
  const text = `${date.toISOString().slice(0, 19).replaceAll(/[-:T]/g, '')}Z`
  return date.getUTCFullYear() < 2050 ? value(0x17, Buffer.from(text.slice(2))) : value(0x18, Buffer.from(text))
}

/** Wraps encoded values in a numbered tag, such as `[3]`, by which a structure tells its optional fields apart. */
export function tagged(tagNumber: number, ...items: readonly Uint8Array[]): Uint8Array {
  return value(0xa0 | tagNumber, ...items)
}

/** Like `tagged`, but the numbered tag replaces the value's own. So `content` is bare bytes, not an encoded value. */
export function implicit(tagNumber: number, content: Uint8Array): Uint8Array {
  return value(0x80 | tagNumber, content)
}
