import type { Socket } from 'node:net'
import type { FrameBatch } from './frame-batch.ts'

/**
 * Writes batches of frames to one socket, with as little copying as possible.
 *
 * A batch reuses its buffer for later frames. That is safe if the socket passes the bytes to the kernel at once. But a
 * socket may also queue them, and they must then not be overwritten.
 */
export class BatchWriter {
  private wasLastWriteQueued = false

  /** Writes the batch, and leaves it empty. */
  write(batch: FrameBatch, socket: Socket): void {
    if (batch.hasSharedParts) this.writePieces(batch, socket)
    else this.writeBuffer(batch, socket)
  }

  /** Writes a batch whose bytes are all in the batch's own buffer. */
  private writeBuffer(batch: FrameBatch, socket: Socket): void {
    // If the socket queued the last write, it will probably queue this one too (a TLS socket always does). In that case
    // it gets a copy, so that the batch can keep its buffer.
    const bytes = batch.gathered()
    const writesCopy = this.wasLastWriteQueued
    socket.write(writesCopy ? Buffer.from(bytes) : bytes)

    // Empty the batch. `clear` reuses its buffer, and `replace` gives it a new one.
    this.wasLastWriteQueued = socket.writableLength > 0
    const socketHoldsBuffer = this.wasLastWriteQueued && !writesCopy
    if (socketHoldsBuffer) batch.replace()
    else batch.clear()
  }

  /** Writes a batch that refers to large payloads instead of copying them. The socket may keep all of these pieces. */
  private writePieces(batch: FrameBatch, socket: Socket): void {
    socket.cork()
    for (const piece of batch.takePieces()) socket.write(piece)
    socket.uncork()
    this.wasLastWriteQueued = socket.writableLength > 0
  }
}
