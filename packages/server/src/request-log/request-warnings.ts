import type { Logger } from 'synod/internal/core'
import type { Route, Unary, UnaryRoute } from 'synod/internal/grpc'
import { errors } from 'synod/internal/store'
import type { Needs } from '../etcd/parts.ts'
import { observe } from './observed-call.ts'
import type { CallObserver } from './observed-call.ts'
import { RateLimitedWarning } from './rate-limited-warning.ts'
import { fieldsOf, isForOneKey, loginName, loginPath, methodOf, summarize, userOf } from './request-summary.ts'
import type { Fields, Summary } from './request-summary.ts'
import type { SideJob } from '../side-job.ts'

type Parts = Needs<'config' | 'member' | 'access'>

/**
 * The calls that are timed. Locks wait by design, and so do the methods that hash a password.
 *
 * - `ranges`: every call that has a range end. A single key is only slow if the whole member is.
 * - `sample`: one call at a time, so that the cost does not grow with the load.
 */
const timed: Readonly<Record<string, 'all' | 'ranges' | 'sample'>> = {
  '/etcdserverpb.KV/Range': 'ranges',
  '/etcdserverpb.KV/DeleteRange': 'ranges',
  '/etcdserverpb.KV/Put': 'sample',
  '/etcdserverpb.KV/Txn': 'sample',
  '/etcdserverpb.KV/Compact': 'all',
  '/etcdserverpb.Lease/LeaseRevoke': 'sample',
  '/etcdserverpb.Lease/LeaseLeases': 'all',
}

/** Wraps the routes so that failed logins and slow requests are logged with their client. */
export function withWarnings(routes: ReadonlyMap<string, Route>, etcd: Parts, log: Logger): Map<string, Route> {
  const wrap = (path: string, route: Route): Route => {
    if (route.unary === undefined) return route
    if (path === loginPath) return warnOfFailedLogins(route, etcd, log)
    const calls = etcd.config.slowRequestThreshold === 0 ? undefined : timed[path]
    return calls === undefined ? route : warnOfSlowCalls(route, calls, etcd, log)
  }
  return new Map([...routes].map(([path, route]) => [path, wrap(path, route)]))
}

/** Logs who deleted many keys with one request, and which ranges or lease. */
export function warnOfLargeDeletions(
  { config, access, deletions }: Needs<'config' | 'access' | 'deletions'>,
  log: Logger,
): void {
  const warning = new RateLimitedWarning(log, 'deleted many keys')
  deletions.listener = ({ call, request, succeeded, deleted, revision }) =>
    warning.warn(performance.now(), undefined, () => {
      const summary = summarize(config, call.path, request, succeeded)
      const operations = summary.operations?.filter(({ type }) => type === 'delete')
      return { ...requestFields(access, call, operations ? { operations } : summary), deleted, revision }
    })
}

function requestFields(access: Parts['access'], call: Unary, summary: Summary): Fields {
  const user = userOf(access, call)
  return { client: call.peer, ...(user !== undefined && { user }), method: methodOf(call), ...fieldsOf(summary) }
}

function warnOfFailedLogins(route: UnaryRoute, { member }: Parts, log: Logger): UnaryRoute {
  const warning = new RateLimitedWarning(log, 'failed login')
  const unary = (call: Unary, message: Uint8Array): void => {
    const request = Buffer.from(message)
    observe(route, call, message, {
      job: warning.job,
      responded: () => {},
      abandoned: () => {},
      failed: (error) => {
        if (error !== errors.wrongPassword.message && error !== errors.noPasswordUser.message) return
        warning.warn(performance.now(), undefined, () => {
          const user = loginName(member.store.users.users, request)
          if (user === undefined) return { client: call.peer, why: 'unknown user' }
          const why = error === errors.wrongPassword.message ? 'wrong password' : 'the user has no password'
          return { client: call.peer, user, why }
        })
      },
    })
  }
  return { ...route, unary }
}

function warnOfSlowCalls(route: UnaryRoute, calls: (typeof timed)[string], etcd: Parts, log: Logger): UnaryRoute {
  const method: TimedMethod = { etcd, warning: new RateLimitedWarning(log, 'slow request'), open: 0 }
  const unary = (call: Unary, message: Uint8Array): void => {
    if (calls === 'sample' ? method.open > 0 : calls === 'ranges' && isForOneKey(message)) route.unary(call, message)
    else observe(route, call, message, new TimedCall(method, call, message))
  }
  return { ...route, unary }
}

interface TimedMethod {
  readonly etcd: Parts
  readonly warning: RateLimitedWarning
  /** The number of calls that are being timed. */
  open: number
}

class TimedCall implements CallObserver {
  private readonly method: TimedMethod
  private readonly call: Unary
  private readonly began = performance.now()
  /** Undefined once the call has ended. */
  private request: Uint8Array | undefined

  constructor(method: TimedMethod, call: Unary, message: Uint8Array) {
    this.method = method
    this.call = call
    this.request = Buffer.from(message)
    method.open++
  }

  get job(): SideJob {
    return this.method.warning.job
  }

  responded(_: Uint8Array, responseBytes: number): void {
    this.end({ responseBytes })
  }

  failed(why: string): void {
    this.end({ why })
  }

  abandoned(): void {
    this.end({ why: 'the call was canceled, or its connection was closed' })
  }

  private end(result: Fields): void {
    const { method, call, request } = this
    if (request === undefined) return
    this.request = undefined
    method.open--
    const now = performance.now()
    if (now - this.began < method.etcd.config.slowRequestThreshold) return
    method.warning.warn(now, now - this.began, () => ({
      ...requestFields(method.etcd.access, call, summarize(method.etcd.config, call.path, request)),
      ...result,
    }))
  }
}
