import { ConnectionError, ErrorCode } from './frames.ts'

/**
 * A header block is the compressed form of a request's or response's headers. A long one is split over a HEADERS frame
 * and CONTINUATION frames, and this class collects the pieces until the block can be decoded. No other frame may come
 * between them (RFC 9113 §6.10), so a connection needs only one instance.
 */
export class HeaderBlock {
  /** The block's stream, or 0 while no block is open. */
  streamId = 0
  /** Whether the HEADERS frame had the END_STREAM flag. */
  endsStream = false
  private readonly bytesMax: number
  private pieces: Buffer[] = []
  private totalBytes = 0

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
   * That error ends the whole connection, because skipping just this block is not possible. Both sides keep a table of
   * recent header fields, which every block may update. After a skipped block, the two tables would differ.
   */
  append(bytes: Buffer, from: number, to: number): void {
    this.totalBytes += to - from
    if (this.totalBytes > this.bytesMax) {
      const message = `a header block of more than ${this.bytesMax} bytes`
      throw new ConnectionError(ErrorCode.enhanceYourCalm, message, 'header_block')
    }

    if (to > from) this.pieces.push(Buffer.from(bytes.subarray(from, to)))
  }

  /** Returns the complete block, and resets for the next one. `endsStream` keeps its value until the next `begin`. */
  take(): Buffer {
    const block = Buffer.concat(this.pieces)
    this.pieces = []
    this.totalBytes = 0
    this.streamId = 0
    return block
  }
}
