import type { Logger } from 'synod/internal/core'
import type { Route, Streaming, StreamHandler, StreamRoute, Unary, UnaryRoute } from 'synod/internal/grpc'
import { rootName } from 'synod/internal/store'
import { refuse, tooManyRequests } from '../etcd/failures.ts'
import type { Needs } from '../etcd/parts.ts'
import { rpcs } from '../etcd/rpcs.ts'
import type { MethodPath } from '../proto/message-types.ts'
import { observe } from './observed-call.ts'
import { ObservedStream } from './observed-stream.ts'
import { RateLimitedWarning } from './rate-limited-warning.ts'
import { methodOf, userOf } from './request-summary.ts'
import { SideJob } from '../side-job.ts'

type Parts = Needs<'member' | 'access'>

/** A response counts as one more request for each of these, because a few large ranges can saturate a member. */
const bytesPerRequest = 64 * 1024
/** Large responses block their user for at most this long. */
const debtSecondsMax = 10

/** A user who is over the limit still keeps its leases and watches, and can release what other users wait for. */
const exempt: ReadonlySet<string> = new Set<MethodPath>([
  '/etcdserverpb.Watch/Watch',
  '/etcdserverpb.Lease/LeaseKeepAlive',
  '/etcdserverpb.Lease/LeaseRevoke',
  '/v3lockpb.Lock/Unlock',
  '/v3electionpb.Election/Resign',
  '/v3electionpb.Election/Observe',
])

/** The requests that a user may still make, as of the time `at`. */
interface Bucket {
  tokens: number
  at: number
}

/** Limits the requests of each user without the root role. Bursts of one second's requests are allowed. */
export class UserRateLimit {
  private readonly etcd: Parts
  private readonly perSecond: number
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

  wrap(routes: ReadonlyMap<string, Route>): Map<string, Route> {
    const wrapped = (path: string, route: Route): Route => {
      if (exempt.has(path) || rpcs.get(path)?.[1] === 'anybody') return route
      if (route.unary === undefined) return { stream: (call) => this.stream(route, call) }
      return { ...route, unary: (call, message) => this.unary(route, call, message) }
    }
    return new Map([...routes].map(([path, route]) => [path, wrapped(path, route)]))
  }

  private unary(route: UnaryRoute, call: Unary, message: Uint8Array): void {
    const user = this.limitedUser(call)
    if (user === undefined) return route.unary(call, message)
    if (!this.admit(user, call)) return
    observe(route, call, message, {
      job: this.job,
      responded: (_, bytes) => this.charge(user, bytes),
      failed: ignore,
      abandoned: ignore,
    })
  }

  private stream(route: StreamRoute, call: Streaming): StreamHandler {
    const user = this.limitedUser(call)
    if (user === undefined) return route.stream(call)
    if (!this.admit(user, call)) return { message: ignore }
    return route.stream(
      new ObservedStream(call, { job: this.job, sent: (_, bytes) => this.charge(user, bytes), failed: ignore }),
    )
  }

  private limitedUser(call: Unary | Streaming): string | undefined {
    const user = userOf(this.etcd.access, call)
    const roles = user === undefined ? undefined : this.etcd.member.store.users.users.get(user)?.roles
    return roles === undefined || roles.includes(rootName) ? undefined : user
  }

  /** Takes a token, or rejects the call before its handler has seen it. */
  private admit(user: string, call: Unary | Streaming): boolean {
    const bucket = this.bucketOf(user)
    if (bucket.tokens >= 1) {
      bucket.tokens--
      return true
    }
    this.warning.warn(bucket.at, undefined, () => ({ client: call.peer, user, method: methodOf(call) }))
    const waitMs = Math.ceil((1000 * (1 - bucket.tokens)) / this.perSecond)
    const limit = `this user is limited to ${this.perSecond} requests per second (--user-rate-limit)`
    refuse(call, tooManyRequests, `${limit}: retry in ${waitMs} ms`)
    return false
  }

  private charge(user: string, responseBytes: number): void {
    if (responseBytes < bytesPerRequest) return
    const bucket = this.bucketOf(user)
    const left = bucket.tokens - Math.floor(responseBytes / bytesPerRequest)
    bucket.tokens = Math.max(left, -debtSecondsMax * this.perSecond)
  }

  /** Returns the user's bucket, refilled for the time that has passed. */
  private bucketOf(user: string): Bucket {
    const { perSecond, buckets } = this
    const now = this.clock()
    let bucket = buckets.get(user)
    if (bucket === undefined) {
      const { users } = this.etcd.member.store.users
      if (buckets.size >= 2 * users.size) for (const name of buckets.keys()) if (!users.has(name)) buckets.delete(name)
      bucket = { tokens: perSecond, at: now }
      buckets.set(user, bucket)
    }
    bucket.tokens = Math.min(perSecond, bucket.tokens + ((now - bucket.at) * perSecond) / 1000)
    bucket.at = now
    return bucket
  }
}

function ignore(): void {}
