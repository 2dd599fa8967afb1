import { Malformed } from '../../core/index.ts'

/*
 * After its handshake, a connection between members carries frames: a length of four bytes, and then that many bytes.
 * `IncomingConnection` reads them with `FrameReader`, and `OutgoingConnection` writes them with `FrameBatch`.
 */

/** The greatest length of a frame, in both directions. Builds of 0.1.0 before d088bcb2 accept only 16 MiB. */
export const frameMax: number = 40 * 1024 * 1024

/** The size of a frame's head, which is its length as a little-endian u32. */
export const frameHead = 4

/**
 * Splits a stream of chunks into frames. A frame within one chunk is a view of it, and a frame that spans chunks is
 * copied once into its own buffer. No buffer is reused, so the receiver may keep its frames. An empty frame is a probe,
 * which is counted but not delivered.
 */
export class FrameReader {
  /** Collects a frame's head if it spans chunks. `headLength` of its bytes have arrived. */
  private readonly head = new Uint8Array(frameHead)
  private headLength = 0
  /** The frame that spans chunks, and how much of it has arrived. */
  private partial: Uint8Array | undefined
  private partialLength = 0
  /** How many empty frames have arrived. */
  probes = 0

  /** Throws `Malformed` if the announced length of a frame is too large; nothing can be read after that. */
  push(chunk: Uint8Array, deliver: (frame: Uint8Array) => void): void {
    let at = this.finishPartial(chunk, deliver)
    while (at < chunk.length) {
      const isHeadSplit = this.headLength > 0 || chunk.length - at < frameHead
      if (isHeadSplit) {
        this.head[this.headLength] = chunk[at] ?? 0
        this.headLength++
        at++
        if (this.headLength < frameHead) continue

        this.headLength = 0
        at = this.readBody(chunk, at, lengthAt(this.head, 0), deliver)
      } else {
        at = this.readBody(chunk, at + frameHead, lengthAt(chunk, at), deliver)
      }
    }
  }

  /** Delivers the frame whose bytes start at `at`, or keeps its beginning. Returns the offset after it. */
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

    this.partial = new Uint8Array(length)
    this.partial.set(chunk.subarray(at))
    this.partialLength = chunk.length - at
    return chunk.length
  }

  /** Continues the frame that spans chunks, if any. Returns how many bytes of the chunk belong to it. */
  private finishPartial(chunk: Uint8Array, deliver: (frame: Uint8Array) => void): number {
    const frame = this.partial
    if (frame === undefined) return 0

    const taken = Math.min(frame.length - this.partialLength, chunk.length)
    frame.set(chunk.subarray(0, taken), this.partialLength)
    this.partialLength += taken

    if (this.partialLength === frame.length) {
      this.partial = undefined
      deliver(frame)
    }
    return taken
  }
}

function lengthAt(bytes: Uint8Array, at: number): number {
  return (
    ((bytes[at] ?? 0) | ((bytes[at + 1] ?? 0) << 8) | ((bytes[at + 2] ?? 0) << 16) | ((bytes[at + 3] ?? 0) << 24)) >>> 0
  )
}

/**
 * A part of at least this size may be shared instead of copied. A smaller one costs less to copy than to write alone.
 */
const sharedMin = 32 * 1024

/** The sizes of a batch's buffer: at first, at most after `replace`, and at most after `clear`. */
const initialCapacity = 16 * 1024
const replacedCapacityMax = 256 * 1024
const keptCapacityMax = 1024 * 1024

/** A part that is sent from the caller's memory, without a copy. It belongs after the first `at` copied bytes. */
interface SharedPart {
  readonly at: number
  readonly part: Uint8Array
}

/**
 * Collects the frames of one tick, so that they cost one write. The caller passes each frame as a list of parts. These
 * are copied into one buffer, except for large parts that will never change, which are shared.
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
   * Adds one frame, whose parts have `size` bytes in all. It copies them, because the caller may reuse them at once,
   * while a socket may keep its bytes for long. `isPayloadConstant` promises that the parts after the first will never
   * change, so large ones among them are shared instead.
   */
  add(parts: readonly Uint8Array[], size: number, isPayloadConstant = false): void {
    this.length += frameHead + size
    this.reserve(frameHead)
    const { bytes, copied: at } = this
    bytes[at] = size
    bytes[at + 1] = size >>> 8
    bytes[at + 2] = size >>> 16
    bytes[at + 3] = size >>> 24
    this.copied += frameHead

    for (const part of parts) {
      const isShared = isPayloadConstant && part.length >= sharedMin && part !== parts[0]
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

  /** Empties the batch. Returns its bytes in order, as copies and shared parts, which a socket may keep. */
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

  private reserve(more: number): void {
    const needed = this.copied + more
    if (needed <= this.bytes.length) return

    // The extra `frameHead` leaves space for the probe that follows a large frame, so it causes no second copy.
    const larger = new Uint8Array(Math.max(this.bytes.length * 2, needed + frameHead))
    larger.set(this.bytes.subarray(0, this.copied))
    this.bytes = larger
  }
}
