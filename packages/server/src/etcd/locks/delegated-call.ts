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
import { answerNow, failCall, refuse, requestTooLarge } from '../failures.ts'
import type { Status } from '../failures.ts'
import { chooseLeaseId } from '../lease/lease-service.ts'
import { refuseSpace } from '../writes.ts'

export type LockParts = Needs<
  'config' | 'member' | 'responses' | 'access' | 'space' | 'watches' | 'queues' | 'leaderLoss'
>

/** The TTL, in seconds, of the lease that the member creates for a client that has given none. */
const ownLeaseTtl = 60

type Applied = Exclude<OperationResult, StoreError>

/**
 * A lock or election call, for which the member makes several requests in the client's name. etcd serves such calls
 * through an internal client, so the caller gets an error's original message, but always with the code UNKNOWN.
 */
export class DelegatedCall {
  readonly etcd: LockParts
  readonly call: Unary
  /** Fails the call, replacing the code with UNKNOWN. */
  private readonly unknownCodeCall: Pick<Unary, 'fail'>
  /** Whether the member created this call's lease. The client learns its ID only from the response. */
  hasOwnLease = false

  constructor(etcd: LockParts, call: Unary) {
    this.etcd = etcd
    this.call = call
    this.unknownCodeCall = { fail: (_, message, trailers) => call.fail(Code.unknown, message, trailers) }
  }

  /**
   * Proposes a request, and calls `applied` with its result. Any error fails the call. `failed` is also called, unless
   * the request was refused before it was proposed.
   */
  submit(
    request: TxnRequest | DeleteRangeRequest | LeaseGrantOperation,
    applied: (result: Applied) => void,
    failed: () => void = () => {},
  ): void {
    const refused = this.check(request)
    if (refused !== undefined) return this.refuse(refused)

    this.etcd.access.submitFor(this.call, request, {
      caller: this.call,
      applied: (result) => {
        if (result.type !== 'error') return applied(result)
        this.refuse(result)
        failed()
      },
      readable: () => {},
      failed: (failure) => {
        failCall(this.unknownCodeCall, failure, 'write')
        failed()
      },
    })
  }

  private check(request: TxnRequest | DeleteRangeRequest | LeaseGrantOperation): Status | undefined {
    const { space, config, member } = this.etcd
    if (request.type === 'deleteRange') return checkDeleteRange(request)
    if (request.type === 'leaseGrant') return space.refuse(request)

    const puts = request.success.filter((operation) => operation?.type === 'put')
    if (puts.some(({ key, value }) => key.length + value.length > config.maxRequestBytes)) return requestTooLarge
    return checkTxn(request, member.store.compacted) ?? refuseSpace(this.etcd, this.call, request)
  }

  /** Calls `readable` when this member's store is recent enough for a linearizable read. */
  read(readable: () => void, failed: () => void = () => {}): void {
    this.etcd.member.read(readable, (failure) => {
      failCall(this.unknownCodeCall, failure, 'read')
      failed()
    })
  }

  /** Calls `then` with the given lease, or with a new one if `lease` is 0. */
  withLease(lease: bigint, then: (id: bigint) => void): void {
    if (lease !== 0n) return then(lease)

    const id = chooseLeaseId()
    this.hasOwnLease = true
    this.submit({ type: 'leaseGrant', id, ttlSeconds: ownLeaseTtl }, () => then(id))
  }

  /** Returns true if the caller may read these keys. Otherwise refuses the call and returns false. */
  mayRead(keys: Parameters<typeof refuseReading>[2]): boolean {
    const refused = this.etcd.access.refusal(this.call, (store, caller) => refuseReading(store, caller, keys))
    if (refused !== undefined) this.refuse(refused)
    return refused === undefined
  }

  refuse(status: Status): void {
    refuse(this.unknownCodeCall, status)
  }

  respond(revision: number, write: (out: ProtoWriter) => void = () => {}): void {
    const { etcd, call } = this
    answerNow(call, () => {
      write(etcd.responses.begin())
      call.respond(etcd.responses.finish(revision))
    })
  }
}
