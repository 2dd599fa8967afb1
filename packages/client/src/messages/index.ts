/**
 * Protobuf codecs for the KV, lease and watch messages of etcd's API.
 *
 * @module
 */
export {
  listLengthMax,
  noBytes,
  ProtoReader,
  ProtoWriter,
  RequestReader,
  TooDeep,
  TooLong,
  TooMany,
  WireError,
} from './wire.ts'
export {
  range,
  readCompaction,
  readDeleteRange,
  readPut,
  readRange,
  readTxn,
  readTxnWithin,
  writeCompaction,
  writeDeleteRange,
  writePut,
  writeRange,
  writeTxn,
} from './kv-requests.ts'
export {
  emptyHeader,
  readDeleteRangeResponse,
  readKeyValueFields,
  readPutResponse,
  readRangeResponse,
  readTxnResponse,
  writeDeleteRangeResult,
  writeHeader,
  writeKeyValue,
  writeKeyValueFields,
  writePutResult,
  writeRangeResult,
  writeRevisionHeader,
  writeTxnResult,
} from './kv-responses.ts'
export type { RangeResponse, ResponseHeader, ResponseOp, TxnResponse } from './kv-responses.ts'
export {
  readLeaseAnswer,
  readLeaseId,
  readLeases,
  readTimeToLive,
  writeKeepAlive,
  writeLeaseGrant,
  writeLeaseId,
  writeLeases,
  writeTimeToLive,
  writeTimeToLiveRequest,
} from './lease-messages.ts'
export type { TimeToLiveRequest } from './lease-messages.ts'
export {
  readWatchRequest,
  readWatchResponse,
  watchFilters,
  writeWatchAnswer,
  writeWatchCreate,
  writeWatchEvent,
} from './watch-messages.ts'
export type { WatchAnswer, WatchCreate, WatchedEvent, WatchResponse } from './watch-messages.ts'
