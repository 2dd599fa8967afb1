import { ConnectionError, ErrorCode } from './frames.ts'

/**
 * Collects a header block that spans a HEADERS frame and CONTINUATION frames, until its `Connection` can decode it. The
 * frames must be consecutive (RFC 9113 §6.10), so a connection needs only one of these.
 */
export class HeaderBlock {
  /** The block's stream, or 0 while no block is open. */
  streamId = 0
  /** Whether the HEADERS frame had the END_STREAM flag. */
  endsStream = false
  private readonly bytesMax: number
  private pieces: Buffer[] = []
  private length = 0

  constructor(bytesMax: number) {
    this.bytesMax = bytesMax
  }

  begin(streamId: number, endsStream: boolean, bytes: Buffer, from: number, to: number): void {
    this.streamId = streamId
    this.endsStream = endsStream
    this.append(bytes, from, to)
  }

  /**
   * Adds a copy of `bytes[from, to)`. Throws `ConnectionError` if the block grows beyond `bytesMax`.
   *
   * Refusing only the request is not possible. Decoding a block updates HPACK's table of recent fields, so after a
   * skipped block, this side's table would differ from the peer's.
   */
  append(bytes: Buffer, from: number, to: number): void {
    this.length += to - from
    if (this.length > this.bytesMax) {
      const message = `a header block of more than ${this.bytesMax} bytes`
      throw new ConnectionError(ErrorCode.enhanceYourCalm, message, 'header_block')
    }

    if (to > from) this.pieces.push(Buffer.from(bytes.subarray(from, to)))
  }

  /** Returns the complete block, and resets for the next one. */
  take(): Buffer {
    const block = Buffer.concat(this.pieces)
    this.pieces = []
    this.length = 0
    this.streamId = 0
    return block
  }
}
