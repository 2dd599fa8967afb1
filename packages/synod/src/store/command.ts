import { Malformed, Reader, type Writer } from '../core/index.ts'
import { decodeOperation } from './operations.ts'
import type { Operation } from './operation-types.ts'

/** Appends an encoded operation to a command. The bytes of a command are its operations, each after its length. */
export function appendOperation(command: Writer, operation: Uint8Array): void {
  command.bytes(operation)
}

/** Reads the operations of a command one after the other. A wrong length ends this: nothing after it can be told apart. */
export class Operations {
  private readonly reader: Reader
  private readonly end: number
  private next = 0

  constructor(command: Uint8Array) {
    this.reader = new Reader(command)
    this.end = command.length
  }

  /** Those that were not taken yet, in memory of their own. */
  rest(): Operations {
    return new Operations(this.reader.control.slice(this.next, this.end))
  }

  get done(): boolean {
    return this.next >= this.end
  }

  /** The next operation, or the reason why its bytes cannot be read. */
  take(): Operation | Malformed {
    const { reader } = this
    reader.at = this.next
    reader.end = this.end
    this.next = this.end
    try {
      const length = reader.u32()
      if (length > reader.end - reader.at) {
        throw new Malformed(`an operation of ${length} bytes, ${reader.end - reader.at} are left`)
      }
      const end = reader.at + length
      this.next = end
      // Otherwise each operation of a liar's command could read all those after it.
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
