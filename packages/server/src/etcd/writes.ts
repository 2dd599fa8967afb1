import { assert } from 'synod/internal/core'
import type { Caller, Failure } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import { errors, removedOtherPermission } from 'synod/internal/store'
import type {
  BareOperation,
  OperationResult,
  PutRequest,
  StoreContext,
  StoreError,
  TxnRequest,
} from 'synod/internal/store'
import { write } from '../proto/codec.ts'
import { writeDeleteRangeResult, writePutResult, writeTxnResult } from 'synod/internal/wire'
import { failCall, failInDoubt, failTooLong, refuse } from './failures.ts'
import type { Status } from './statuses.ts'
import type { Needs } from './parts.ts'
import type { Responses } from './responses.ts'

// The path of a write from a client's gRPC call (`Unary`) to its response. `Needs` selects the parts of the server that
// a function uses: `access` checks permissions, `space` enforces the quota, and `responses` encodes the response.

/** Proposes a validated operation in the caller's name, and responds when it has been applied. */
export function propose(
  { access, responses }: Needs<'access' | 'responses'>,
  call: Unary,
  operation: BareOperation,
): void {
  access.submitFor(call, operation, new WriteCall(responses, call))
}

/** Returns why a write must be refused for lack of space or because of an alarm, or undefined if it may proceed. */
export function refuseSpace(
  { access, space }: Needs<'access' | 'space'>,
  call: Unary,
  request: PutRequest | TxnRequest,
): Status | undefined {
  // A write that its user may not make will take no space, so it must not raise the alarm that blocks all writes.
  const isPermitted = (): boolean => access.checkRequest(call, request) === undefined
  return space.refuse(request, isPermitted)
}

/**
 * A write that waits to be committed and applied. The member then calls `applied` or `failed`, and this class responds
 * to the client. The request itself is not kept. If `onResult` is given, it sees the result before the client does.
 */
export class WriteCall implements StoreContext, Caller {
  protected readonly responses: Responses
  readonly call: Unary
  private readonly onResult: ((result: OperationResult) => void) | undefined

  constructor(responses: Responses, call: Unary, onResult?: (result: OperationResult) => void) {
    this.responses = responses
    this.call = call
    this.onResult = onResult
  }

  /** Lets the member see whether the client is still waiting. */
  get caller(): Caller {
    return this
  }

  get cancelled(): boolean {
    return this.call.cancelled
  }

  get timeLeft(): number | undefined {
    return this.call.timeLeft
  }

  /** As in etcd, concurrent calls have no order, even on one connection. */
  get mayBeOvertaken(): boolean {
    return true
  }

  /** The most key-value pairs that the store may put into the result. */
  get pairsMax(): number {
    return this.responses.pairsMax
  }

  applied(result: OperationResult): void {
    this.onResult?.(result)
    this.respond(result)
  }

  protected respond(result: OperationResult): void {
    if (result.type === 'error') {
      // After these two errors, the write has been applied, so the client must not be told that it was rejected.
      const wasApplied = result === errors.appliedWithoutAnswer || result === removedOtherPermission
      return wasApplied ? failInDoubt(this.call, result) : refuse(this.call, result)
    }

    try {
      this.sendResult(result)
    } catch (error) {
      failTooLong(this.call, error, 'write')
    }
  }

  private sendResult(result: Exclude<OperationResult, StoreError>): void {
    const out = this.responses.begin()
    switch (result.type) {
      case 'put':
        writePutResult(out, result.prevKv)
        break
      case 'deleteRange':
        writeDeleteRangeResult(out, result)
        break
      case 'txn':
        writeTxnResult(out, result)
        break
      case 'leaseGrant':
        write(out, 'LeaseGrantResponse', { id: result.id, ttl: result.ttlSeconds })
        break
      case 'alarm':
        write(out, 'AlarmResponse', { alarms: result.alarm === undefined ? [] : [result.alarm] })
        break
      // These responses have only a header.
      case 'compact':
      case 'leaseRevoke':
      case 'leaseExpire':
      case 'leaseLead':
      case 'users':
      case 'nothing':
        break
    }

    this.call.respond(this.responses.finish(result.revision))
  }

  /** Reads and writes share the interface `StoreContext`, and this method is only for reads. */
  readable(): void {
    assert(false, 'a write is never completed as a read')
  }

  failed(failure: Failure): void {
    failCall(this.call, failure, 'write')
  }
}
