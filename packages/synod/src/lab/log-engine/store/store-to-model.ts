import { decodeUtf8 } from '../../../core/index.ts'
import type { Change, StoreKeyValue, StoreRequest, StoreResponse, StoreResult } from '../../../history/index.ts'
import {
  errors,
  type KeyValue,
  type OperationResult,
  type RangeResult,
  type ResponseOp,
  type Store,
  type StoreError,
} from '../../../store/index.ts'
import { rangeRequest } from './model-to-store.ts'
import { decodeValue } from './padded-values.ts'

// Translates results from the real store, which has bytes as keys and values, to the linearizability checker's model,
// which has strings. On both sides, a _response_ is what one get, put, delete or transaction returns, also inside a
// transaction. A _result_ belongs to a whole operation, and adds the revision or is an error.

/** Translates a change of the store for the model. The store marks a deleted key with version 0. */
export function changeOf(kv: KeyValue): Change {
  const key = decodeUtf8(kv.key)
  return kv.version === 0 ? { type: 'delete', key } : { type: 'put', key, value: decodeValue(kv.value) }
}

export function readFromStore(store: Store, operation: Extract<StoreRequest, { type: 'get' }>): StoreResult {
  return resultOf(store.range(rangeRequest(operation)))
}

/** Translates a result of the store for the model. */
export function resultOf(result: OperationResult | RangeResult): StoreResult {
  if (result.type === 'error') return errorResultOf(result)
  if (result.type === 'compact') return { type: 'compact', revision: result.revision }
  if (result.type === 'range' || result.type === 'put' || result.type === 'deleteRange' || result.type === 'txn')
    return { ...responseOf(result), revision: result.revision }
  throw new TypeError(`unexpected result type: ${result.type}`)
}

/** The model knows only the two errors that a valid operation can get, by naming a revision that is not available. */
function errorResultOf(error: StoreError): StoreResult {
  if (error.message === errors.compacted.message) return { type: 'error', error: 'compacted' }
  if (error.message === errors.futureRevision.message) return { type: 'error', error: 'future-revision' }
  throw new TypeError(`a validated operation failed: ${error.message}`)
}

/** Translates the result of an operation that can also be part of a transaction. */
function responseOf(result: ResponseOp): StoreResponse {
  switch (result.type) {
    case 'range':
      return { type: 'get', kvs: result.kvs.map(keyValueOf), count: result.count }
    case 'put':
      return { type: 'put' }
    case 'deleteRange':
      return { type: 'delete', deleted: result.deleted }
    case 'txn':
      return { type: 'txn', succeeded: result.succeeded, responses: result.responses.map(responseOf) }
  }
}

function keyValueOf(kv: KeyValue): StoreKeyValue {
  return {
    key: decodeUtf8(kv.key),
    value: decodeValue(kv.value),
    createRevision: kv.createRevision,
    modRevision: kv.modRevision,
    version: kv.version,
  }
}
