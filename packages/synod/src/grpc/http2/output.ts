import type { Socket } from 'node:net'
import { frameHeaderLength } from './frames.ts'

const initialCapacity = 4096
/** The buffer is written out before it outgrows this size. Only a single larger frame can make it exceed the size. */
const capacityMax = 256 * 1024
/** Up to this many bytes, a loop copies faster than a native call. */
const loopCopyBytesMax = 48

/**
 * Buffers the frames that a connection sends in this tick. They leave in one write, or in several if there are many
 * bytes. A writer calls `frame` and then appends the payload, and the connection calls `flush`.
 */
export class Output {
  private buffer: Buffer = Buffer.allocUnsafeSlow(initialCapacity)
  /** The number of bytes in `buffer`. */
  length = 0
  /** The bytes that have left `buffer` for the socket since the last `flush`. */
  private passedBytes = 0
  private readonly socket: Socket
  /** Whether the socket could not send the last write at once, and so still refers to its bytes. */
  private isSocketHoldingBytes = false
  private readonly counts: { bytesSent: number }

  constructor(socket: Socket, counts: { bytesSent: number } = { bytesSent: 0 }) {
    this.socket = socket
    this.counts = counts
  }

  /** The bytes that the socket has not sent yet, from this tick and earlier ones. */
  get backlog(): number {
    return this.length + this.socket.writableLength
  }

  /** The bytes of all frames since the last `flush`, whether they are still in `buffer` or not. */
  get tickBytes(): number {
    return this.passedBytes + this.length
  }

  /** Writes a frame's header. The next calls must write its `length` bytes of payload. */
  frame(type: number, flags: number, streamId: number, length: number): void {
    const at = this.reserve(frameHeaderLength + length)
    const buffer = this.buffer
    buffer[at] = length >>> 16
    buffer[at + 1] = length >>> 8
    buffer[at + 2] = length
    buffer[at + 3] = type
    buffer[at + 4] = flags
    putUint32(buffer, at + 5, streamId)
    this.length = at + frameHeaderLength
  }

  /** Writes into the space that `frame` has reserved, as do the methods below. */
  uint8(value: number): void {
    this.buffer[this.length++] = value
  }

  uint16(value: number): void {
    this.buffer[this.length++] = value >>> 8
    this.buffer[this.length++] = value
  }

  uint32(value: number): void {
    putUint32(this.buffer, this.length, value)
    this.length += 4
  }

  bytes(bytes: Uint8Array, from: number, to: number): void {
    const at = this.length
    if (to - from <= loopCopyBytesMax) {
      for (let i = from; i < to; i++) this.buffer[at + i - from] = bytes[i] ?? 0
    } else {
      const isWhole = from === 0 && to === bytes.length
      this.buffer.set(isWhole ? bytes : bytes.subarray(from, to), at)
    }
    this.length = at + to - from
  }

  /** Writes a whole frame that was encoded earlier, with `streamId` in place of the ID at offset 5 of its header. */
  encodedFrame(frame: Uint8Array, streamId: number): void {
    const at = this.reserve(frame.length)
    this.bytes(frame, 0, frame.length)
    putUint32(this.buffer, at + 5, streamId)
  }

  /** Passes everything to the socket. Called at the end of a tick. */
  flush(): void {
    this.passToSocket()
    this.passedBytes = 0
  }

  /**
   * Writes the buffer to the socket, if possible without a copy.
   *
   * A socket that cannot send everything at once holds on to the bytes, which must then not be overwritten. The first
   * time that happens, the buffer is left to the socket and replaced. The next write will probably be held too (a TLS
   * socket always does that), so the socket then gets a copy of just the used bytes, and the buffer can stay.
   */
  private passToSocket(): void {
    const length = this.length
    if (length === 0) return

    this.passedBytes += length
    this.length = 0
    this.counts.bytesSent += length
    if (this.socket.destroyed || this.socket.writableEnded) return

    const buffer = this.buffer
    const bytes = length === buffer.length ? buffer : buffer.subarray(0, length)
    const writesCopy = this.isSocketHoldingBytes
    this.socket.write(writesCopy ? Buffer.from(bytes) : bytes)
    this.isSocketHoldingBytes = this.socket.writableLength > 0

    const socketHoldsBuffer = this.isSocketHoldingBytes && !writesCopy
    const isOversized = buffer.length > capacityMax
    if (socketHoldsBuffer || isOversized) this.buffer = Buffer.allocUnsafeSlow(initialCapacity)
  }

  /**
   * Makes space for a frame, and returns the offset at which to write it. The buffer holds only complete frames at this
   * point, so it may be passed to the socket.
   */
  private reserve(bytes: number): number {
    if (this.length + bytes > capacityMax) this.passToSocket()

    const at = this.length
    if (at + bytes > this.buffer.length) {
      const doubled = Math.min(this.buffer.length * 2, capacityMax)
      const larger = Buffer.allocUnsafeSlow(Math.max(doubled, at + bytes))
      this.buffer.copy(larger, 0, 0, at)
      this.buffer = larger
    }
    return at
  }
}

function putUint32(buffer: Uint8Array, at: number, value: number): void {
  buffer[at] = value >>> 24
  buffer[at + 1] = value >>> 16
  buffer[at + 2] = value >>> 8
  buffer[at + 3] = value
}
