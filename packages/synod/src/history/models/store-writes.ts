import type { Change } from '../history.ts'
import type { StoreOperation, StoreRequest, StoreResponse, StoreResult } from './store-operations.ts'
import { contains } from './store-keys.ts'

// Tells which requests of the `store` model can write, what they can have written, and which responses show a write.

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
      return change.type === 'delete' && contains(request.key, request.end, change.key)
    case 'txn':
      return [...request.success, ...request.failure].some((nested) => canCauseChange(nested, change))
  }
}
