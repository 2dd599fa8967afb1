import type { UnreadPairs } from '../requests/range.ts'
import type { ResponseOp } from '../../wire/requests.ts'

/**
 * Reads the key-value pairs for the result of a range or a range deletion later, after the operation has been applied,
 * so that reading them delays no other operation.
 */
export interface LateReader {
  /** `result` is incomplete: it lacks its pairs, and for a range also `count` and `more`. `pairs` supplies them. */
  readLater(result: ResponseOp, pairs: UnreadPairs): void
}

/** Limits the key-value pairs in one result. They are heap objects, and V8 aborts the process if its heap is full. */
export class PairBudget {
  /** How many more pairs fit. It is negative once too many have been requested. */
  left: number
  /** Whether the result is incomplete, in which case nothing more is read for it. */
  isExceeded: boolean
  /**
   * The alternative to holding pairs in the result. If it is set, an operation on a range of keys hands its pairs to
   * this reader instead of calling `take`.
   */
  readonly reader: LateReader | undefined

  /** `pairsMax` is 0 if no client of this member waits for the result. No pairs are then read at all. */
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
