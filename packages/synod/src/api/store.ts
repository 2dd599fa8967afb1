/**
 * The replicated key-value store, as a deterministic in-memory state machine. It has etcd's data model: revisions,
 * transactions, compaction and leases. Requests are validated, encoded as operations and proposed. Every member then
 * applies them in log order.
 *
 * ```ts
 * const store = new Store()
 * store.apply(putOf(key, value))
 * store.range(rangeOf(key))
 * ```
 *
 * @module
 */
export type { StoreError } from '../store/errors.ts'
export { ReplicatedStore, type StoreContext } from '../store/replicated-store.ts'
export type { Operation } from '../store/operations/operation-types.ts'
export { encodeOperation } from '../store/operations/codec.ts'
export { putOf, rangeOf } from '../wire/requests.ts'
export type {
  Compare,
  CompareOperand,
  DeleteRangeRequest,
  DeleteRangeResult,
  KeyValue,
  PutRequest,
  PutResult,
  RangeRequest,
  RangeResult,
  RequestOp,
  ResponseOp,
  TxnRequest,
  TxnResult,
} from '../wire/requests.ts'
export { Store, type OperationResult } from '../store/store.ts'

// Deprecated names that earlier releases exported.
export * from './legacy/store.ts'
