/**
 * The requests and results of etcd's API, and the protobuf codecs for its KV, lease and watch messages. The client, the
 * server and the store share them.
 *
 * @module
 */
export * from './key-values.ts'
export * from './kv-requests.ts'
export * from './kv-responses.ts'
export * from './lease-messages.ts'
export * from './proto-reader.ts'
export * from './proto-writer.ts'
export { listLengthMax, noBytes, TooDeep, TooLong, TooMany, WireError } from './protobuf.ts'
export {
  compareResults,
  compareTargets,
  isReadOnly,
  isSerializable,
  putOf,
  rangeOf,
  sortOrders,
  sortTargets,
} from './requests.ts'
export type {
  Compare,
  CompareOperand,
  DeleteRangeRequest,
  KeyValue,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from './requests.ts'
export * from './response-header.ts'
export * from './txn-requests.ts'
export * from './txn-responses.ts'
export * from './watch-requests.ts'
export * from './watch-responses.ts'
