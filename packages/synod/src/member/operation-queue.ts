import { assert, type Milliseconds } from '../core/index.ts'

/** In a command, each operation follows its length as a little-endian 32-bit integer. */
export const lengthBytes = 4

/** Consecutive operations, encoded as in a command. Each has a context, which identifies the caller that waits. */
export interface Run<Context> {
  readonly bytes: Uint8Array
  readonly contexts: Context[]
  /** When each operation was submitted. */
  readonly arrivals: Milliseconds[]
}

/** The operations of one tick, or of several ticks if no command could be sent meanwhile. */
interface Batch<Context> {
  bytes: Uint8Array
  /** The operations that still wait occupy the bytes from `start` to `end`. */
  start: number
  end: number
  readonly contexts: Context[]
  readonly arrivals: Milliseconds[]
  /** The index of the first operation that still waits. */
  first: number
}

/** A callback that examines a queued operation. `bytesBehind` is the size of all operations after it. */
export type Judge<Context, Verdict> = (context: Context, arrival: Milliseconds, bytesBehind: number) => Verdict

/** A larger buffer is not kept for the next batch. */
const spareBytesMax = 4 * 1024 * 1024

/** Writes an operation with its length at `offset`. */
export function writeOperationAt(target: Uint8Array, offset: number, operation: Uint8Array): void {
  target[offset] = operation.length & 0xff
  target[offset + 1] = (operation.length >>> 8) & 0xff
  target[offset + 2] = (operation.length >>> 16) & 0xff
  target[offset + 3] = operation.length >>> 24
  target.set(operation, offset + lengthBytes)
}

/** Returns the size of the operation at `offset`, including its length. */
function sizeAt(bytes: Uint8Array, offset: number): number {
  const low = (bytes[offset] ?? 0) | ((bytes[offset + 1] ?? 0) << 8)
  const high = (bytes[offset + 2] ?? 0) | ((bytes[offset + 3] ?? 0) << 8)
  return lengthBytes + low + high * 0x1_0000
}

/**
 * A first-in, first-out queue of operations, for `ProposalQueue`. The operations are stored side by side in batches,
 * already encoded as in a command, so that a command can be cut out without handling each one again:
 *
 *     | length | operation | length | operation | …
 *
 * A new batch begins when the last one has reached the size of a command.
 */
export class OperationQueue<Context> {
  /** The number of operations. */
  count = 0
  /** Their size, including their lengths. */
  bytes = 0
  private readonly batches: Batch<Context>[] = []
  private readonly isFull: (bytes: number) => boolean
  /** The buffer of the last batch that became empty, which the next batch reuses. */
  private spareBuffer: Uint8Array | undefined

  /** `isFull` says whether a batch of this size would be too large for one command. */
  constructor(isFull: (bytes: number) => boolean) {
    this.isFull = isFull
  }

  get batchCount(): number {
    return this.batches.length
  }

  /** Whether the first batch has lost some of its operations, so that it does not fill a command by itself. */
  get isFirstBatchCut(): boolean {
    return (this.batches[0]?.first ?? 0) > 0
  }

  get firstBatchBytes(): number {
    const batch = this.batches[0]
    return batch === undefined ? 0 : batch.end - batch.start
  }

  get firstOperationBytes(): number {
    const batch = this.batches[0]
    return batch === undefined ? 0 : sizeAt(batch.bytes, batch.start)
  }

  includes(context: Context): boolean {
    return this.batches.some(({ contexts, first }) => contexts.includes(context, first))
  }

  /** Appends a copy of the operation. */
  push(operation: Uint8Array, context: Context, now: Milliseconds): void {
    let batch = this.batches.at(-1)
    if (batch === undefined || this.isFull(batch.end + operation.length)) batch = this.openBatch()

    const size = lengthBytes + operation.length
    if (batch.end + size > batch.bytes.length) {
      const larger = new Uint8Array(Math.max(batch.end + size, batch.bytes.length * 2))
      larger.set(batch.bytes.subarray(0, batch.end))
      batch.bytes = larger
    }

    writeOperationAt(batch.bytes, batch.end, operation)
    batch.end += size
    batch.contexts.push(context)
    batch.arrivals.push(now)
    this.count++
    this.bytes += size
  }

  private openBatch(): Batch<Context> {
    const bytes = this.spareBuffer ?? new Uint8Array(4096)
    this.spareBuffer = undefined

    const batch = { bytes, start: 0, end: 0, contexts: [], arrivals: [], first: 0 }
    this.batches.push(batch)
    return batch
  }

  /** Puts operations that were taken back at their old position. The queue may overwrite their bytes. */
  putBack({ bytes, contexts, arrivals }: Run<Context>): void {
    if (contexts.length === 0) return

    this.batches.unshift({ bytes, start: 0, end: bytes.length, contexts, arrivals, first: 0 })
    // Refused commands come back one by one, oldest first, so `unshift` alone would reverse their order.
    this.batches.sort((a, b) => (a.arrivals[a.first] ?? 0) - (b.arrivals[b.first] ?? 0))
    this.count += contexts.length
    this.bytes += bytes.length
  }

  /** Removes operations from the front for as long as `shouldDrop` returns true. */
  dropWhile(shouldDrop: Judge<Context, boolean>): void {
    for (let batch = this.batches[0]; batch !== undefined; batch = this.batches[0]) {
      const size = sizeAt(batch.bytes, batch.start)
      const context = batch.contexts[batch.first] as Context
      if (!shouldDrop(context, batch.arrivals[batch.first] ?? 0, this.bytes - size)) return
      this.advance(batch, 1, size)
    }
  }

  /**
   * Takes the first operation, and those that follow it in its batch. It stops at `bytesMax`, or before the first one
   * for which `objection` returns a value. The bytes are valid until the next `push`.
   */
  take(bytesMax: number, objection: Judge<Context, unknown>): Run<Context> {
    const batch = this.batches[0]
    assert(batch !== undefined, 'nothing is taken from an empty queue')
    const { bytes, contexts, arrivals, start, first } = batch

    let length = sizeAt(bytes, start)
    let next = first + 1
    for (; next < contexts.length; next++) {
      const lengthWithNext = length + sizeAt(bytes, start + length)
      if (lengthWithNext > bytesMax) break
      if (objection(contexts[next] as Context, arrivals[next] ?? 0, this.bytes - lengthWithNext) !== undefined) break
      length = lengthWithNext
    }

    this.advance(batch, next - first, length)
    const taken = bytes.subarray(start, start + length)
    const isWholeBatch = next - first === contexts.length
    if (isWholeBatch) return { bytes: taken, contexts, arrivals }
    return { bytes: taken, contexts: contexts.slice(first, next), arrivals: arrivals.slice(first, next) }
  }

  /** Removes `count` operations of this total size from the front of the first batch. */
  private advance(batch: Batch<Context>, count: number, bytes: number): void {
    batch.first += count
    batch.start += bytes
    this.count -= count
    this.bytes -= bytes
    if (batch.first < batch.contexts.length) return

    this.batches.shift()
    if (batch.bytes.length <= spareBytesMax) this.spareBuffer = batch.bytes
  }
}
