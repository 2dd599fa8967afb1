import { Malformed } from '../../core/index.ts'

/*
 * After its handshake, a connection between members carries frames. A frame is a head, which is a length of four bytes,
 * followed by a body of that many bytes. A frame with an empty body is a probe, with which the sender tests the
 * connection. `FrameReader` is the receiving side, and `FrameBatch` the sending side.
 */

/**
 * The greatest length of a frame's body that is sent or accepted. The oldest builds of 0.1.0, those before commit
 * d088bcb2, accept only 16 MiB.
 */
export const frameMax: number = 40 * 1024 * 1024

/** The size of a frame's head, which is its length as a little-endian u32. */
export const frameHead = 4

/**
 * Splits the chunks that arrive from a socket into frames, and delivers their bodies. Probes are only counted.
 *
 * A chunk may end anywhere, so a head or a body may be split between chunks. A body within one chunk is delivered as a
 * view of that chunk, and a split body is collected in a buffer of its own. No buffer is reused, so the receiver may
 * keep what it gets.
 */
export class FrameReader {
  /** Collects a frame's head if it spans chunks. `headLength` of its bytes have arrived. */
  private readonly head = new Uint8Array(frameHead)
  private headLength = 0
  /** Collects a body that spans chunks. `bodyLength` of its bytes have arrived. */
  private body: Uint8Array | undefined
  private bodyLength = 0
  /** How many empty frames have arrived. */
  probes = 0

  /** Delivers each frame that this chunk completes. Throws `Malformed` if one is too large, which ends the stream. */
  push(chunk: Uint8Array, deliver: (frame: Uint8Array) => void): void {
    let at = this.continueBody(chunk, deliver)
    while (at < chunk.length) {
      const hasWholeHead = this.headLength === 0 && chunk.length - at >= frameHead
      if (hasWholeHead) {
        at = this.readBody(chunk, at + frameHead, lengthAt(chunk, at), deliver)
        continue
      }

      // The head is split between chunks, so it is collected byte by byte.
      this.head[this.headLength] = chunk[at] ?? 0
      this.headLength++
      at++
      if (this.headLength === frameHead) {
        this.headLength = 0
        at = this.readBody(chunk, at, lengthAt(this.head, 0), deliver)
      }
    }
  }

  /**
   * Delivers the body of `length` bytes that starts at `at`. If the chunk ends first, this keeps the body's beginning.
   * Returns the offset of the chunk's first unread byte.
   */
  private readBody(chunk: Uint8Array, at: number, length: number, deliver: (frame: Uint8Array) => void): number {
    if (length > frameMax) throw new Malformed(`a frame of ${length} bytes exceeds the limit of ${frameMax}`)
    if (length === 0) {
      this.probes++
      return at
    }

    if (length <= chunk.length - at) {
      // Not a Buffer: receivers call `slice` to copy, and a Buffer's `slice` would share its memory.
      deliver(new Uint8Array(chunk.buffer, chunk.byteOffset + at, length))
      return at + length
    }

    this.body = new Uint8Array(length)
    this.body.set(chunk.subarray(at))
    this.bodyLength = chunk.length - at
    return chunk.length
  }

  /** Continues the body that began in an earlier chunk, if any. Returns how many bytes of this chunk belong to it. */
  private continueBody(chunk: Uint8Array, deliver: (frame: Uint8Array) => void): number {
    const frame = this.body
    if (frame === undefined) return 0

    const taken = Math.min(frame.length - this.bodyLength, chunk.length)
    frame.set(chunk.subarray(0, taken), this.bodyLength)
    this.bodyLength += taken

    if (this.bodyLength === frame.length) {
      this.body = undefined
      deliver(frame)
    }
    return taken
  }
}

/** Reads a frame's head: an unsigned 32-bit number, little-endian. */
function lengthAt(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24)) >>> 0
  )
}

/** The size of a new batch's buffer, which grows as needed. */
const initialCapacity = 16 * 1024
/** When a batch has left its buffer to the socket, it allocates one of the same size, but at most this large. */
const replacedCapacityMax = 256 * 1024
/** After a batch has been sent, its buffer is reused only up to this size. */
const keptCapacityMax = 1024 * 1024

/** A part of a frame's body that is sent from the caller's memory, without being copied into the batch's buffer. */
interface SharedPart {
  /** The part belongs after this many bytes of the buffer. */
  readonly at: number
  readonly part: Uint8Array
}

/** Only a part of at least this size is worth sharing. A smaller one costs less to copy than to write separately. */
const sharedMin = 32 * 1024

/**
 * Collects outgoing frames, so that many of them cost only one write to the socket.
 *
 * The caller passes each frame's body as a list of parts. These are normally copied into one buffer, because the caller
 * may reuse its memory at once, while a socket may need the bytes for a long time. The exception is a large part that
 * will never change: it is "shared", which means that the batch only refers to it.
 *
 * There are two ways to send a batch. If it `hasSharedParts`, write each of `takePieces()`. Otherwise write
 * `gathered()`, and then call `clear` if the socket is done with those bytes, or `replace` if it still needs them.
 */
export class FrameBatch {
  private bytes: Uint8Array
  /** How much of `bytes` is in use. */
  private copied = 0
  private shared: SharedPart[] = []
  /** The size of all frames, including the shared parts. */
  length = 0

  constructor(capacity: number = initialCapacity) {
    this.bytes = new Uint8Array(capacity)
  }

  get hasSharedParts(): boolean {
    return this.shared.length > 0
  }

  /**
   * Adds one frame. Its body consists of `parts`, which have `size` bytes in all. The first part is always copied. The
   * others are the payload: with `isPayloadConstant`, the caller promises never to change them, so they may be shared.
   */
  add(parts: readonly Uint8Array[], size: number, isPayloadConstant = false): void {
    this.length += frameHead + size

    // Write the head. Each assignment keeps only the lowest byte of its value.
    this.reserve(frameHead)
    const { bytes, copied: at } = this
    bytes[at] = size
    bytes[at + 1] = size >>> 8
    bytes[at + 2] = size >>> 16
    bytes[at + 3] = size >>> 24
    this.copied += frameHead

    for (const part of parts) {
      const isPayload = part !== parts[0]
      const isShared = isPayload && isPayloadConstant && part.length >= sharedMin
      if (isShared) this.shared.push({ at: this.copied, part })
      else this.copy(part)
    }
  }

  private copy(part: Uint8Array): void {
    this.reserve(part.length)
    this.bytes.set(part, this.copied)
    this.copied += part.length
  }

  /** The bytes of a batch without shared parts. They do not change until `clear` or `replace`. */
  gathered(): Uint8Array {
    return this.bytes.subarray(0, this.copied)
  }

  /**
   * Empties the batch, and returns its bytes as a list of pieces that a socket may keep. Pieces of copied bytes
   * alternate with the shared parts, in the order in which they were added.
   */
  takePieces(): Uint8Array[] {
    const copy = this.bytes.slice(0, this.copied)
    const pieces: Uint8Array[] = []
    let from = 0
    for (const { at, part } of this.shared) {
      if (at > from) pieces.push(copy.subarray(from, at))
      pieces.push(part)
      from = at
    }
    if (from < copy.length) pieces.push(copy.subarray(from))

    this.clear()
    return pieces
  }

  /** Empties a batch whose bytes are no longer needed. Its buffer is reused, unless it has grown very large. */
  clear(): void {
    this.reset()
    if (this.bytes.length > keptCapacityMax) this.bytes = new Uint8Array(initialCapacity)
  }

  /** Empties a batch whose bytes the socket still needs. Later frames go into a new buffer. */
  replace(): void {
    this.reset()
    this.bytes = new Uint8Array(Math.min(this.bytes.length, replacedCapacityMax))
  }

  private reset(): void {
    this.length = 0
    this.copied = 0
    if (this.hasSharedParts) this.shared = []
  }

  /** Grows the buffer, if necessary, so that `more` bytes can be appended. */
  private reserve(more: number): void {
    const needed = this.copied + more
    if (needed <= this.bytes.length) return

    // A large frame is often followed by a probe. The extra `frameHead` keeps that from growing the buffer once more.
    const larger = new Uint8Array(Math.max(this.bytes.length * 2, needed + frameHead))
    larger.set(this.bytes.subarray(0, this.copied))
    this.bytes = larger
  }
}
