import { assert, type Steps } from '../../core/index.ts'
import { isReadOnly } from '../../wire/requests.ts'
import type { RangeRequest, RangeResult, ResponseOp, TxnRequest, TxnResult } from '../../wire/requests.ts'
import { errors, type StoreError } from '../errors.ts'
import type { PairBudget } from '../limits/pair-budget.ts'
import { txnKeysMax } from './checks.ts'
import { checkRevision, evaluateRange, countKeysToRead, UnreadRange, type Moment } from './range.ts'
import { needsSorting } from './range-selection.ts'
import type { RevisionWriter, WritableStore } from './revision-writer.ts'
import type { Pace } from './pace.ts'
import { choosePath, operationsOf, type TxnPath } from './txn-path.ts'

/** The parts of the store that transactions use. */
export interface TransactionalStore extends WritableStore {
  /** The revision of the last compaction. */
  readonly compacted: number
}

/**
 * Runs transactions in three phases, so that nothing ever has to be rolled back:
 *
 * 1. Evaluate the comparisons, including those of nested transactions. The chosen branches form the _path_.
 * 2. Check every operation on the path.
 * 3. Run those operations.
 *
 * For a write, the `Store` calls `choose` and then `run`. For a read-only transaction, it calls `read`. A `PairBudget`
 * limits the number of key-value pairs in the response, so that it cannot exhaust the member's memory.
 *
 * A method that returns `Steps` is a generator, which yields from time to time so that other work can run.
 */
export class Transactions {
  private readonly store: TransactionalStore
  /** Makes the puts and deletions, which together form the next revision. */
  private readonly writer: RevisionWriter

  constructor(store: TransactionalStore, writer: RevisionWriter) {
    this.store = store
    this.writer = writer
  }

  /**
   * Runs the first two phases, which change nothing. `moment` is the state that the transaction sees, and `moment.end`
   * is where that state ends in the revision log. `pace` counts the work, and says when to yield to other tasks.
   */
  *choose(txn: TxnRequest, moment: Moment, pace: Pace): Steps<TxnPath | StoreError> {
    const path = yield* choosePath(this.store, txn, moment.end, pace)

    let keysRead = 0
    for (const op of operationsOf(path)) {
      // A deletion cannot fail.
      if (op.type === 'deleteRange') continue
      const error =
        op.type === 'put' ? this.writer.checkPut(op) : checkRevision(op.revision, moment.revision, moment.compacted)
      if (error !== undefined) return error
      if (op.type === 'range') keysRead += yield* countKeysToRead(this.store, op, moment, pace)
    }

    // Reading too many keys is refused, because a request of a few hundred bytes could otherwise stall every member.
    return keysRead > txnKeysMax ? errors.tooManyKeys : path
  }

  /** Runs the third phase for a path that `choose` returned. `taken` has the operations of the chosen branch. */
  *run({ succeeded, taken }: TxnPath, pairBudget: PairBudget): Steps<TxnResult | StoreError> {
    const responses: ResponseOp[] = []
    for (const op of taken) {
      let response: ResponseOp | StoreError
      if (op.type === 'put') response = this.writer.put(op)
      else if (op.type === 'range') response = this.range(op, this.uncommittedState, pairBudget)
      else if (op.type === 'deleteRange') response = yield* this.writer.deleteRange(op, pairBudget)
      // What remains is the path of a nested transaction.
      else response = yield* this.run(op, pairBudget)

      // After the checks in `choose`, an error means only that the response exceeds this member's budget. The other
      // members apply the whole transaction, so the remaining operations must still run here. The client is told below.
      if (response.type !== 'error') responses.push(response)
    }

    if (pairBudget.isExceeded) return errors.appliedWithoutAnswer
    return { type: 'txn', revision: this.writer.revision, succeeded, responses }
  }

  /** Runs a read-only transaction. Unlike `run`, it does not see the changes of a revision in progress. */
  *read(txn: TxnRequest, moment: Moment, pairBudget: PairBudget, pace: Pace): Steps<TxnResult | StoreError> {
    // This member serves a read alone, so it must change nothing. A write must be _decided_: agreed through the log.
    assert(isReadOnly(txn), 'a transaction that is not decided changes nothing')
    const path = yield* this.choose(txn, moment, pace)
    return path.type === 'error' ? path : this.readPath(path, moment, pairBudget)
  }

  /**
   * Reads a range, whose revision the caller has checked.
   *
   * Reading many pairs at once would delay the operations that follow. To avoid that, the caller can attach a `reader`
   * to the `PairBudget`. A request for more than a single key is then not read here. This method returns an empty
   * result as a placeholder, and the reader later completes that result with the pairs.
   */
  range(request: RangeRequest, moment: Moment, pairBudget: PairBudget): RangeResult | StoreError {
    const { store } = this
    store.tally.ranges++

    if (pairBudget.reader !== undefined && request.rangeEnd.length > 0) {
      const result = { type: 'range', revision: moment.revision, kvs: [], more: false, count: 0 } as const
      // The reader hands out pairs as it finds them, so they need no limit. Only a sort holds all of them in memory.
      const pairsMax = needsSorting(request) ? pairBudget.left : Infinity
      pairBudget.reader.readLater(result, new UnreadRange(store, request, moment, pairsMax))
      return result
    }

    const result = pairBudget.isExceeded ? errors.tooManyPairs : evaluateRange(store, request, moment, pairBudget.left)
    assert(result.type === 'range' || result === errors.tooManyPairs, 'a range that was checked can be read')

    // Charge the pairs to the budget: `take` returns false if they do not fit. A range that was too large is charged as
    // infinite, so that no later range is read.
    const pairs = result.type === 'range' ? result.kvs.length : Infinity
    return pairBudget.take(pairs) ? result : errors.tooManyPairs
  }

  /** The state with the changes of the transaction in progress. */
  private get uncommittedState(): Moment {
    return { revision: this.writer.revision, compacted: this.store.compacted, end: this.store.log.end }
  }

  /** The third phase of a read-only transaction. It has no effects, so unlike `run` it can stop at the first error. */
  private readPath({ succeeded, taken }: TxnPath, moment: Moment, pairBudget: PairBudget): TxnResult | StoreError {
    const responses: ResponseOp[] = []
    for (const op of taken) {
      assert(op.type === 'range' || op.type === 'path', 'a read has only ranges')
      const response = op.type === 'range' ? this.range(op, moment, pairBudget) : this.readPath(op, moment, pairBudget)
      if (response.type === 'error') return response
      responses.push(response)
    }
    return { type: 'txn', revision: moment.revision, succeeded, responses }
  }
}
