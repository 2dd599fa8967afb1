import { recognizeInAllCopies } from './copies.ts'
import { assert } from './assert.ts'
import type { Command, NodeId, SnapshotId } from './contract.ts'
import type { Checksum } from './ports.ts'

// The binary encoding of journal records and peer messages. `Writer` encodes numbers, text and commands, and `Reader`
// decodes them. Each protocol uses the two to implement a `Codec` for its own records and messages. The methods `u8`,
// `u32` and `u53` handle unsigned integers of that many bits. All are little-endian: hence the `true` for `DataView`.

// Every platform has these two classes, but this module is compiled without the types of Node.js and of browsers.
declare class TextEncoder {
  encode(text: string): Uint8Array
  encodeInto(text: string, bytes: Uint8Array): { read: number }
}
declare class TextDecoder {
  constructor(label?: string, options?: { fatal?: boolean; ignoreBOM?: boolean })
  decode(bytes: Uint8Array): string
}
const encoder = new TextEncoder()
// `ignoreBOM` keeps a leading byte order mark in the text, so that decoding returns exactly what was encoded.
const decoder = new TextDecoder('utf-8', { ignoreBOM: true })

/**
 * Node IDs and keys are almost always short and ASCII. Up to this length, a loop over the characters is faster than a
 * call of `encoder` or `decoder`. `Writer` uses its loop for up to twice this length.
 */
const shortTextLength = 32

export interface VersionRange {
  readonly lowest: number
  readonly highest: number
}

/**
 * The versions of journal records and peer messages that this release supports. Any change to their bytes raises
 * `highest`: see "Change a format" in docs/contribute/formats.md. A journal is written in the highest version, and a
 * connection uses the highest one that both peers support.
 */
export const formatVersions: VersionRange = /* @__PURE__ */ new (class {
  // This is a class instance for the sake of speed. In V8, all object literals that begin with `lowest` share a hidden
  // class. If another such literal held a large number, every function that reads a version would be optimized and
  // deoptimized in an endless loop.
  lowest = 3
  highest = 3
})()

/** The priority of a message. Urgent messages, such as votes and heartbeats, never wait behind bulk log entries. */
export type Urgency = 'urgent' | 'bulk'

/**
 * Encodes and decodes a protocol's messages and journal records. `out.version` is the format version to write, and
 * `input.version` is the version in which the bytes were written.
 */
export interface Codec<Message, Durable> {
  /** The protocol's name, at most 64 bytes. A data directory can be opened only by the protocol that wrote it. */
  readonly protocol: string
  /** Encodes a message. */
  message(message: Message, out: Writer): void
  /** Decodes a message. It must throw `Malformed` for invalid bytes, and never read beyond the input. */
  readMessage(input: Reader): Message
  /** Encodes a journal record. */
  record(record: Durable, out: Writer): void
  readRecord(input: Reader): Durable
  urgency(message: Message): Urgency
  /** Returns the snapshot that must be durable on the receiver before the message is delivered, if any. */
  attachment(message: Message): SnapshotId | undefined
}

/**
 * Thrown when bytes from a peer or a file do not have the expected format. It does not indicate a bug in this process.
 */
export class Malformed extends Error {
  static {
    recognizeInAllCopies(this, 'Malformed')
  }

  override readonly name = 'Malformed'
}

/**
 * Thrown by a state machine for an intact entry or snapshot that only a later release can apply. The member halts with
 * the code `incompatible`, and keeps its files.
 */
export class Incompatible extends Error {
  static {
    recognizeInAllCopies(this, 'Incompatible')
  }

  override readonly name = 'Incompatible'
}

/**
 * A growable buffer for encoding journal records and peer messages. It has two parts:
 *
 * - `control` holds the encoded fields. The checksum of the message or record covers it.
 * - `payload` refers to the bytes of commands, which are not copied. Each command has a checksum of its own.
 */
export class Writer {
  control: Uint8Array
  /** How many bytes of `control` are in use. */
  length = 0
  readonly payload: Uint8Array[] = []
  /** The total number of bytes in `payload`. */
  payloadLength = 0
  /** A view of `control`, for writing numbers. */
  view: DataView
  /** The format version to write. It is lower than this release's own for a message to a peer of an earlier release. */
  version: number = formatVersions.highest

  constructor(capacity = 1024) {
    this.control = new Uint8Array(capacity)
    this.view = new DataView(this.control.buffer)
  }

  /** @internal The bytes of `control` that are in use. This is a view, which is valid until the next `reset`. */
  get written(): Uint8Array {
    return this.control.subarray(0, this.length)
  }

  /** Empties the buffers, and reserves `reserved` bytes at the start for the caller. */
  reset(reserved = 0): void {
    this.length = reserved
    // Assigning a length is a slow runtime call in V8, even if the length does not change.
    if (this.payload.length > 0) this.payload.length = 0
    this.payloadLength = 0
  }

  /** Makes room for `bytes` more bytes, and returns their offset. It may replace `control` and `view`. */
  private reserve(bytes: number): number {
    const at = this.length
    if (at + bytes > this.control.length) {
      const larger = new Uint8Array(Math.max(this.control.length * 2, at + bytes))
      larger.set(this.control.subarray(0, at))
      this.control = larger
      this.view = new DataView(larger.buffer)
    }
    this.length = at + bytes
    return at
  }

  u8(value: number): void {
    const at = this.reserve(1)
    this.control[at] = value
  }

  u32(value: number): void {
    const at = this.reserve(4)
    this.view.setUint32(at, value, true)
  }

  /** Writes a non-negative integer below 2^53 as eight bytes, little-endian. */
  u53(value: number): void {
    assert(Number.isSafeInteger(value) && value >= 0, 'u53: a non-negative integer below 2^53')
    const at = this.reserve(8)
    // Most values fit into the low four bytes, and need no division.
    const high = value < 0x1_0000_0000 ? 0 : Math.floor(value / 0x1_0000_0000)
    this.view.setUint32(at, high === 0 ? value : value % 0x1_0000_0000, true)
    this.view.setUint32(at + 4, high, true)
  }

  /** Writes bytes, prefixed with their length. */
  bytes(value: Uint8Array): void {
    this.u32(value.length)
    this.raw(value)
  }

  /** Writes bytes without a length prefix. The reader must know where they end. */
  raw(value: Uint8Array): void {
    const at = this.reserve(value.length)
    this.control.set(value, at)
  }

  /** Writes a string as UTF-8, prefixed with its length in bytes. */
  text(value: string): void {
    // IDs and digests are mostly ASCII, with one byte per character. Such text needs no temporary buffer.
    const at = this.reserve(4 + value.length)
    if (this.tryWriteAscii(value, at + 4)) {
      this.view.setUint32(at, value.length, true)
      return
    }

    // The text is not ASCII, so it needs more room than was reserved. Undo the reservation, and start again.
    this.length = at
    this.bytes(encoder.encode(value))
  }

  /** Writes the text at the offset `at`, one byte per character. Returns false if the text is not ASCII. */
  private tryWriteAscii(value: string, at: number): boolean {
    const { length } = value
    if (length > 2 * shortTextLength) {
      // The encoder stops when the target is full. It gets through all characters only if each takes one byte.
      const target = this.control.subarray(at, at + length)
      return encoder.encodeInto(value, target).read === length
    }

    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i)
      if (code >= 0x80) return false
      this.control[at + i] = code
    }
    return true
  }

  flag(value: boolean): void {
    this.u8(value ? 1 : 0)
  }

  /** Writes the command's header to `control`, and adds its bytes to `payload` without copying them. */
  command(command: Command): void {
    this.text(command.origin)
    this.u53(command.sequence)
    this.u32(command.checksum)
    this.u32(command.bytes.length)
    this.payload.push(command.bytes)
    this.payloadLength += command.bytes.length
  }

  nodes(ids: readonly NodeId[]): void {
    this.u32(ids.length)
    for (const id of ids) this.text(id)
  }
}

const noPayload = new Uint8Array(0)

/**
 * Decodes what a `Writer` wrote. It checks each length against the input, and throws `Malformed` if data is missing.
 */
export class Reader {
  /** The encoded fields. */
  readonly control: Uint8Array
  /** The offset in `control` of the next byte to read. */
  at: number
  /** The offset in `control` at which the input ends. */
  end: number
  /** The bytes of all commands, one after the other. */
  readonly payload: Uint8Array
  /** The offset in `payload` of the next command. */
  payloadAt = 0
  readonly checksum: Checksum | undefined
  /** The format version in which the record or message was written. */
  readonly version: number

  /** If `checksum` is given, each command's bytes are verified against the command's checksum. */
  constructor(
    control: Uint8Array,
    payload: Uint8Array = noPayload,
    checksum?: Checksum,
    version: number = formatVersions.highest,
  ) {
    this.control = control
    this.version = version
    this.checksum = checksum
    this.at = 0
    this.end = control.length
    this.payload = payload
  }

  /** Consumes `bytes` bytes, and returns their offset. */
  private take(bytes: number): number {
    const at = this.at
    if (bytes > this.end - at) throw new Malformed(`${bytes} bytes expected at ${at}, ${this.end - at} are left`)
    this.at = at + bytes
    return at
  }

  u8(): number {
    return this.control[this.take(1)] ?? 0
  }

  u32(): number {
    return this.u32At(this.take(4))
  }

  u53(): number {
    const at = this.take(8)
    const high = this.u32At(at + 4)
    // The low four bytes hold 32 of the 53 bits, which leaves 21 for the high four.
    if (high > 0x1f_ffff) throw new Malformed(`a number of more than 53 bits at ${at}`)
    // V8 stores the result of this multiplication as a heap-allocated number, even if it is small. Every field that
    // holds a term or an index would then become slower, so skip the multiplication where possible.
    return high === 0 ? this.u32At(at) : high * 0x1_0000_0000 + this.u32At(at)
  }

  /** Reads a little-endian number byte by byte. Creating a `DataView` for each small message would cost more. */
  private u32At(at: number): number {
    const { control } = this
    const low = (control[at] ?? 0) | ((control[at + 1] ?? 0) << 8) | ((control[at + 2] ?? 0) << 16)
    return (low | ((control[at + 3] ?? 0) << 24)) >>> 0
  }

  /** Skips these bytes and returns true if they come next. Otherwise returns false. */
  skip(bytes: Uint8Array): boolean {
    const { control, at } = this
    const { length } = bytes
    if (length > this.end - at) return false
    for (let i = 0; i < length; i++) if (control[at + i] !== bytes[i]) return false

    this.at = at + length
    return true
  }

  /** Reads length-prefixed bytes. The result is a view of the input, not a copy. */
  bytes(): Uint8Array {
    const length = this.u32()
    const at = this.take(length)
    return this.control.subarray(at, at + length)
  }

  text(): string {
    const length = this.u32()
    const at = this.take(length)
    return decodeUtf8Range(this.control, at, at + length)
  }

  flag(): boolean {
    const value = this.u8()
    if (value > 1) throw new Malformed(`a flag is 0 or 1, not ${value}`)
    return value === 1
  }

  /** Reads a command. Its bytes are a view of the payload, so keeping the command retains the whole buffer. */
  command(): Command {
    const origin = this.text()
    const sequence = this.u53()
    const checksum = this.u32()
    const length = this.u32()

    const at = this.payloadAt
    if (length > this.payload.length - at)
      throw new Malformed(`a command of ${length} bytes, ${this.payload.length - at} are left`)
    this.payloadAt = at + length

    const bytes = this.payload.subarray(at, at + length)
    if (this.checksum !== undefined && this.checksum(bytes) !== checksum) {
      throw new Malformed(`checksum mismatch in command ${origin}/${sequence} of ${length} bytes`)
    }
    return { origin, sequence, checksum, bytes }
  }

  nodes(): NodeId[] {
    // Each ID takes at least the four bytes of its length.
    const count = this.count(4)
    const ids: NodeId[] = []
    for (let i = 0; i < count; i++) ids.push(this.text())
    return ids
  }

  /**
   * Reads the length of a list whose elements take at least `least` bytes each. It rejects a length that the input
   * cannot hold, so a forged length cannot cause a large allocation.
   */
  count(least: number): number {
    const count = this.u32()
    if (count * least > this.end - this.at)
      throw new Malformed(`${count} elements announced, ${this.end - this.at} bytes are left`)
    return count
  }

  /** Throws `Malformed` unless the whole input was read. */
  done(): void {
    if (this.at !== this.end) throw new Malformed(`${this.end - this.at} bytes too many`)
    if (this.payloadAt !== this.payload.length)
      throw new Malformed(`${this.payload.length - this.payloadAt} payload bytes too many`)
  }
}

/** Encodes a string as UTF-8. */
export function encodeUtf8(text: string): Uint8Array {
  if (text.length > shortTextLength) return encoder.encode(text)

  const bytes = new Uint8Array(text.length)
  for (let i = 0; i < text.length; i++) {
    const code = text.charCodeAt(i)
    if (code >= 0x80) return encoder.encode(text)
    bytes[i] = code
  }
  return bytes
}

/** Decodes UTF-8 bytes into a string. */
export function decodeUtf8(bytes: Uint8Array): string {
  return decodeUtf8Range(bytes, 0, bytes.length)
}

/**
 * For each short length, a reusable array in which `decodeUtf8Range` collects character codes. Appending the characters
 * to a string instead would allocate once for each of them.
 */
const codesByLength: number[][] = []

/** Decodes the bytes in [from, to). Short ASCII text is decoded here, and all other text by the platform. */
function decodeUtf8Range(bytes: Uint8Array, from: number, to: number): string {
  if (to - from > shortTextLength) return decoder.decode(bytes.subarray(from, to))

  const length = to - from
  codesByLength[length] ??= Array.from({ length }, () => 0)
  const codes = codesByLength[length]
  for (let i = from; i < to; i++) {
    const byte = bytes[i] ?? 0
    if (byte >= 0x80) return decoder.decode(bytes.subarray(from, to))
    codes[i - from] = byte
  }
  return String.fromCharCode(...codes)
}

/** Whether both arrays have the same length and contents. */
export function isSameBytes(a: Uint8Array, b: Uint8Array): boolean {
  if (a.length !== b.length) return false

  // A loop, because `every` calls a function for each byte.
  for (let i = 0; i < a.length; i++) if (a[i] !== b[i]) return false
  return true
}
