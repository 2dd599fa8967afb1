import { Malformed, present, Reader, type Writer } from '../../core/index.ts'
import { decodeOperation } from './codec.ts'
import type { Operation } from './operation-types.ts'

/**
 * Appends an encoded operation to a command. A _command_ is the content of one entry of the replicated log: a sequence
 * of operations, each preceded by its length.
 */
export function appendOperation(command: Writer, operation: Uint8Array): void {
  command.bytes(operation)
}

/** Receives each decoded batch before it is taken, so that the store can load its keys into the CPU caches. */
type Prefetch = (operations: readonly (Operation | Malformed)[]) => void

/** The size of the length that precedes each operation. */
const lengthBytes = 4

/** How many bytes of a command are decoded at once, unless a single operation is larger. */
const batchBytes = 16 * 1024

/**
 * Reads the operations of a command in order. It decodes a batch at a time, so that the store can prefetch the memory
 * for their keys. An invalid length ends the command, because the start of the next operation is then unknown.
 */
export class Operations {
  private readonly reader: Reader
  private readonly commandLength: number
  private readonly prefetch: Prefetch | undefined
  /** The offset of the first operation that has not been decoded yet. */
  private nextOffset = 0
  /** The operations that were decoded last. */
  private batch: (Operation | Malformed)[] = []
  /** The offset at which each operation in `batch` begins. */
  private batchOffsets: number[] = []
  /** How many operations of the batch have been taken. */
  private taken = 0

  constructor(command: Uint8Array, prefetch?: Prefetch) {
    this.reader = new Reader(command)
    this.commandLength = command.length
    this.prefetch = prefetch
  }

  /** Returns the operations that have not been taken yet, in a copy that outlives the command's own bytes. */
  rest(): Operations {
    // If the whole batch has been taken, the rest begins after it.
    const start = this.batchOffsets[this.taken] ?? this.nextOffset
    // The reader's buffer holds the whole command.
    return new Operations(this.reader.control.slice(start, this.commandLength), this.prefetch)
  }

  get done(): boolean {
    return this.nextOffset >= this.commandLength && this.taken === this.batch.length
  }

  /** Returns the next operation, or the reason why it cannot be decoded. */
  take(): Operation | Malformed {
    if (this.taken === this.batch.length) this.decodeBatch()
    return present(this.batch[this.taken++], 'an operation was read')
  }

  /** Decodes one operation of any size, and as many more as fit into `batchBytes`. */
  private decodeBatch(): void {
    const limit = Math.min(this.commandLength, this.nextOffset + batchBytes)
    this.batchOffsets = [this.nextOffset]
    this.batch = [this.decodeNext()]
    this.taken = 0

    // A malformed operation also ends the batch. Its error is expensive to create, and after each call of `rest`, the
    // untaken operations are decoded again. This way, at most one error is created again each time.
    while (!(this.batch.at(-1) instanceof Malformed) && this.nextEndsBy(limit)) {
      this.batchOffsets.push(this.nextOffset)
      this.batch.push(this.decodeNext())
    }

    this.prefetch?.(this.batch)
  }

  /** Whether the next operation lies entirely before the offset `limit`. */
  private nextEndsBy(limit: number): boolean {
    const { reader, nextOffset } = this
    if (nextOffset + lengthBytes > limit) return false

    // A reader reads from its offset `at`, and never beyond its offset `end`.
    reader.at = nextOffset
    reader.end = limit
    const length = reader.u32()
    return nextOffset + lengthBytes + length <= limit
  }

  /** Decodes the operation at `nextOffset`, and advances that past it. */
  private decodeNext(): Operation | Malformed {
    const { reader } = this
    reader.at = this.nextOffset
    reader.end = this.commandLength
    // Until the length has proved valid, assume that the command ends with this operation.
    this.nextOffset = this.commandLength

    try {
      const length = reader.u32()
      if (length > reader.end - reader.at) {
        throw new Malformed(`an operation claims ${length} bytes, but only ${reader.end - reader.at} are left`)
      }

      const end = reader.at + length
      this.nextOffset = end

      // Confine the decoder to this operation. Otherwise a malicious member could build a command in which every
      // operation reads all the later ones.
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
