import { assert, type Steps } from '../../core/index.ts'
import { isReadOnly } from '../../wire/requests.ts'
import type { RangeRequest, RangeResult, ResponseOp, TxnRequest, TxnResult } from '../../wire/requests.ts'
import { errors, type StoreError } from '../errors.ts'
import type { PairBudget } from '../limits/pair-budget.ts'
import { txnKeysMax } from './checks.ts'
import { checkRevision, evaluateRange, keysFor, UnreadRange, type Moment } from './range.ts'
import { needsSorting } from './range-selection.ts'
import type { RevisionWriter, Written } from './revision-writer.ts'
import type { Pace } from './pace.ts'
import { choosePath, operationsOf, type TxnPath } from './txn-path.ts'

/** The parts of the store that transactions use. */
export interface Transacted extends Written {
  readonly compacted: number
}

/**
 * Runs a transaction in three phases: it evaluates the comparisons at all levels, checks every operation that will run,
 * and then runs the operations. Nothing ever has to be rolled back.
 *
 * The `Store` calls `choose` and then `run` for a write, and `read` for a read-only transaction. A path is the list of
 * operations that the comparisons have selected. A pair budget limits the key-value pairs in the response.
 */
export class Transactions {
  private readonly store: Transacted
  private readonly writer: RevisionWriter

  constructor(store: Transacted, writer: RevisionWriter) {
    this.store = store
    this.writer = writer
  }

  /**
   * Runs the first two phases, which change nothing. `moment` is the state that the transaction sees. This yields
   * whenever `pace` says that a step is full.
   */
  *choose(txn: TxnRequest, moment: Moment, pace: Pace): Steps<TxnPath | StoreError> {
    const path = yield* choosePath(this.store, txn, moment.end, pace)

    let keysRead = 0
    for (const op of operationsOf(path)) {
      if (op.type === 'deleteRange') continue
      const error =
        op.type === 'put' ? this.writer.checkPut(op) : checkRevision(op.revision, moment.revision, moment.compacted)
      if (error !== undefined) return error
      if (op.type === 'range') keysRead += yield* keysFor(this.store, op, moment, pace)
    }

    // A request of a few hundred bytes must not be able to stop every member that applies it.
    return keysRead > txnKeysMax ? errors.tooManyKeys : path
  }

  /** Runs the third phase for a path that `choose` returned. */
  *run({ succeeded, taken }: TxnPath, pairBudget: PairBudget): Steps<TxnResult | StoreError> {
    const responses: ResponseOp[] = []
    for (const op of taken) {
      let response: ResponseOp | StoreError
      if (op.type === 'put') response = this.writer.put(op)
      else if (op.type === 'range') response = this.range(op, this.uncommittedState, pairBudget)
      else if (op.type === 'deleteRange') response = yield* this.writer.deleteRange(op, pairBudget)
      else response = yield* this.run(op, pairBudget)

      // After the checks in `choose`, an error means only that this member has no room for the response. The other
      // members apply the whole transaction, so the remaining operations must still run here.
      if (response.type !== 'error') responses.push(response)
    }

    if (pairBudget.isExceeded) return errors.appliedWithoutAnswer
    return { type: 'txn', revision: this.writer.revision, succeeded, responses }
  }

  /** Runs a read-only transaction. Unlike `run`, it does not see the changes of a revision in progress. */
  *read(txn: TxnRequest, moment: Moment, pairBudget: PairBudget, pace: Pace): Steps<TxnResult | StoreError> {
    assert(isReadOnly(txn), 'a transaction that is not decided changes nothing')
    const path = yield* this.choose(txn, moment, pace)
    return path.type === 'error' ? path : this.readPath(path, moment, pairBudget)
  }

  /**
   * Reads a range at a readable revision. If the budget has a reader, an interval's result is returned empty, and that
   * reader fetches its pairs later.
   */
  range(request: RangeRequest, moment: Moment, pairBudget: PairBudget): RangeResult | StoreError {
    const { store } = this
    store.tally.ranges++

    if (pairBudget.reader !== undefined && request.rangeEnd.length > 0) {
      const result = { type: 'range', revision: moment.revision, kvs: [], more: false, count: 0 } as const
      // Only a sort needs memory for all of its pairs at once.
      const pairsMax = needsSorting(request) ? pairBudget.left : Infinity
      pairBudget.reader.readLater(result, new UnreadRange(store, request, moment, pairsMax))
      return result
    }

    const result = pairBudget.isExceeded ? errors.tooManyPairs : evaluateRange(store, request, moment, pairBudget.left)
    assert(result.type === 'range' || result === errors.tooManyPairs, 'a range that was checked can be read')

    // A range that was too large marks the budget as exceeded, so that later ranges are not read.
    const pairs = result.type === 'range' ? result.kvs.length : Infinity
    return pairBudget.take(pairs) ? result : errors.tooManyPairs
  }

  /** The state with the changes of the transaction in progress. */
  private get uncommittedState(): Moment {
    return { revision: this.writer.revision, compacted: this.store.compacted, end: this.store.log.end }
  }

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
