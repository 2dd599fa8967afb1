import { inspect } from 'node:util'
import { aBoolean, anyValue, checkOptions, checkReleasedOptions } from 'synod/internal/core'
import type { Rules } from 'synod/internal/core'
import { compareResults, compareTargets, putOf, rangeOf, noBytes } from 'synod/internal/wire'
import type {
  Compare,
  CompareOperand,
  DeleteRangeRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
  DeleteRangeResponse,
  PutResponse,
  ResponseOp,
  TxnResponse,
} from 'synod/internal/wire'
import type { Entry } from './entry.ts'
import { bytesOf } from './keys.ts'
import type { Bytes, Keys } from './keys.ts'
import { leaseIdOf } from './leases/lease.ts'
import type { Lease } from './leases/lease.ts'
import type { Namespace } from './namespace.ts'

/**
 * A condition on one key in a transaction. It tests one of `exists`, `value`, `version`, `createRevision`,
 * `modRevision` and `lease`.
 *
 * `is` selects the comparison and defaults to `'equal'`. For example, `{ key: 'a', is: 'greater', version: 3 }` holds
 * if the key's version is greater than 3.
 */
export type Condition = { readonly key: Bytes; readonly is?: 'equal' | 'greater' | 'less' | 'not equal' } & (
  | { readonly exists: boolean; readonly is?: never }
  | { readonly value: Bytes }
  | { readonly version: number }
  | { readonly createRevision: number }
  | { readonly modRevision: number }
  | { readonly lease: Lease | bigint }
)

/** A transaction operation that sets a key. */
export interface Put {
  readonly put: Bytes
  readonly value: Bytes
  /** A lease, or its ID, to attach the key to. The key is deleted when the lease expires or is released. */
  readonly lease?: Lease | bigint
  /** If true, the result's `previous` holds the entry that was replaced. */
  readonly previous?: boolean
}
/** A transaction operation that reads keys. */
export interface Get {
  readonly get: Keys
  /** The maximum number of entries to return. By default there is no limit. */
  readonly limit?: number
  /** If true, values are not transferred, and every entry's value is empty. */
  readonly keysOnly?: boolean
}
/** A transaction operation that deletes keys. */
export interface Delete {
  readonly delete: Keys
  /** If true, the result's `previous` holds the deleted entries. */
  readonly previous?: boolean
}
/** One operation of a transaction. */
export type Operation = Put | Get | Delete

/** The result of reading a range of keys. */
export interface Found {
  readonly entries: readonly Entry[]
  /** The total number of keys in the range, regardless of `limit`. */
  readonly count: number
}
/** The result of a write. */
export interface Written {
  /** The store's revision after the operation. */
  readonly revision: number
}
/** The result of a put. */
export interface Stored extends Written {
  /** With `previous: true`, the entry that was replaced. It is missing if the key is new. */
  readonly previous?: Entry
}
/** The result of a delete. */
export interface Deleted {
  /** The number of keys that were deleted. */
  readonly deleted: number
  /** With `previous: true`, the entries that were deleted. It is missing if there were none. */
  readonly previous?: readonly Entry[]
}

/** The result type of one transaction operation: `Found` for a get, `Deleted` for a delete, `Stored` for a put. */
export type AnswerOf<One> = One extends Get ? Found : One extends Delete ? Deleted : Stored
/** The results of a list of transaction operations, in the same order. */
export type AnswersOf<All extends readonly Operation[]> = { readonly [I in keyof All]: AnswerOf<All[I]> }

/** A transaction. It runs `do` if every condition in `if` holds, and `else` otherwise. */
export interface Transaction<Do extends readonly Operation[], Else extends readonly Operation[]> {
  /** The conditions, all of which must hold. If there are none, `do` runs. */
  readonly if?: readonly Condition[]
  /** The operations to run if all conditions hold. */
  readonly do?: Do
  /** The operations to run if any condition does not hold. */
  readonly else?: Else
}

/**
 * The result of a transaction. If `succeeded` is true, the conditions held and `answers` contains the results of `do`.
 * Otherwise it contains the results of `else`.
 */
export type Outcome<Do extends readonly Operation[], Else extends readonly Operation[]> =
  | { readonly succeeded: true; readonly revision: number; readonly answers: AnswersOf<Do> }
  | { readonly succeeded: false; readonly revision: number; readonly answers: AnswersOf<Else> }

// These tables list the fields that a transaction and each kind of operation may have, so that a misspelled field is
// noticed. A field with `aBoolean` must be a boolean, and the value of a field with `anyValue` is not checked.
//
// `checkOptions` throws if it finds an unknown field. `checkReleasedOptions` only warns. It is used where earlier
// releases ignored unknown fields, so that existing programs keep working.
const transactionRules = { if: anyValue, do: anyValue, else: anyValue }
const putRules: Rules<Put> = { put: anyValue, value: anyValue, lease: anyValue, previous: aBoolean }
const getRules: Rules<Get> = { get: anyValue, limit: anyValue, keysOnly: aBoolean }
const deleteRules: Rules<Delete> = { delete: anyValue, previous: aBoolean }

/** Converts a caller's transaction to etcd's request. Throws `TypeError` if a condition or an operation is invalid. */
export function requestOf(
  transaction: Transaction<readonly Operation[], readonly Operation[]>,
  namespace: Namespace,
): TxnRequest {
  checkOptions('a transaction', transaction, transactionRules)
  return {
    type: 'txn',
    compare: (transaction.if ?? []).map((condition) => compareOf(condition, namespace)),
    success: (transaction.do ?? []).map((operation) => operationOf(operation, namespace)),
    failure: (transaction.else ?? []).map((operation) => operationOf(operation, namespace)),
  }
}

/**
 * etcd's code for each value of `Condition.is`. In a request, the code goes into the field that etcd names `result`.
 */
const comparisonCodes = {
  equal: compareResults.equal,
  greater: compareResults.greater,
  less: compareResults.less,
  'not equal': compareResults.notEqual,
} as const

/** Converts a condition to etcd's form, which compares one field of the key (the `target`) with an `operand`. */
function compareOf(condition: Condition, namespace: Namespace): Compare {
  const key = namespace.key(condition.key)
  if ('exists' in condition) {
    checkReleasedOptions('a condition on `exists`', condition, { key: anyValue, exists: anyValue })
    // etcd has no test for existence. A key exists if its create revision is greater than 0.
    const result = condition.exists ? compareResults.greater : compareResults.equal
    const operand = { field: 'createRevision', number: 0 } as const
    return { key, rangeEnd: noBytes, result, target: compareTargets.createRevision, operand }
  }

  const operand = operandOf(condition)
  const rules = { key: anyValue, is: anyValue, [operand.field]: anyValue }
  checkReleasedOptions(`a condition on \`${operand.field}\``, condition, rules)
  const result = required(comparisonCodes[condition.is ?? 'equal'], 'condition', condition)
  return { key, rangeEnd: noBytes, result, target: compareTargets[operand.field], operand }
}

function operandOf(condition: Exclude<Condition, { readonly exists: boolean }>): CompareOperand {
  if ('value' in condition) return { field: 'value', bytes: bytesOf(condition.value) }
  if ('version' in condition) return { field: 'version', number: condition.version }
  if ('createRevision' in condition) return { field: 'createRevision', number: condition.createRevision }
  if ('modRevision' in condition) return { field: 'modRevision', number: condition.modRevision }

  // Only `lease` is left. If that is missing too, the caller has misspelled the field.
  return { field: 'lease', id: leaseIdOf(required(condition.lease, 'condition', condition)) }
}

function operationOf(operation: Operation, namespace: Namespace): NonNullable<RequestOp> {
  if ('put' in operation) {
    checkReleasedOptions('a `put` operation', operation, putRules)
    return putRequestOf(operation, namespace)
  }
  if ('delete' in operation) {
    checkReleasedOptions('a `delete` operation', operation, deleteRules)
    return deleteRequestOf(operation, namespace)
  }

  // Only `get` is left. If that is missing too, the caller has misspelled the field.
  const { key, rangeEnd } = namespace.range(required(operation.get, 'operation', operation))
  checkReleasedOptions('a `get` operation', operation, getRules)
  return rangeOf(key, { rangeEnd, limit: operation.limit ?? 0, keysOnly: operation.keysOnly ?? false })
}

export function putRequestOf({ put, value, lease = 0n, previous = false }: Put, namespace: Namespace): PutRequest {
  return putOf(namespace.key(put), bytesOf(value), { lease: leaseIdOf(lease), prevKv: previous })
}

export function deleteRequestOf({ delete: keys, previous = false }: Delete, namespace: Namespace): DeleteRangeRequest {
  return { type: 'deleteRange', ...namespace.range(keys), prevKv: previous }
}

/**
 * Returns `value`, or throws a `TypeError` that shows `given` if the value is undefined. An undefined value means that
 * the caller has misspelled something in `given`, and carrying on would change the transaction's meaning.
 */
function required<Value>(value: Value | undefined, kind: string, given: Condition | Operation): Value {
  if (value === undefined) throw new TypeError(`invalid transaction ${kind}: ${inspect(given)}`)
  return value
}

/** Converts etcd's response for the whole transaction to what the caller gets. */
export function outcomeOf(
  { succeeded, header, responses }: TxnResponse,
  namespace: Namespace,
): Outcome<Operation[], Operation[]> {
  return { succeeded, revision: header.revision, answers: responses.map((response) => answerOf(response, namespace)) }
}

/** Converts etcd's response for one operation to an element of `Outcome.answers`. */
function answerOf(response: ResponseOp, namespace: Namespace): AnswerOf<Operation> {
  if (response?.type === 'range')
    return { entries: response.kvs.map((kv) => namespace.entry(kv)), count: response.count }
  if (response?.type === 'deleteRange') return deletedOf(response, namespace)
  if (response?.type === 'put') return storedOf(response, namespace)
  // What remains is an empty response, or that of a nested transaction. Neither occurs with this client's requests.
  return { revision: response?.header.revision ?? 0 }
}

export function storedOf({ header: { revision }, prevKv }: PutResponse, namespace: Namespace): Stored {
  return prevKv === undefined ? { revision } : { revision, previous: namespace.entry(prevKv) }
}

export function deletedOf({ deleted, prevKvs }: DeleteRangeResponse, namespace: Namespace): Deleted {
  return prevKvs.length === 0 ? { deleted } : { deleted, previous: prevKvs.map((kv) => namespace.entry(kv)) }
}
