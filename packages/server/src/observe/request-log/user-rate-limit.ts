import type { Logger } from 'synod/internal/core'
import type { Streaming, Unary } from 'synod/internal/grpc'
import { rootName } from 'synod/internal/store'
import { tooManyRequests, type Status } from '../../etcd/statuses.ts'
import type { Needs } from '../../etcd/parts.ts'
import type { Rpc, StreamRpc, UnaryRpc } from '../../etcd/rpc-row.ts'
import { methodOf } from '../../etcd/summary-fields.ts'
import { SideJob } from '../../base/side-job.ts'
import type { Monitor, OnCall, OnStream } from './monitors.ts'
import type { CallObserver } from './observed-call.ts'
import type { StreamObserver } from './observed-stream.ts'
import { RateLimitedWarning } from './rate-limited-warning.ts'
import { userOf } from './request-details.ts'

type Parts = Needs<'member' | 'access'>

/**
 * A response costs one more token for each full multiple of this size, because a few large ranges can saturate a
 * member.
 */
const bytesPerToken = 64 * 1024
/** Large responses can make a bucket negative, but by no more than this many seconds' worth of tokens. */
const debtSecondsMax = 10

/** The requests that a user may still make, as of the time `at`. */
interface Bucket {
  tokens: number
  at: number
}

/**
 * Enforces `--user-rate-limit` with a token bucket for each user without the root role. A request takes one token, and
 * a bucket holds one second's worth.
 *
 * As for any `Monitor`, the server calls `calls` or `streams` at startup, once for each kind of RPC. They return the
 * function that runs at the beginning of each such call, or undefined if the RPC is not limited.
 */
export class UserRateLimit implements Monitor {
  private readonly etcd: Parts
  private readonly perSecond: number
  /** Catches and logs an exception in an observer, so that it does not fail the call. */
  private readonly job: SideJob
  private readonly warning: RateLimitedWarning
  /** Monotonic, in milliseconds. */
  private readonly clock: () => number
  private readonly buckets = new Map<string, Bucket>()

  constructor(etcd: Parts, perSecond: number, log: Logger, clock: () => number = () => performance.now()) {
    this.etcd = etcd
    this.perSecond = perSecond
    this.warning = new RateLimitedWarning(log, 'rejected a request over --user-rate-limit')
    this.job = new SideJob('the accounting for --user-rate-limit', log)
    this.clock = clock
  }

  calls(rpc: UnaryRpc): OnCall | undefined {
    return isLimited(rpc) ? (call) => this.observe(call) : undefined
  }

  streams(rpc: StreamRpc): OnStream | undefined {
    return isLimited(rpc) ? (call) => this.observe(call) : undefined
  }

  /** Takes a token as the call begins, and returns an observer that refuses the call or charges for its responses. */
  private observe(call: Unary | Streaming): (CallObserver & StreamObserver) | undefined {
    const user = this.limitedUser(call)
    if (user === undefined) return undefined

    // A unary call reports its response through `responded`, and a stream reports each message through `sent`.
    const charge = (_: Uint8Array, bytes: number): void => this.charge(user, bytes)
    return { job: this.job, refusal: this.takeToken(user, call), responded: charge, sent: charge }
  }

  /** The call's user, or undefined if no limit applies: the user is unknown or has the root role. */
  private limitedUser(call: Unary | Streaming): string | undefined {
    const user = userOf(this.etcd.access, call)
    if (user === undefined) return undefined

    // `store.users` is the whole state of authentication, and `users` within it is a map by name.
    const roles = this.etcd.member.store.users.users.get(user)?.roles
    return roles === undefined || roles.includes(rootName) ? undefined : user
  }

  /** Returns the error for the call if the user has no token left. */
  private takeToken(user: string, call: Unary | Streaming): Status | undefined {
    const bucket = this.refilledBucket(user)
    if (bucket.tokens >= 1) {
      bucket.tokens--
      return undefined
    }

    // The bucket has just been refilled, so its time is the current one.
    const now = bucket.at
    // A warning can report how long a request took, but this one has not run.
    const noDuration = undefined
    this.warning.warn(now, noDuration, () => ({ client: call.peer, user, method: methodOf(call) }))

    const waitMs = Math.ceil((1000 * (1 - bucket.tokens)) / this.perSecond)
    const limit = `this user is limited to ${this.perSecond} requests per second (--user-rate-limit)`
    return { ...tooManyRequests, reason: `${limit}: retry in ${waitMs} ms` }
  }

  private charge(user: string, responseBytes: number): void {
    if (responseBytes < bytesPerToken) return

    const bucket = this.refilledBucket(user)
    const left = bucket.tokens - Math.floor(responseBytes / bytesPerToken)
    bucket.tokens = Math.max(left, -debtSecondsMax * this.perSecond)
  }

  /** Returns the user's bucket, refilled for the time that has passed. */
  private refilledBucket(user: string): Bucket {
    const { perSecond, buckets } = this
    const now = this.clock()
    let bucket = buckets.get(user)
    if (bucket === undefined) {
      this.forgetDeletedUsers()
      bucket = { tokens: perSecond, at: now }
      buckets.set(user, bucket)
    }

    bucket.tokens = Math.min(perSecond, bucket.tokens + ((now - bucket.at) * perSecond) / 1000)
    bucket.at = now
    return bucket
  }

  /**
   * Removes the buckets of deleted users. That takes a pass over all buckets, so it is done only once there are twice
   * as many buckets as users.
   */
  private forgetDeletedUsers(): void {
    const { users } = this.etcd.member.store.users
    if (this.buckets.size < 2 * users.size) return

    for (const name of this.buckets.keys()) if (!users.has(name)) this.buckets.delete(name)
  }
}

/** Calls that need no login, and those that are marked as exempt, are never limited. */
function isLimited({ right, skipsRateLimit }: Rpc): boolean {
  return right !== 'anybody' && skipsRateLimit !== true
}
