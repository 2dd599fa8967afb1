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

/** The branches that a transaction's comparisons chose at every level, before any of its operations ran. */
export interface TxnPath {
  readonly type: 'path'
  readonly succeeded: boolean
  readonly taken: readonly (PlainOp | TxnPath)[]
}

/** Evaluates the comparisons against the state before the change at `end`. */
export function* choosePath(store: Ranged, txn: TxnRequest, end: Place, pace: Pace): Steps<TxnPath> {
  let succeeded = true
  for (const one of txn.compare)
    succeeded &&= one.rangeEnd.length === 0 ? holdsForKey(store, one, end) : yield* holdsForRange(store, one, end, pace)
  const taken: (PlainOp | TxnPath)[] = []
  for (const op of succeeded ? txn.success : txn.failure) {
    if (op !== undefined) taken.push(op.type === 'txn' ? yield* choosePath(store, op, end, pace) : op)
  }
  return { type: 'path', succeeded, taken }
}

/** The operations that will run, in order. */
export function operationsOf({ taken }: TxnPath, into: PlainOp[] = []): PlainOp[] {
  for (const op of taken) {
    if (op.type === 'path') operationsOf(op, into)
    else into.push(op)
  }
  return into
}

/** Copies the transaction's bytes. A command's bytes are valid only during the tick in which it is decided. */
export function keptTxn({ compare, success, failure }: TxnRequest): TxnRequest {
  const kept = (op: RequestOp): RequestOp => op && (op.type === 'txn' ? keptTxn(op) : keptOp(op))
  return { type: 'txn', compare: compare.map(keptCompare), success: success.map(kept), failure: failure.map(kept) }
}

function keptCompare({ key, rangeEnd, operand, ...rest }: Compare): Compare {
  const kept = operand?.field === 'value' ? { ...operand, bytes: new Uint8Array(operand.bytes) } : operand
  return { ...rest, key: new Uint8Array(key), rangeEnd: new Uint8Array(rangeEnd), operand: kept }
}

/** Like `keptTxn`, for one operation. */
export function keptOp<Op extends PlainOp>(op: Op): Op {
  const key = new Uint8Array(op.key)
  if (op.type === 'put') return { ...op, key, value: new Uint8Array(op.value) }
  return { ...op, key, rangeEnd: new Uint8Array(op.rangeEnd) }
}
