import type { Logger } from 'synod/internal/core'
import type { Unary } from 'synod/internal/grpc'
import { errors } from 'synod/internal/store'
import type { Needs } from '../../etcd/parts.ts'
import type { UnaryRpc } from '../../etcd/rpc-row.ts'
import { fieldsOf, methodOf } from '../../etcd/summary-fields.ts'
import { rpcAt } from '../../etcd/rpcs.ts'
import type { Fields, Summary } from '../../etcd/summary-fields.ts'
import type { SideJob } from '../../base/side-job.ts'
import type { Monitor, OnCall } from './monitors.ts'
import type { CallObserver } from './observed-call.ts'
import { RateLimitedWarning } from './rate-limited-warning.ts'
import { isForOneKey, loginName, userOf } from './request-details.ts'

/** The parts of the etcd server that the warnings use. `Needs` picks them by name. */
type Parts = Needs<'config' | 'member' | 'access'>

// Warnings about single requests: large deletions, failed logins and slow requests. Each kind has a
// `RateLimitedWarning`, which logs it at most once a second, and computes its fields only then. Its `job` catches and
// logs an exception in an observer, so that the request does not fail.
//
// An `OnCall` is a hook that gets each new call with its encoded request. It may return an _observer_, which is told
// how that call ends: `responded`, `failed` or `abandoned`.

/** The arguments of `warn` are the time, the request's duration and the fields. Only slow requests have a duration. */
const noDuration = undefined

/** Logs failed logins and slow requests with their client. */
export function requestWarnings(etcd: Parts, log: Logger): Monitor {
  return {
    // This runs once for each method, at startup. It returns a hook, which then runs for each call of that method.
    calls: (rpc) => (rpc.isLogin === true ? warnOfFailedLogins(etcd, log) : warnOfSlowCalls(rpc, etcd, log)),
  }
}

/** Logs who deleted many keys with one request, and which ranges or lease. */
export function warnOfLargeDeletions(
  { config, access, deletions }: Needs<'config' | 'access' | 'deletions'>,
  log: Logger,
): void {
  const warning = new RateLimitedWarning(log, 'deleted many keys')
  // The listener is called after each request that has deleted many keys. For a transaction, `succeeded` says which of
  // its two branches has run.
  deletions.listener = ({ call, request, succeeded, deleted, revision }) =>
    warning.warn(performance.now(), noDuration, () => {
      // `rpcAt` finds the gRPC method, which turns the encoded request into fields for the log.
      const summary = rpcAt(call.path).summarize(config, request, succeeded)
      // Of a transaction, show only the deletions. Any other request has no list of operations, and is shown whole.
      const operations = summary.operations?.filter(({ type }) => type === 'delete')
      const shown = operations === undefined ? summary : { operations }
      return { ...requestFields(access, call, shown), deleted, revision }
    })
}

/** The fields that say who has made a request, and what it asked for. */
function requestFields(access: Parts['access'], call: Unary, summary: Summary): Fields {
  const user = userOf(access, call)
  return { client: call.peer, ...(user !== undefined && { user }), method: methodOf(call), ...fieldsOf(summary) }
}

function warnOfFailedLogins({ member }: Parts, log: Logger): OnCall {
  const warning = new RateLimitedWarning(log, 'failed login')
  return (call, message) => {
    // Copy the message, which is valid only until this function returns.
    const request = Buffer.from(message)
    return {
      job: warning.job,
      failed: (errorText) => {
        const isBadLogin = errorText === errors.wrongPassword.message || errorText === errors.noPasswordUser.message
        if (!isBadLogin) return
        warning.warn(performance.now(), noDuration, () => {
          const user = loginName(member.store.users.users, request)
          if (user === undefined) return { client: call.peer, why: 'unknown user' }
          const why = errorText === errors.wrongPassword.message ? 'wrong password' : 'the user has no password'
          return { client: call.peer, user, why }
        })
      },
    }
  }
}

/** Returns the hook that times the calls of one method, or undefined if that method is not timed. */
function warnOfSlowCalls(rpc: UnaryRpc, etcd: Parts, log: Logger): OnCall | undefined {
  // `timed` says whether 'all' calls of the method are timed, or only a 'sample'. If it is undefined, none are.
  // `hasRange` is set if the method's request names either one key or a range of keys.
  const { timed, hasRange = false } = rpc
  if (timed === undefined || etcd.config.slowRequestThreshold === 0) return undefined

  const method: TimedMethod = { rpc, etcd, warning: new RateLimitedWarning(log, 'slow request'), callsBeingTimed: 0 }
  return (call, message) => {
    // A frequent method is marked as 'sample'. Only one of its calls is timed at a time, to keep the cost constant.
    if (timed === 'sample' && method.callsBeingTimed > 0) return undefined
    // A request for a single key is slow only if the whole member is, so its details would explain nothing.
    if (hasRange && isForOneKey(message)) return undefined
    return new TimedCall(method, call, message)
  }
}

/** What the timed calls of one method share. */
interface TimedMethod {
  readonly rpc: UnaryRpc
  readonly etcd: Parts
  readonly warning: RateLimitedWarning
  callsBeingTimed: number
}

/** Logs a call that takes longer than `--slow-request-threshold`. */
class TimedCall implements CallObserver {
  private readonly method: TimedMethod
  private readonly call: Unary
  private readonly began = performance.now()
  /** A copy of the request, to describe it in the warning. It is dropped at the end, so a call ends only once. */
  private request: Uint8Array | undefined

  constructor(method: TimedMethod, call: Unary, message: Uint8Array) {
    this.method = method
    this.call = call
    this.request = Buffer.from(message)
    method.callsBeingTimed++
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
    method.callsBeingTimed--

    const now = performance.now()
    if (now - this.began < method.etcd.config.slowRequestThreshold) return
    method.warning.warn(now, now - this.began, () => ({
      ...requestFields(method.etcd.access, call, method.rpc.summarize(method.etcd.config, request)),
      ...result,
    }))
  }
}
