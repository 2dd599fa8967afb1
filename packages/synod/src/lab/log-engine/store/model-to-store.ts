import { encodeUtf8, Writer } from '../../../core/index.ts'
import type { StoreCompare, StoreOperation, StoreRequest } from '../../../history/index.ts'
import {
  checkTxn,
  compareResults,
  compareTargets,
  encodeOperation,
  putOf,
  rangeOf,
  type Compare,
  type Operation,
  type RangeRequest,
  type RequestOp,
} from '../../../store/index.ts'
import { encodeValue } from './padded-values.ts'

// Translates operations from the linearizability checker's model of the store (`StoreOperation`), which has strings as
// keys and values, to those of the real store (`Operation`), which has bytes.

/** The buffer that `encodeWrite` reuses. */
const out = new Writer()

/** What applies to each put in an operation. */
interface PutOptions {
  /** The lease to which the key is attached, or 0 for none. */
  readonly lease: bigint
  /** The size up to which the value may be padded. */
  readonly valueBytesMax: number
}

/** Encodes an operation. The result is valid until the next call, which is enough because the member copies it. */
export function encodeWrite(operation: StoreOperation, puts: PutOptions): Uint8Array {
  out.reset()
  encodeOperation(out, operationOf(operation, puts))
  return out.written
}

/** Translates a write of the model into the store's operation. */
function operationOf(operation: StoreOperation, puts: PutOptions): Operation {
  if (operation.type === 'compact') return { type: 'compact', revision: operation.revision, physical: false }
  // The checker derives operations of these two types from the history.
  if (operation.type === 'observe' || operation.type === 'within')
    throw new TypeError(`${operation.type} is not a client operation`)

  const request = requestOf(operation, puts)
  if (request === undefined || request.type === 'range') throw new TypeError('a read is not replicated')
  if (request.type === 'txn') {
    const refused = checkTxn(request)
    if (refused !== undefined) throw new TypeError(`invalid transaction: ${refused.message}`)
  }
  return request
}

/** An empty range end selects a single key. */
const noRangeEnd = new Uint8Array(0)

export function rangeRequest({ key, end, ...options }: Extract<StoreRequest, { type: 'get' }>): RangeRequest {
  const { limit = 0, revision = 0, serializable = false } = options
  const rangeEnd = end === undefined ? noRangeEnd : encodeUtf8(end)
  return rangeOf(encodeUtf8(key), { rangeEnd, limit, revision, serializable })
}

/** Translates an operation that can also be part of a transaction. */
function requestOf(operation: StoreRequest, puts: PutOptions): RequestOp {
  switch (operation.type) {
    case 'get':
      return rangeRequest(operation)
    case 'put':
      return putOf(encodeUtf8(operation.key), encodeValue(operation.value, puts.valueBytesMax), { lease: puts.lease })
    case 'delete': {
      const rangeEnd = operation.end === undefined ? noRangeEnd : encodeUtf8(operation.end)
      return { type: 'deleteRange', key: encodeUtf8(operation.key), rangeEnd, prevKv: false }
    }
    case 'txn':
      return {
        type: 'txn',
        compare: operation.compare.map(compareOf),
        success: operation.success.map((request) => requestOf(request, puts)),
        failure: operation.failure.map((request) => requestOf(request, puts)),
      }
  }
}

const comparisons = {
  '=': compareResults.equal,
  '!=': compareResults.notEqual,
  '<': compareResults.less,
  '>': compareResults.greater,
} as const

function compareOf(compare: StoreCompare): Compare {
  const common = { result: comparisons[compare.is], key: encodeUtf8(compare.key), rangeEnd: noRangeEnd }
  switch (compare.target) {
    case 'value':
      return {
        ...common,
        target: compareTargets.value,
        operand: { field: 'value', bytes: encodeUtf8(compare.operand) },
      }
    case 'version':
      return { ...common, target: compareTargets.version, operand: { field: 'version', number: compare.operand } }
    case 'create':
      return {
        ...common,
        target: compareTargets.createRevision,
        operand: { field: 'createRevision', number: compare.operand },
      }
    case 'mod':
      return {
        ...common,
        target: compareTargets.modRevision,
        operand: { field: 'modRevision', number: compare.operand },
      }
  }
}
