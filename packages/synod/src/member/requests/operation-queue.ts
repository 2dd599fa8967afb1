import { assert, type Milliseconds } from '../../core/index.ts'

/** In a command, each operation follows its length as a little-endian 32-bit integer. */
export const lengthBytes = 4

/** Consecutive operations, encoded as in a command. The two lists have one item for each operation. */
export interface Run<Context> {
  readonly bytes: Uint8Array
  /** For each operation, the value that identifies its waiting caller. */
  readonly contexts: Context[]
  /** For each operation, when it was submitted. */
  readonly arrivals: Milliseconds[]
}

/** About one command's worth of operations. They are added at the end of the batch, and taken from its front. */
interface Batch<Context> {
  bytes: Uint8Array
  /** The operations that are still queued occupy `bytes` from `start` up to `end`. */
  start: number
  end: number
  readonly contexts: Context[]
  readonly arrivals: Milliseconds[]
  /** The position, in `contexts` and `arrivals`, of the first operation that is still queued. */
  firstIndex: number
}

/** A callback that examines a queued operation. `bytesBehind` is the total size of the operations queued after it. */
export type Inspector<Context, Result> = (context: Context, arrival: Milliseconds, bytesBehind: number) => Result

const initialBufferBytes = 4096
/** The buffer of an empty batch is kept for the next batch, unless it is larger than this. */
const spareBytesMax = 4 * 1024 * 1024

/** Writes the length of an operation at `offset`, followed by the operation itself. */
export function writeOperationAt(target: Uint8Array, offset: number, operation: Uint8Array): void {
  target[offset] = operation.length & 0xff
  target[offset + 1] = (operation.length >>> 8) & 0xff
  target[offset + 2] = (operation.length >>> 16) & 0xff
  target[offset + 3] = operation.length >>> 24
  target.set(operation, offset + lengthBytes)
}

/** Returns how many bytes the operation at `offset` occupies, including its length field. */
function sizeAt(bytes: Uint8Array, offset: number): number {
  const low = (bytes[offset] ?? 0) | ((bytes[offset + 1] ?? 0) << 8)
  const high = (bytes[offset + 2] ?? 0) | ((bytes[offset + 3] ?? 0) << 8)
  // A shift by 16 could set the sign bit, so the high half is multiplied instead.
  return lengthBytes + low + high * 0x1_0000
}

/**
 * A first-in, first-out queue of write operations that wait to be proposed. Several operations are proposed together as
 * one command, which is encoded like this:
 *
 *     | length | operation | length | operation | …
 *
 * The queue stores its operations in the same form, so that a command is simply a slice of a buffer. Each buffer is
 * called a batch. A new batch begins when the last one has reached the size of a command.
 */
export class OperationQueue<Context> {
  /** The number of operations. */
  count = 0
  /** The total size of the operations, including their length fields. */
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

  /** Whether some operations were already removed from the first batch, so that only a remainder is left. */
  get isFirstBatchCut(): boolean {
    return (this.batches[0]?.firstIndex ?? 0) > 0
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
    return this.batches.some(({ contexts, firstIndex }) => contexts.includes(context, firstIndex))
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
    const bytes = this.spareBuffer ?? new Uint8Array(initialBufferBytes)
    this.spareBuffer = undefined

    const batch = { bytes, start: 0, end: 0, contexts: [], arrivals: [], firstIndex: 0 }
    this.batches.push(batch)
    return batch
  }

  /**
   * Returns a run to the queue, at the place that its arrival time gives it. The queue takes over the run's buffer, and
   * may later overwrite it.
   */
  putBack({ bytes, contexts, arrivals }: Run<Context>): void {
    if (contexts.length === 0) return

    this.batches.unshift({ bytes, start: 0, end: bytes.length, contexts, arrivals, firstIndex: 0 })
    // Several runs may come back one after the other, oldest first. Without sorting, `unshift` would reverse them.
    this.batches.sort((a, b) => (a.arrivals[a.firstIndex] ?? 0) - (b.arrivals[b.firstIndex] ?? 0))
    this.count += contexts.length
    this.bytes += bytes.length
  }

  /** Returns what `inspect` says about the first operation. */
  inspectFirst<Result>(inspect: Inspector<Context, Result>): Result {
    const batch = this.batches[0]
    assert(batch !== undefined, 'an empty queue has no first operation')

    const bytesBehind = this.bytes - sizeAt(batch.bytes, batch.start)
    return inspect(batch.contexts[batch.firstIndex] as Context, batch.arrivals[batch.firstIndex] ?? 0, bytesBehind)
  }

  /** Moves the first operation to the end of another queue. It keeps its arrival time. */
  moveFirstTo(target: OperationQueue<Context>): void {
    const batch = this.batches[0]
    assert(batch !== undefined, 'nothing is moved from an empty queue')
    const { bytes, contexts, arrivals, start, firstIndex } = batch

    const size = sizeAt(bytes, start)
    const operation = bytes.subarray(start + lengthBytes, start + size)
    target.push(operation, contexts[firstIndex] as Context, arrivals[firstIndex] ?? 0)
    this.removeFromFront(batch, 1, size)
  }

  /** Removes operations from the front for as long as `shouldDrop` returns true. */
  dropWhile(shouldDrop: Inspector<Context, boolean>): void {
    for (let batch = this.batches[0]; batch !== undefined; batch = this.batches[0]) {
      const size = sizeAt(batch.bytes, batch.start)
      const context = batch.contexts[batch.firstIndex] as Context
      if (!shouldDrop(context, batch.arrivals[batch.firstIndex] ?? 0, this.bytes - size)) return
      this.removeFromFront(batch, 1, size)
    }
  }

  /**
   * Takes a run from the first batch. The first operation is always taken. The run then grows until the batch ends, the
   * next operation would exceed `bytesMax`, or `endsRun` returns true for the next operation.
   *
   * The returned bytes are not a copy, and are valid only until the next `push`.
   */
  take(bytesMax: number, endsRun: Inspector<Context, boolean>): Run<Context> {
    const batch = this.batches[0]
    assert(batch !== undefined, 'nothing is taken from an empty queue')
    const { bytes, contexts, arrivals, start, firstIndex } = batch

    let runBytes = sizeAt(bytes, start)
    let nextIndex = firstIndex + 1
    for (; nextIndex < contexts.length; nextIndex++) {
      const bytesWithNext = runBytes + sizeAt(bytes, start + runBytes)
      if (bytesWithNext > bytesMax) break

      const bytesBehind = this.bytes - bytesWithNext
      if (endsRun(contexts[nextIndex] as Context, arrivals[nextIndex] ?? 0, bytesBehind)) break
      runBytes = bytesWithNext
    }

    const runCount = nextIndex - firstIndex
    this.removeFromFront(batch, runCount, runBytes)
    const taken = bytes.subarray(start, start + runBytes)

    // If the run is the whole batch, its lists can be handed over without a copy.
    if (runCount === contexts.length) return { bytes: taken, contexts, arrivals }
    return {
      bytes: taken,
      contexts: contexts.slice(firstIndex, nextIndex),
      arrivals: arrivals.slice(firstIndex, nextIndex),
    }
  }

  /** Removes `count` operations of this total size from the front of the first batch. */
  private removeFromFront(batch: Batch<Context>, count: number, bytes: number): void {
    batch.firstIndex += count
    batch.start += bytes
    this.count -= count
    this.bytes -= bytes
    if (batch.firstIndex < batch.contexts.length) return

    this.batches.shift()
    if (batch.bytes.length <= spareBytesMax) this.spareBuffer = batch.bytes
  }
}
