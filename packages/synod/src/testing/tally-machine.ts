import {
  Malformed,
  type Failure,
  type Index,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
} from '../core/index.ts'

/** The callbacks of one client request. The member hands this object to the machine together with the request. */
export interface TallyContext {
  /** The operation is applied. `position` is its place in the tally, counted from 1. */
  applied(position: number): void
  /** A read may proceed. `operations` is the whole tally. */
  readable(operations: readonly number[]): void
  failed(error: Failure): void
}

/** The size of a number, and of the length that precedes each operation in a batch. Both are little-endian. */
const u32Bytes = 4

/** A snapshot is produced in pieces, each with at most this many operations. */
const operationsPerPiece = 64

/**
 * A minimal state machine for testing members. Each operation is a number of four bytes, and the state, called the
 * _tally_, is the list of all numbers in the order in which they were applied. So a test sees any operation that is
 * lost, repeated or reordered.
 */
export class TallyMachine implements StateMachine<TallyContext> {
  operations: number[] = []

  /**
   * Decodes a batch of `operations`, each preceded by its length in four bytes, and appends their numbers to the tally.
   * If the batch came from this member's own clients, `contexts` has one element for each operation.
   */
  apply(_index: Index, operations: Uint8Array, contexts: readonly TallyContext[] | undefined): void {
    const batch = new DataView(operations.buffer, operations.byteOffset, operations.byteLength)

    for (let offset = 0, i = 0; offset < batch.byteLength; i++) {
      const length = batch.getUint32(offset, true)
      const value = batch.getUint32(offset + u32Bytes, true)
      this.operations.push(value)
      contexts?.[i]?.applied(this.operations.length)
      offset += u32Bytes + length
    }
  }

  read(context: TallyContext): void {
    context.readable(this.operations)
  }

  fail(context: TallyContext, error: Failure): void {
    context.failed(error)
  }

  snapshot(): SnapshotSource {
    const operations = [...this.operations]
    let at = 0
    return {
      next: () => {
        if (at >= operations.length) return undefined
        const piece = operations.slice(at, at + operationsPerPiece)
        at += operationsPerPiece

        const bytes = new Uint8Array(u32Bytes * piece.length)
        const view = new DataView(bytes.buffer)
        for (const [i, operation] of piece.entries()) view.setUint32(u32Bytes * i, operation, true)
        return bytes
      },
      close: () => undefined,
    }
  }

  install(): SnapshotSink {
    const operations: number[] = []
    return {
      write: (bytes) => {
        if (bytes.length % u32Bytes !== 0) throw new Malformed('a piece of a tally is a list of numbers')
        const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength)
        for (let at = 0; at < bytes.length; at += u32Bytes) operations.push(view.getUint32(at, true))
      },
      finish: () => {
        this.operations = operations
      },
    }
  }
}

/** Encodes a number as an operation. */
export function tallyOperation(value: number): Uint8Array {
  const bytes = new Uint8Array(u32Bytes)
  new DataView(bytes.buffer).setUint32(0, value, true)
  return bytes
}
