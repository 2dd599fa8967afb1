import { Code, type Unary } from 'synod/internal/grpc'
import { checkDeleteRange, checkTxn, refuseReading } from 'synod/internal/store'
import type {
  DeleteRangeRequest,
  LeaseGrantOperation,
  OperationResult,
  StoreError,
  TxnRequest,
} from 'synod/internal/store'
import type { ProtoWriter } from 'synod/internal/wire'
import type { Needs } from '../parts.ts'
import { answerNow, failCall, refuse, unknownOutcome } from '../failures.ts'
import { requestTooLarge } from '../statuses.ts'
import type { Status } from '../statuses.ts'
import { chooseLeaseId } from '../lease/lease-service.ts'
import { refuseSpace } from '../writes.ts'

export type LockParts = Needs<
  'config' | 'member' | 'responses' | 'access' | 'space' | 'watches' | 'queues' | 'leaderLoss'
>

/** The TTL, in seconds, of the lease that the member creates for a client that has given none. */
const ownLeaseTtl = 60

/** The result of a request that has succeeded. */
type Applied = Exclude<OperationResult, StoreError>

/**
 * A client's call to the lock or election service. To serve it, the member makes several ordinary requests in the
 * client's name, such as granting a lease and putting a key. This class makes those requests, and ends the call if one
 * of them fails.
 *
 * etcd makes these requests through an internal client, which loses their error codes. Its callers get the original
 * message, but always with the code UNKNOWN. Synod does the same.
 */
export class DelegatedCall {
  readonly etcd: LockParts
  /** The client's gRPC call. */
  readonly unary: Unary
  /** Stands in for `unary` when the call fails. See `failUnary`. */
  private readonly failingCall: Pick<Unary, 'fail'>
  /** Whether the member created this call's lease. If so, the client learns the lease's ID only from the response. */
  memberCreatedLease = false
  /** Whether a step has left something in the store, such as a lease or a key. The call can then not be rejected. */
  hasTakenEffect = false

  constructor(etcd: LockParts, unary: Unary) {
    this.etcd = etcd
    this.unary = unary
    this.failingCall = { fail: (_, message, trailers) => this.failUnary(message, trailers) }
  }

  /** Ends the client's call with the error of one step. `trailers` have that step's outcome, and not the call's. */
  private failUnary(message: string, trailers?: Readonly<Record<string, string>>): void {
    this.unary.fail(Code.unknown, message, this.hasTakenEffect ? { ...trailers, ...unknownOutcome } : trailers)
  }

  /**
   * Validates a request, proposes it, and calls `applied` with its result. If anything goes wrong, the client's call
   * ends with the error. If that happens after the request was proposed, `failed` is called as well.
   */
  submit(
    request: TxnRequest | DeleteRangeRequest | LeaseGrantOperation,
    applied: (result: Applied) => void,
    failed: () => void = () => {},
  ): void {
    const refused = this.check(request)
    if (refused !== undefined) return this.refuse(refused)

    this.etcd.access.submitFor(this.unary, request, {
      caller: this.unary,
      applied: (result) => {
        if (result.type !== 'error') return applied(result)
        this.refuse(result)
        failed()
      },
      // Only reads use this callback.
      readable: () => {},
      failed: (failure) => {
        failCall(this.failingCall, failure, 'write')
        failed()
      },
    })
  }

  /** Returns the error for a request that is invalid, too large, or finds the store full. */
  private check(request: TxnRequest | DeleteRangeRequest | LeaseGrantOperation): Status | undefined {
    const { space, config, member } = this.etcd
    if (request.type === 'deleteRange') return checkDeleteRange(request)
    if (request.type === 'leaseGrant') return space.refuse(request)

    const puts = request.success.filter((operation) => operation?.type === 'put')
    if (puts.some(({ key, value }) => key.length + value.length > config.maxRequestBytes)) return requestTooLarge
    return checkTxn(request, member.store.compacted) ?? refuseSpace(this.etcd, this.unary, request)
  }

  /**
   * Calls `readable` when this member's store is recent enough for a linearizable read. If that fails, ends the
   * client's call with the error, and calls `failed`.
   */
  read(readable: () => void, failed: () => void = () => {}): void {
    this.etcd.member.read(readable, (failure) => {
      failCall(this.failingCall, failure, 'read')
      failed()
    })
  }

  /** Calls `then` with the client's lease. If the client has given none (0), grants a new lease first. */
  withLease(lease: bigint, then: (id: bigint) => void): void {
    if (lease !== 0n) return then(lease)

    const id = chooseLeaseId()
    this.memberCreatedLease = true
    this.submit({ type: 'leaseGrant', id, ttlSeconds: ownLeaseTtl }, () => {
      this.hasTakenEffect = true
      then(id)
    })
  }

  /** Returns true if the caller may read these keys. Otherwise refuses the call and returns false. */
  checkReadPermission(keys: Parameters<typeof refuseReading>[2]): boolean {
    const refused = this.etcd.access.checkRule(this.unary, (store, caller) => refuseReading(store, caller, keys))
    if (refused !== undefined) this.refuse(refused)
    return refused === undefined
  }

  /** Ends the client's call with this status's message, and with the code UNKNOWN. */
  refuse(status: Status): void {
    refuse(this.failingCall, status)
  }

  /** Sends the response. Its header has `revision`, and `write` encodes its other fields, if there are any. */
  respond(revision: number, write: (out: ProtoWriter) => void = () => {}): void {
    const { etcd, unary } = this
    const send = (): void => {
      write(etcd.responses.begin())
      unary.respond(etcd.responses.finish(revision))
    }

    // `answerNow` fails the call if the response is too long.
    answerNow(unary, send, this.hasTakenEffect ? 'write' : 'read')
  }
}
