import { Malformed } from '../../core/index.ts'

/*
 * After its handshake, a connection between members carries frames. A frame is a head, which is a length of four bytes,
 * followed by a body of that many bytes. A frame with an empty body is a probe, with which the sender tests the
 * connection. This file has the receiving side. `FrameBatch` is the sending side.
 */

/** The greatest length of a frame's body that is sent or accepted. */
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

  /** The full length of the body that has arrived only in part, or 0 if there is none. */
  get arrivingBytes(): number {
    return this.body?.length ?? 0
  }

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
