import type { Unary } from 'synod/internal/grpc'
import type { OperationResult, RequestOp, ResponseOp } from 'synod/internal/store'

/** A deletion of at least this many keys is reported. */
const manyKeys = 100

export interface LargeDeletion {
  readonly call: Unary
  /** The request as the client encoded it. */
  readonly request: Uint8Array
  /** For a transaction, whether its success branch ran. True for all other requests. */
  readonly succeeded: boolean
  /** The number of deleted keys. */
  readonly deleted: number
  readonly revision: number
}

/** Must be called with the result of a request, once the request has been applied. */
type OnResult = (result: OperationResult) => void

/**
 * Reports each request to this member that deletes many keys, even if its client has stopped waiting. A handler calls
 * one of the two methods before it proposes a request. The method returns undefined if the request cannot delete many
 * keys, and otherwise a callback for the result.
 */
export class LargeDeletions {
  /** Receives the reports. While there is no listener, they are dropped. */
  listener: ((deletion: LargeDeletion) => void) | undefined = undefined

  /** For a deletion or a transaction. `encoded` is `operation` as the client has sent it. */
  track(call: Unary, operation: RequestOp, encoded: Uint8Array): OnResult | undefined {
    if (deletedAtMost(operation) < manyKeys) return undefined

    // The transport reuses the memory of `encoded`, so keep a copy.
    const request = Buffer.from(encoded)
    return (result) => {
      if (result.type !== 'deleteRange' && result.type !== 'txn') return

      const deleted = deletedBy(result)
      const succeeded = result.type !== 'txn' || result.succeeded
      if (deleted >= manyKeys) this.listener?.({ call, request, succeeded, deleted, revision: result.revision })
    }
  }

  /**
   * For the revocation of a lease, which deletes the lease's keys. The result of a revocation does not count them, so
   * the report gives `leaseKeyCount`, the number of keys that the lease has before the request is proposed.
   */
  trackRevocation(call: Unary, leaseKeyCount: number, encoded: Uint8Array): OnResult | undefined {
    if (leaseKeyCount < manyKeys) return undefined

    const request = Buffer.from(encoded)
    return (result) => {
      if (result.type !== 'leaseRevoke') return
      this.listener?.({ call, request, succeeded: true, deleted: leaseKeyCount, revision: result.revision })
    }
  }
}

/** An upper bound on the number of keys that a request deletes. A deletion with a `rangeEnd` may hit any number. */
function deletedAtMost(operation: RequestOp | undefined): number {
  if (operation?.type === 'deleteRange') return operation.rangeEnd.length > 0 ? Infinity : 1
  if (operation?.type !== 'txn') return 0

  // It is not known yet which branch of the transaction will run, so count both.
  let count = 0
  for (const inner of operation.success) count += deletedAtMost(inner)
  for (const inner of operation.failure) count += deletedAtMost(inner)
  return count
}

function deletedBy(result: ResponseOp): number {
  if (result.type === 'txn') return result.responses.reduce((sum, response) => sum + deletedBy(response), 0)
  return result.type === 'deleteRange' ? result.deleted : 0
}
