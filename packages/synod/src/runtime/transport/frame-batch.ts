import { frameHead } from './frames.ts'

// A frame between members is a head, which is a length of four bytes, followed by a body of that many bytes. A frame
// with an empty body is a probe. This file has the sending side.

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
