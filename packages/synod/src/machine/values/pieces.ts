/**
 * Streams a sequence of texts as part of a snapshot. Each text is one _piece_ of the state.
 *
 * A text is written as a _frame_: its length in bytes, and then its UTF-8. An empty frame marks the end. The resulting
 * bytes are cut into _chunks_ of limited size, so a chunk may hold many frames, or only a part of one.
 *
 * @module
 */
import {
  decodeUtf8,
  encodeUtf8,
  joinBytes,
  Malformed,
  Reader,
  type SnapshotSink,
  type SnapshotSource,
} from '../../core/index.ts'
import { decodeValue } from './values.ts'

/** Maximum size of a snapshot's chunk. */
export const chunkBytesMax: number = 256 * 1024

/** A frame begins with the length of its text in bytes, as a u32. */
const lengthBytes = 4

/** Turns a sequence of texts into chunks. It takes only as many texts as it needs for the next chunk. */
export class PieceSource implements SnapshotSource {
  private readonly texts: Iterator<string>
  /** The bytes that the previous chunk had no space for. */
  private leftover: Uint8Array = new Uint8Array(0)
  private hasEnded = false

  constructor(texts: Iterator<string>) {
    this.texts = texts
  }

  /** Returns the next chunk, or undefined after the last one. */
  next(): Uint8Array | undefined {
    const parts = [this.leftover]
    let length = this.leftover.length
    while (!this.hasEnded && length < chunkBytesMax) {
      const { done, value } = this.texts.next()
      this.hasEnded = done === true

      // After the last text, add the empty frame that marks the end.
      const frame = framed(this.hasEnded ? '' : value)
      parts.push(frame)
      length += frame.length
    }

    // If nothing was added to the leftover bytes, they need no copy.
    const bytes = parts.length === 1 ? this.leftover : joinBytes(parts)
    this.leftover = bytes.subarray(chunkBytesMax)
    return bytes.length === 0 ? undefined : bytes.subarray(0, chunkBytesMax)
  }

  close(): void {
    this.texts.return?.()
  }
}

/** Returns the text's frame: its length in bytes, and then its UTF-8. */
export function framed(text: string): Uint8Array {
  const bytes = encodeUtf8(text)
  const frame = new Uint8Array(lengthBytes + bytes.length)
  // `true` selects little-endian byte order.
  new DataView(frame.buffer).setUint32(0, bytes.length, true)
  frame.set(bytes, lengthBytes)
  return frame
}

/** Reassembles the texts that `framed` has written, from chunks that may begin and end anywhere. */
export class FrameReader {
  /** The bytes that have not been read yet, in order: one array for each chunk, until `peek` joins them. */
  private unread: Uint8Array[] = []
  private unreadBytes = 0

  /** Copies the bytes, so that the caller may reuse its buffer. */
  add(bytes: Uint8Array): void {
    this.unread.push(new Uint8Array(bytes))
    this.unreadBytes += bytes.length
  }

  /** Returns the next text, or undefined if not all of it has arrived yet. */
  next(): string | undefined {
    if (this.unreadBytes < lengthBytes) return undefined

    const textBytes = new Reader(this.peek(lengthBytes)).u32()
    const frameEnd = lengthBytes + textBytes
    if (this.unreadBytes < frameEnd) return undefined

    // After `peek`, the first array holds the whole frame. Keep only what follows the frame.
    const bytes = this.peek(frameEnd)
    this.unread[0] = bytes.subarray(frameEnd)
    this.unreadBytes -= frameEnd
    return decodeUtf8(bytes.subarray(lengthBytes, frameEnd))
  }

  /**
   * Returns at least `count` of the unread bytes in one array, without consuming them. By default it returns all. The
   * arrays are joined only if the first is too short, so a long text is copied once and not with each chunk.
   */
  peek(count: number = this.unreadBytes): Uint8Array {
    if ((this.unread[0]?.length ?? 0) < count) this.unread = [joinBytes(this.unread)]
    return this.unread[0] ?? new Uint8Array(0)
  }
}

/**
 * Reads the chunks of a `PieceSource` whose texts are encoded values, and passes all the values to `onComplete` at the
 * end. Any call may throw `Malformed`.
 */
export class PieceSink implements SnapshotSink {
  private readonly onComplete: (values: readonly unknown[]) => void
  private readonly frames = new FrameReader()
  private readonly values: unknown[] = []
  /** Whether the empty frame that marks the end has arrived. */
  private hasEnded = false

  constructor(onComplete: (values: readonly unknown[]) => void) {
    this.onComplete = onComplete
  }

  write(bytes: Uint8Array): void {
    this.frames.add(bytes)
    explainDamage('the state machine', () => {
      for (let text = this.frames.next(); text !== undefined; text = this.frames.next()) {
        if (text === '') this.hasEnded = true
        else this.values.push(decodeValue(text))
      }
    })
  }

  finish(): void {
    const hasPartialFrame = this.frames.peek().length > 0
    if (!this.hasEnded || hasPartialFrame) throw new Malformed('the snapshot of the state machine has no end')

    this.onComplete(this.values)
  }
}

/**
 * Runs a step that reads the snapshot of `what`. If it throws `Malformed`, the message then says which snapshot it was.
 */
export function explainDamage(what: string, step: () => void): void {
  try {
    step()
  } catch (error) {
    throw error instanceof Malformed ? new Malformed(`the snapshot of ${what} is damaged: ${error.message}`) : error
  }
}
