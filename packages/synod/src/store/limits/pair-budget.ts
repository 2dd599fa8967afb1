import type { UnreadPairs } from '../requests/range.ts'
import type { ResponseOp } from '../../wire/requests.ts'

/**
 * Reading the key-value pairs of a large range takes long, and would delay the operations that follow. If an operation
 * is given a `LateReader`, it leaves the pairs out of its result, and the reader fills them in afterward.
 */
export interface LateReader {
  /**
   * Takes over the incomplete `result` of a range or a range deletion, and later completes it from `pairs`. The missing
   * parts are the key-value pairs and, for a range, the fields `count` and `more`.
   */
  readLater(result: ResponseOp, pairs: UnreadPairs): void
}

/** Limits the key-value pairs in one result. They are heap objects, and V8 aborts the process if its heap is full. */
export class PairBudget {
  /** How many more pairs fit. It is negative once too many have been requested. */
  left: number
  /** Once this is set, no more pairs are read, and the result is incomplete. */
  isExceeded: boolean
  /** If this is set, an operation on a range of keys leaves its pairs to this reader, and does not call `take`. */
  readonly reader: LateReader | undefined

  /** Pass 0 as `pairsMax` if no client of this member waits for the result. The budget then starts out exceeded. */
  constructor(pairsMax: number, reader?: LateReader) {
    this.reader = reader
    this.left = pairsMax
    this.isExceeded = pairsMax === 0
  }

  /** Reserves space for `pairs` more pairs. Returns false if they do not fit. */
  take(pairs: number): boolean {
    this.left -= pairs
    this.isExceeded ||= this.left < 0
    return !this.isExceeded
  }
}
