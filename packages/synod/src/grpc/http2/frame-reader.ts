import { ConnectionError, defaultMaxFrameSize, ErrorCode, frameHeaderLength } from './frames.ts'

/** Receives complete frames. */
export interface FrameSink {
  /** The frame's header is at `at`, and its payload ends before `to`. The bytes are reused after the call. */
  frame(bytes: Buffer, at: number, to: number): void
  /** Whether the sink wants no more frames. */
  readonly isDone: boolean
}

/**
 * Splits the bytes that a `Connection` receives into HTTP/2 frames. A frame is a header of nine bytes, which starts
 * with the length of the payload, followed by that payload. Only a frame that spans two chunks is copied.
 */
export class FrameReader {
  private readonly sink: FrameSink
  /** Holds the start of a frame whose rest has not arrived yet. It is allocated on first use, and then reused. */
  private partial: Buffer = Buffer.alloc(0)
  /** The number of bytes in `partial`, or 0 if the last chunk ended between two frames. */
  private partialLength = 0

  constructor(sink: FrameSink) {
    this.sink = sink
  }

  /** Whether a frame is incomplete. */
  get isPartial(): boolean {
    return this.partialLength > 0
  }

  /**
   * Passes every frame that `chunk` completes to the sink. Throws `ConnectionError` for a frame that is too large, and
   * does not catch the sink's errors.
   */
  read(chunk: Buffer): void {
    const end = chunk.length
    let at = this.partialLength > 0 ? this.completePartial(chunk) : 0

    while (at + frameHeaderLength <= end && !this.sink.isDone) {
      const to = at + frameHeaderLength + payloadLength(chunk, at)
      if (to > end) break
      this.sink.frame(chunk, at, to)
      at = to
    }

    // Keep the start of an incomplete frame for the next chunk.
    if (at >= end || this.sink.isDone) return
    if (this.partial.length === 0) this.partial = Buffer.allocUnsafeSlow(frameHeaderLength + defaultMaxFrameSize)
    chunk.copy(this.partial, 0, at, end)
    this.partialLength = end - at
  }

  /**
   * Continues the partial frame with bytes from `chunk`, and passes it to the sink if that completes it. Returns the
   * offset of the first byte in `chunk` that it has not used.
   */
  private completePartial(chunk: Buffer): number {
    // Complete the header first, because the header says how long the frame is.
    let at = 0
    if (this.partialLength < frameHeaderLength) {
      at = this.fillPartial(chunk, at, frameHeaderLength)
      if (this.partialLength < frameHeaderLength) return at
    }

    const frameLength = frameHeaderLength + payloadLength(this.partial, 0)
    at = this.fillPartial(chunk, at, frameLength)
    if (this.partialLength < frameLength) return at

    this.partialLength = 0
    this.sink.frame(this.partial, 0, frameLength)
    return at
  }

  /** Copies bytes from `at` until the partial frame has `length` bytes or the chunk ends. Returns the new offset. */
  private fillPartial(chunk: Buffer, at: number, length: number): number {
    const copied = Math.min(length - this.partialLength, chunk.length - at)
    chunk.copy(this.partial, this.partialLength, at, at + copied)
    this.partialLength += copied
    return at + copied
  }
}

/** Reads the length from the frame header at `at`. Throws `ConnectionError` if it is too large. */
function payloadLength(bytes: Buffer, at: number): number {
  const length = ((bytes[at] ?? 0) << 16) | ((bytes[at + 1] ?? 0) << 8) | (bytes[at + 2] ?? 0)
  if (length > defaultMaxFrameSize) {
    const message = `a frame of ${length} bytes, at most ${defaultMaxFrameSize} are allowed`
    throw new ConnectionError(ErrorCode.frameSizeError, message, 'frame_size')
  }
  return length
}
