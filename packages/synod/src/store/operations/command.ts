import { Malformed, present, Reader, type Writer } from '../../core/index.ts'
import { decodeOperation } from './codec.ts'
import type { Operation } from './operation-types.ts'

/** Appends an encoded operation to a command. A command is a sequence of length-prefixed operations. */
export function appendOperation(command: Writer, operation: Uint8Array): void {
  command.bytes(operation)
}

/** Receives a batch of decoded operations before the first of them is taken, for prefetching. */
type Prefetch = (operations: readonly (Operation | Malformed)[]) => void

/** The size of the length that precedes each operation. */
const lengthBytes = 4

/** How many bytes of a command are decoded at once, unless a single operation is larger. */
const aheadBytes = 16 * 1024

/**
 * Reads the operations of a command, which is one entry of the replicated log, in order. It decodes a batch at a time,
 * so that the store can prefetch their keys. An invalid length ends the command, because the next boundary is unknown.
 */
export class Operations {
  private readonly reader: Reader
  private readonly end: number
  private readonly foresee: Prefetch | undefined
  /** The offset of the first operation that has not been decoded yet. */
  private next = 0
  /** The last batch of decoded operations, their offsets, and how many of them have been taken. */
  private ahead: (Operation | Malformed)[] = []
  private starts: number[] = []
  private taken = 0

  constructor(command: Uint8Array, foresee?: Prefetch) {
    this.reader = new Reader(command)
    this.end = command.length
    this.foresee = foresee
  }

  /** Returns the operations that have not been taken yet, in a copy that outlives the command's own bytes. */
  rest(): Operations {
    const start = this.starts[this.taken] ?? this.next
    // `control` is the reader's byte buffer, which holds the whole command.
    return new Operations(this.reader.control.slice(start, this.end), this.foresee)
  }

  get done(): boolean {
    return this.next >= this.end && this.taken === this.ahead.length
  }

  /** Returns the next operation, or the reason why it cannot be decoded. */
  take(): Operation | Malformed {
    if (this.taken === this.ahead.length) this.readAhead()
    return present(this.ahead[this.taken++], 'an operation was read')
  }

  private readAhead(): void {
    const limit = Math.min(this.end, this.next + aheadBytes)
    this.starts = [this.next]
    this.ahead = [this.read()]
    this.taken = 0

    // End the batch at a malformed operation. Errors are expensive to create, and the copy that `rest` returns decodes
    // its operations again, so a batch of many errors could be paid for many times.
    while (!(this.ahead.at(-1) instanceof Malformed) && this.nextEndsBy(limit)) {
      this.starts.push(this.next)
      this.ahead.push(this.read())
    }

    this.foresee?.(this.ahead)
  }

  /** Whether the next operation lies entirely before the offset `limit`. */
  private nextEndsBy(limit: number): boolean {
    const { reader, next } = this
    if (next + lengthBytes > limit) return false

    reader.at = next
    reader.end = limit
    return next + lengthBytes + reader.u32() <= limit
  }

  /** Decodes the operation at the offset `next`, and advances `next` past it. */
  private read(): Operation | Malformed {
    const { reader } = this
    reader.at = this.next
    reader.end = this.end
    // If the length turns out to be invalid, the command ends here.
    this.next = this.end

    try {
      const length = reader.u32()
      if (length > reader.end - reader.at) {
        throw new Malformed(`an operation claims ${length} bytes, but only ${reader.end - reader.at} are left`)
      }

      const end = reader.at + length
      this.next = end

      // Without this limit, each operation in a Byzantine member's command could read all the later ones.
      reader.end = end
      const operation = decodeOperation(reader)
      if (reader.at !== end) {
        throw new Malformed(`an operation of ${length} bytes ends after ${reader.at - end + length} of them`)
      }
      return operation
    } catch (error) {
      if (error instanceof Malformed) return error
      throw error
    }
  }
}
