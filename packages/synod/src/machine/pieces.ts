/**
 * Streams a sequence of texts, called _pieces_, as part of a snapshot. Each piece is framed by its length, and the
 * frames are cut into chunks without regard to their boundaries. Pieces hold a plain machine's state, and the system's
 * pages.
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
} from '../core/index.ts'
import { decodeValue } from './values.ts'

/** Maximum size of a snapshot's chunk. */
export const chunkBytesMax: number = 256 * 1024

/** A frame begins with the length of its text in bytes, as a u32. */
const lengthBytes = 4

/** Writes a sequence of JSON texts, each behind its length in bytes (u32), and a length of 0 at the end. */
export class PieceSource implements SnapshotSource {
  private readonly texts: Iterator<string>
  /** The bytes that the previous chunk had no space for. */
  private pending: Uint8Array = new Uint8Array(0)
  private ended = false

  constructor(texts: Iterator<string>) {
    this.texts = texts
  }

  /** Returns the next chunk, or undefined after the last one. */
  next(): Uint8Array | undefined {
    const parts = [this.pending]
    let length = this.pending.length
    while (!this.ended && length < chunkBytesMax) {
      const { done, value } = this.texts.next()
      this.ended = done === true

      const part = framed(this.ended ? '' : value)
      parts.push(part)
      length += part.length
    }

    const bytes = parts.length === 1 ? this.pending : joinBytes(parts)
    this.pending = bytes.subarray(chunkBytesMax)
    return bytes.length === 0 ? undefined : bytes.subarray(0, chunkBytesMax)
  }

  close(): void {
    this.texts.return?.()
  }
}

/** Returns the text's frame: its length in bytes, and then its UTF-8. */
export function framed(text: string): Uint8Array {
  const bytes = encodeUtf8(text)
  const whole = new Uint8Array(lengthBytes + bytes.length)
  new DataView(whole.buffer).setUint32(0, bytes.length, true)
  whole.set(bytes, lengthBytes)
  return whole
}

/** Splits bytes that arrive in any parts into the texts that `framed` has written. */
export class FrameReader {
  private parts: Uint8Array[] = []
  private length = 0

  add(bytes: Uint8Array): void {
    this.parts.push(new Uint8Array(bytes))
    this.length += bytes.length
  }

  /** Returns the next text, or undefined if not all of it has arrived yet. */
  next(): string | undefined {
    if (this.length < lengthBytes) return undefined

    const end = lengthBytes + new Reader(this.peek(lengthBytes)).u32()
    if (this.length < end) return undefined

    const bytes = this.peek(end)
    this.parts[0] = bytes.subarray(end)
    this.length -= end
    return decodeUtf8(bytes.subarray(lengthBytes, end))
  }

  /** Returns at least this many of the unread bytes. A long text arrives in many parts, which are joined once. */
  peek(count: number = this.length): Uint8Array {
    if ((this.parts[0]?.length ?? 0) < count) this.parts = [joinBytes(this.parts)]
    return this.parts[0] ?? new Uint8Array(0)
  }
}

/** Takes the bytes of a `PieceSource`. `done` gets the values once they are complete. Any call may throw `Malformed`. */
export class PieceSink implements SnapshotSink {
  private readonly done: (pieces: readonly unknown[]) => void
  private readonly frames = new FrameReader()
  private readonly values: unknown[] = []
  /** Whether the empty text that marks the end has arrived. */
  private ended = false

  constructor(done: (pieces: readonly unknown[]) => void) {
    this.done = done
  }

  write(bytes: Uint8Array): void {
    this.frames.add(bytes)
    explainDamage('the state machine', () => {
      for (let text = this.frames.next(); text !== undefined; text = this.frames.next()) {
        if (text === '') this.ended = true
        else this.values.push(decodeValue(text))
      }
    })
  }

  finish(): void {
    if (!this.ended || this.frames.peek().length > 0)
      throw new Malformed('the snapshot of the state machine has no end')

    this.done(this.values)
  }
}

/** Runs a step that reads the snapshot of `what`, and names that snapshot if it is `Malformed`. */
export function explainDamage(what: string, step: () => void): void {
  try {
    step()
  } catch (error) {
    throw error instanceof Malformed ? new Malformed(`the snapshot of ${what} is damaged: ${error.message}`) : error
  }
}
