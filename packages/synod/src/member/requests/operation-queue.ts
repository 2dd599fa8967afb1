import { assert, type Milliseconds } from '../../core/index.ts'

/** In a batch, each operation follows its length as a little-endian 32-bit integer. */
export const lengthBytes = 4

/** Operations that are encoded as in a batch. The two lists have one item for each operation. */
export interface Operations<Context> {
  readonly bytes: Uint8Array
  /** For each operation, the value that identifies its waiting caller. */
  readonly contexts: Context[]
  /** For each operation, when it was submitted. */
  readonly arrivals: Milliseconds[]
}

/** Consecutive operations of a queue, which become a part of one batch. */
export interface Slice<Context> extends Operations<Context> {
  /** The queue numbers its operations in the order of their arrival. This is the number of the slice's last one. */
  readonly lastNumber: number
}

/** About one batch's worth of operations. They are added at the end of the bucket, and taken from its front. */
interface Bucket<Context> {
  bytes: Uint8Array
  /** The operations that are still queued occupy `bytes` from `start` up to `end`. */
  start: number
  end: number
  readonly contexts: Context[]
  readonly arrivals: Milliseconds[]
  /** The position, in `contexts` and `arrivals`, of the first operation that is still queued. */
  firstIndex: number
  /** As in `Slice`. */
  lastNumber: number
  /** Whether the bucket is a slice that was put back. */
  readonly isReturned: boolean
}

/** A callback that examines a queued operation. `bytesBehind` is the total size of the operations queued after it. */
export type Inspector<Context, Result> = (context: Context, arrival: Milliseconds, bytesBehind: number) => Result

const initialBufferBytes = 4096
/** The buffer of an empty bucket is kept for the next bucket, unless it is larger than this. */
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
 * one batch, which is encoded like this:
 *
 *     | length | operation | length | operation | …
 *
 * The queue stores its operations in the same form, so that a batch usually needs no more than a copy of one buffer.
 * Each buffer is called a _bucket_. A new bucket begins when the last one has reached the size of a batch.
 */
export class OperationQueue<Context> {
  /** The number of operations. */
  count = 0
  /** The total size of the operations, including their length fields. */
  bytes = 0
  private readonly buckets: Bucket<Context>[] = []
  private readonly isFull: (bytes: number) => boolean
  /** The buffer of the last bucket that became empty, which the next bucket reuses. */
  private spareBuffer: Uint8Array | undefined
  /** The number of the operation that was pushed last. */
  private lastNumber = 0

  /** `isFull` says whether a bucket of this size would be too large for one batch. */
  constructor(isFull: (bytes: number) => boolean) {
    this.isFull = isFull
  }

  get bucketCount(): number {
    return this.buckets.length
  }

  /** False if only a remainder of the first bucket is left, or if it is a slice that was put back. */
  get isFirstBucketWhole(): boolean {
    const bucket = this.buckets[0]
    return bucket?.firstIndex === 0 && !bucket.isReturned
  }

  get firstBucketBytes(): number {
    const bucket = this.buckets[0]
    return bucket === undefined ? 0 : bucket.end - bucket.start
  }

  get firstOperationBytes(): number {
    const bucket = this.buckets[0]
    return bucket === undefined ? 0 : sizeAt(bucket.bytes, bucket.start)
  }

  includes(context: Context): boolean {
    return this.buckets.some(({ contexts, firstIndex }) => contexts.includes(context, firstIndex))
  }

  /** Appends a copy of the operation. */
  push(operation: Uint8Array, context: Context, now: Milliseconds): void {
    // A slice that was put back must not grow, because later slices may yet come back, and belong in between.
    let bucket = this.buckets.at(-1)
    if (bucket === undefined || bucket.isReturned || this.isFull(bucket.end + operation.length))
      bucket = this.openBucket()

    const size = lengthBytes + operation.length
    if (bucket.end + size > bucket.bytes.length) {
      const larger = new Uint8Array(Math.max(bucket.end + size, bucket.bytes.length * 2))
      larger.set(bucket.bytes.subarray(0, bucket.end))
      bucket.bytes = larger
    }

    writeOperationAt(bucket.bytes, bucket.end, operation)
    bucket.end += size
    bucket.contexts.push(context)
    bucket.arrivals.push(now)
    this.lastNumber++
    bucket.lastNumber = this.lastNumber
    this.count++
    this.bytes += size
  }

  private openBucket(): Bucket<Context> {
    const bytes = this.spareBuffer ?? new Uint8Array(initialBufferBytes)
    this.spareBuffer = undefined

    const bucket = {
      bytes,
      start: 0,
      end: 0,
      contexts: [],
      arrivals: [],
      firstIndex: 0,
      lastNumber: 0,
      isReturned: false,
    }
    this.buckets.push(bucket)
    return bucket
  }

  /**
   * Returns a slice to its former place in the queue. The queue takes over the slice's buffer, and may later overwrite
   * it.
   */
  putBack({ bytes, contexts, arrivals, lastNumber }: Slice<Context>): void {
    if (contexts.length === 0) return

    this.buckets.unshift({
      bytes,
      start: 0,
      end: bytes.length,
      contexts,
      arrivals,
      firstIndex: 0,
      lastNumber,
      isReturned: true,
    })
    // Slices may come back in any order. Their arrival times cannot restore it, because a burst has only one.
    this.buckets.sort((a, b) => a.lastNumber - b.lastNumber)
    this.count += contexts.length
    this.bytes += bytes.length
  }

  /** Returns what `inspect` says about the first operation. */
  inspectFirst<Result>(inspect: Inspector<Context, Result>): Result {
    const bucket = this.buckets[0]
    assert(bucket !== undefined, 'an empty queue has no first operation')

    const bytesBehind = this.bytes - sizeAt(bucket.bytes, bucket.start)
    return inspect(bucket.contexts[bucket.firstIndex] as Context, bucket.arrivals[bucket.firstIndex] ?? 0, bytesBehind)
  }

  /** Moves the first operation to the end of another queue. It keeps its arrival time. */
  moveFirstTo(target: OperationQueue<Context>): void {
    const bucket = this.buckets[0]
    assert(bucket !== undefined, 'nothing is moved from an empty queue')
    const { bytes, contexts, arrivals, start, firstIndex } = bucket

    const size = sizeAt(bytes, start)
    const operation = bytes.subarray(start + lengthBytes, start + size)
    target.push(operation, contexts[firstIndex] as Context, arrivals[firstIndex] ?? 0)
    this.removeFromFront(bucket, 1, size)
  }

  /** Removes operations from the front for as long as `shouldDrop` returns true. */
  dropWhile(shouldDrop: Inspector<Context, boolean>): void {
    for (let bucket = this.buckets[0]; bucket !== undefined; bucket = this.buckets[0]) {
      const size = sizeAt(bucket.bytes, bucket.start)
      const context = bucket.contexts[bucket.firstIndex] as Context
      if (!shouldDrop(context, bucket.arrivals[bucket.firstIndex] ?? 0, this.bytes - size)) return
      this.removeFromFront(bucket, 1, size)
    }
  }

  /**
   * Takes a slice from the first bucket. The first operation is always taken. The slice then grows until the bucket
   * ends, the next operation would exceed `bytesMax`, or `endsSlice` returns true for the next operation.
   *
   * The returned bytes are not a copy, and are valid only until the next `push`.
   */
  take(bytesMax: number, endsSlice: Inspector<Context, boolean>): Slice<Context> {
    const bucket = this.buckets[0]
    assert(bucket !== undefined, 'nothing is taken from an empty queue')
    const { bytes, contexts, arrivals, start, firstIndex } = bucket

    let sliceBytes = sizeAt(bytes, start)
    let nextIndex = firstIndex + 1
    for (; nextIndex < contexts.length; nextIndex++) {
      const bytesWithNext = sliceBytes + sizeAt(bytes, start + sliceBytes)
      if (bytesWithNext > bytesMax) break

      const bytesBehind = this.bytes - bytesWithNext
      if (endsSlice(contexts[nextIndex] as Context, arrivals[nextIndex] ?? 0, bytesBehind)) break
      sliceBytes = bytesWithNext
    }

    const sliceCount = nextIndex - firstIndex
    this.removeFromFront(bucket, sliceCount, sliceBytes)
    const taken = bytes.subarray(start, start + sliceBytes)
    const countLeftInBucket = contexts.length - nextIndex
    const lastNumber = bucket.lastNumber - countLeftInBucket

    // If the slice is the whole bucket, its lists can be handed over without a copy.
    if (sliceCount === contexts.length) return { bytes: taken, contexts, arrivals, lastNumber }
    return {
      bytes: taken,
      contexts: contexts.slice(firstIndex, nextIndex),
      arrivals: arrivals.slice(firstIndex, nextIndex),
      lastNumber,
    }
  }

  /** Removes `count` operations of this total size from the front of the first bucket. */
  private removeFromFront(bucket: Bucket<Context>, count: number, bytes: number): void {
    bucket.firstIndex += count
    bucket.start += bytes
    this.count -= count
    this.bytes -= bytes
    if (bucket.firstIndex < bucket.contexts.length) return

    assert(bucket.start === bucket.end, 'a bucket has one context for each of its operations')
    this.buckets.shift()
    if (bucket.bytes.length <= spareBytesMax) this.spareBuffer = bucket.bytes
  }
}
