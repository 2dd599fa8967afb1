import type { Steps } from '../../core/index.ts'
import type { Place } from '../key.ts'
import { holdsForKey, holdsForRange } from './compare.ts'
import type { Ranged } from './range-scan.ts'
import type {
  Compare,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../wire/requests.ts'
import type { Pace } from './pace.ts'

/** A transaction operation other than a nested transaction. */
export type PlainOp = RangeRequest | PutRequest | DeleteRangeRequest

/** The _path_ of a transaction: the branch that its comparisons have chosen, and likewise for nested transactions. */
export interface TxnPath {
  readonly type: 'path'
  /** Whether all comparisons held, so that the success branch was chosen. */
  readonly succeeded: boolean
  /** The operations of the chosen branch, with each nested transaction replaced by its own path. */
  readonly taken: readonly (PlainOp | TxnPath)[]
}

/**
 * Evaluates a transaction's comparisons, and those of the nested transactions in the chosen branch. As in etcd, this
 * happens before any operation runs, so all comparisons see the same state. `end` selects that state: it is a position
 * in the store's log of changes, and only the changes before it count.
 *
 * Comparing a large range takes long, so the work is split into steps. This yields whenever `pace` ends a step.
 */
export function* choosePath(store: Ranged, txn: TxnRequest, end: Place, pace: Pace): Steps<TxnPath> {
  let succeeded = true
  for (const compare of txn.compare) {
    if (compare.rangeEnd.length === 0) succeeded = holdsForKey(store, compare, end)
    else succeeded = yield* holdsForRange(store, compare, end, pace)
    if (!succeeded) break
  }

  const branch = succeeded ? txn.success : txn.failure
  const taken: (PlainOp | TxnPath)[] = []
  for (const op of branch) {
    // etcd's API allows an empty operation, which is undefined here.
    if (op?.type === 'txn') taken.push(yield* choosePath(store, op, end, pace))
    else if (op !== undefined) taken.push(op)
  }
  return { type: 'path', succeeded, taken }
}

/**
 * Returns the operations that will run, in order, with nested paths flattened. The recursion collects them in `into`.
 */
export function operationsOf({ taken }: TxnPath, into: PlainOp[] = []): PlainOp[] {
  for (const op of taken) {
    if (op.type === 'path') operationsOf(op, into)
    else into.push(op)
  }
  return into
}

/**
 * Copies a transaction together with its keys and values, so that it can be kept. The bytes of a decoded transaction
 * are views into its log entry, whose memory may be reused after the current tick of the event loop.
 */
export function copyTxn({ compare, success, failure }: TxnRequest): TxnRequest {
  const copy = (op: RequestOp): RequestOp => {
    if (op === undefined) return undefined
    return op.type === 'txn' ? copyTxn(op) : copyOp(op)
  }
  return { type: 'txn', compare: compare.map(copyCompare), success: success.map(copy), failure: failure.map(copy) }
}

function copyCompare({ key, rangeEnd, operand, ...rest }: Compare): Compare {
  const copy = operand?.field === 'value' ? { ...operand, bytes: new Uint8Array(operand.bytes) } : operand
  return { ...rest, key: new Uint8Array(key), rangeEnd: new Uint8Array(rangeEnd), operand: copy }
}

/** Like `copyTxn`, for one operation. */
export function copyOp<Op extends PlainOp>(op: Op): Op {
  const key = new Uint8Array(op.key)
  if (op.type === 'put') return { ...op, key, value: new Uint8Array(op.value) }
  return { ...op, key, rangeEnd: new Uint8Array(op.rangeEnd) }
}
