import type { UnreadPairs } from '../requests/range.ts'
import type { ResponseOp } from '../../wire/requests.ts'

/** Reads the pairs of ranges and deletions itself, after the operation, so that they delay no other operation. */
export interface LateReader {
  /** `result` lacks its pairs, and for a range also `count` and `more`. */
  readLater(result: ResponseOp, pairs: UnreadPairs): void
}

/** Limits the key-value pairs in one result. They are heap objects, and V8 aborts the process if its heap is full. */
export class PairBudget {
  left: number
  /** Whether the result is incomplete, in which case nothing more is read for it. */
  isExceeded: boolean
  readonly reader: LateReader | undefined

  /** `pairsMax` is 0 if no client of this member waits for the result. */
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
