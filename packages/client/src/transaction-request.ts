import { inspect } from 'node:util'
import { aBoolean, anyValue, checkOptions, readSwitch } from 'synod/internal/core'
import type { Rules } from 'synod/internal/core'
import { compareResults, compareTargets, noBytes, putOf, rangeOf } from 'synod/internal/wire'
import type {
  Compare,
  CompareOperand,
  DeleteRangeRequest,
  PutRequest,
  RequestOp,
  TxnRequest,
} from 'synod/internal/wire'
import { bytesOf } from './keys.ts'
import { leaseIdOf } from './leases/lease.ts'
import type { Namespace } from './namespace.ts'
import type { Condition, Delete, Get, Operation, Put, Transaction } from './transaction.ts'

// Converts a caller's transaction, put or delete to etcd's request. `namespace` adds the client's prefix to each key.

// These tables list the fields that a transaction and each kind of operation may have, so that a misspelled field is
// noticed. A field with `aBoolean` must be a boolean, and the value of a field with `anyValue` is not checked.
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
    checkOptions('a condition on `exists`', condition, { key: anyValue, exists: anyValue })
    // etcd has no test for existence. A key exists if its create revision is greater than 0.
    const result = readSwitch('exists', condition.exists) ? compareResults.greater : compareResults.equal
    const operand = { field: 'createRevision', number: 0 } as const
    return { key, rangeEnd: noBytes, result, target: compareTargets.createRevision, operand }
  }

  const operand = operandOf(condition)
  const rules = { key: anyValue, is: anyValue, [operand.field]: anyValue }
  checkOptions(`a condition on \`${operand.field}\``, condition, rules)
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
    checkOptions('a `put` operation', operation, putRules)
    return putRequestOf(operation, namespace)
  }
  if ('delete' in operation) {
    checkOptions('a `delete` operation', operation, deleteRules)
    return deleteRequestOf(operation, namespace)
  }

  // Only `get` is left. If that is missing too, the caller has misspelled the field.
  const { key, rangeEnd } = namespace.range(required(operation.get, 'operation', operation))
  checkOptions('a `get` operation', operation, getRules)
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
