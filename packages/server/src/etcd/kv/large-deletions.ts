import type { Unary } from 'synod/internal/grpc'
import type { OperationResult, RequestOp, ResponseOp } from 'synod/internal/store'

/** A deletion of at least this many keys is reported. */
const manyKeys = 100

export interface LargeDeletion {
  readonly call: Unary
  /** The encoded request. */
  readonly request: Uint8Array
  /** For a transaction, whether its success branch ran. True for all other requests. */
  readonly succeeded: boolean
  readonly deleted: number
  readonly revision: number
}

/** Reports each request to this member that deletes many keys, even if its client has stopped waiting. */
export class LargeDeletions {
  /** Receives the reports. Without one, they are dropped. */
  listener: ((deletion: LargeDeletion) => void) | undefined = undefined

  /** Returns a function to call with the request's result, or undefined if the request cannot delete many keys. */
  watch(call: Unary, operation: RequestOp, message: Uint8Array): ((result: OperationResult) => void) | undefined {
    if (deletedAtMost(operation) < manyKeys) return undefined

    const request = Buffer.from(message)
    return (result) => {
      if (result.type !== 'deleteRange' && result.type !== 'txn') return

      const deleted = deletedBy(result)
      const succeeded = result.type !== 'txn' || result.succeeded
      if (deleted >= manyKeys) this.listener?.({ call, request, succeeded, deleted, revision: result.revision })
    }
  }

  /** Like `watch`, for a lease revocation. Its result has no count, so `deleted` is the lease's number of keys now. */
  watchRevocation(call: Unary, deleted: number, message: Uint8Array): ((result: OperationResult) => void) | undefined {
    if (deleted < manyKeys) return undefined

    const request = Buffer.from(message)
    return (result) => {
      if (result.type !== 'leaseRevoke') return
      this.listener?.({ call, request, succeeded: true, deleted, revision: result.revision })
    }
  }
}

/** An upper bound on the keys that a request deletes. A range may hold any number. */
function deletedAtMost(operation: RequestOp | undefined): number {
  if (operation?.type === 'deleteRange') return operation.rangeEnd.length > 0 ? Infinity : 1
  if (operation?.type !== 'txn') return 0

  let count = 0
  for (const inner of operation.success) count += deletedAtMost(inner)
  for (const inner of operation.failure) count += deletedAtMost(inner)
  return count
}

function deletedBy(result: ResponseOp): number {
  if (result.type === 'txn') return result.responses.reduce((sum, response) => sum + deletedBy(response), 0)
  return result.type === 'deleteRange' ? result.deleted : 0
}
