import type { Change } from '../history.ts'
import type { StoreOperation, StoreRequest, StoreResponse, StoreResult } from './store-operations.ts'
import { contains } from './store-keys.ts'

// The `store` model specifies an etcd-like key-value store for the linearizability checker. This file tells which of
// its requests can write, what they can have written, and which responses show a write.
//
// A _request_ is a get, put, delete or transaction. If it changes any keys, it creates one revision with those changes.
// The model has three further _operations_. The checker derives the last two from the history.
//
// - `compact` discards old revisions.
// - `observe` states that certain revisions were seen, and so must exist at that instant.
// - `within` replaces a write whose outcome is unknown, and lists the revisions that it may have created.

/** Whether the result shows that its operation created a revision. */
export function hasWritten(result: StoreResult): boolean {
  return result.type !== 'error' && result.type !== 'compact' && result.type !== 'observe' && responseShowsWrite(result)
}

function responseShowsWrite(response: StoreResponse): boolean {
  switch (response.type) {
    case 'get':
      return false
    case 'put':
      return true
    case 'delete':
      return response.deleted > 0
    case 'txn':
      return response.responses.some(responseShowsWrite)
  }
}

/** Whether this is a client's put, delete, or transaction with one of them in a branch. */
export function isWritingRequest(operation: StoreOperation): operation is StoreRequest {
  return (
    operation.type !== 'compact' &&
    operation.type !== 'observe' &&
    operation.type !== 'within' &&
    containsWrite(operation)
  )
}

function containsWrite(request: StoreRequest): boolean {
  if (request.type === 'txn') return [...request.success, ...request.failure].some(containsWrite)
  return request.type !== 'get'
}

/** Whether the request could have created a revision with these changes. */
export function canCreateRevision(request: StoreRequest, changes: readonly Change[]): boolean {
  // A put changes exactly one key.
  if (request.type === 'put' && changes.length !== 1) return false
  return changes.every((change) => canCauseChange(request, change))
}

function canCauseChange(request: StoreRequest, change: Change): boolean {
  switch (request.type) {
    case 'get':
      return false
    case 'put':
      return change.type === 'put' && change.key === request.key && change.value === request.value
    case 'delete':
      // The deleted key must be the request's `key`, or lie in its range from `key` up to `end`.
      return change.type === 'delete' && contains(request.key, request.end, change.key)
    case 'txn':
      return [...request.success, ...request.failure].some((nested) => canCauseChange(nested, change))
  }
}
