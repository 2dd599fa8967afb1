import type { Logger } from 'synod/internal/core'
import type { Route, Streaming, StreamHandler, StreamRoute, Unary, UnaryRoute } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import { errors } from 'synod/internal/store'
import { ProtoReader } from 'synod/internal/wire'
import type { AuditLogSettings } from '../config/audit-settings.ts'
import { hexadecimal } from '../config/identity.ts'
import type { Needs } from '../etcd/parts.ts'
import { rpcs } from '../etcd/rpcs.ts'
import { decode } from '../proto/codec.ts'
import type { AuditFile } from './audit-file.ts'
import { observe } from './observed-call.ts'
import type { Trailers } from './observed-call.ts'
import { ObservedStream, withMessages } from './observed-stream.ts'
import {
  fieldsOf,
  isWrite,
  loginName,
  loginPath,
  methodOf,
  summarize,
  txnPath,
  userOf,
  watchPath,
} from './request-summary.ts'
import type { Fields, Keys, Summary } from './request-summary.ts'
import { SideJob } from '../side-job.ts'

type Parts = Needs<'config' | 'member' | 'access'>
type Client = Pick<Unary, 'path' | 'peer' | 'certificateName' | 'metadata'>

interface Result extends Fields {
  /** `denied` and `rejected` requests had no effect. An `unknown` write may have been applied. */
  readonly outcome: 'ok' | 'denied' | 'rejected' | 'unknown'
}

/** Compared by message, because locks and elections report every error with the same code. */
const denials: readonly string[] = [
  errors.permissionDenied,
  errors.invalidToken,
  errors.noUser,
  errors.oldUsers,
  errors.wrongPassword,
  errors.noPasswordUser,
].map(({ message }) => message)

/** A write is committed or times out sooner than this, so its real outcome is recorded even if its client has left. */
const abandonedMs = 10_000
const abandoned: Result = { outcome: 'unknown', error: 'the call was canceled, or its connection was closed' }

const keepAlivePath = '/etcdserverpb.Lease/LeaseKeepAlive'

/** Records who asked this member for what, and with which outcome. */
export class AuditLog {
  private readonly etcd: Parts
  readonly file: AuditFile
  private readonly job: SideJob
  private readonly reads: boolean
  private readonly prefixes: readonly Buffer[]
  /** For each write whose client has left, the function that records it as unknown. */
  private readonly unfinished = new Set<() => void>()

  constructor(etcd: Parts, { reads, prefixes }: AuditLogSettings, file: AuditFile, log: Logger) {
    this.job = new SideJob('the audit log', log)
    this.etcd = etcd
    this.file = file
    this.reads = reads
    this.prefixes = prefixes.map((prefix) => Buffer.from(prefix))
  }

  /** How often a record could not be built or written. */
  get failures(): number {
    return this.job.failures + this.file.failures
  }

  /** Wraps every route except those for health checks and reflection. */
  wrap(routes: ReadonlyMap<string, Route>): Map<string, Route> {
    const wrapped = (path: string, route: Route): Route => {
      if (path.startsWith('/grpc.')) return route
      if (route.unary === undefined) return { stream: (call) => this.stream(route, call) }
      const isRead = rpcs.get(path)?.[0] === 'read' && path !== loginPath
      return { ...route, unary: (call, message) => this.unary(route, isRead, call, message) }
    }
    return new Map([...routes].map(([path, route]) => [path, wrapped(path, route)]))
  }

  /** Call this after the member has stopped serving. */
  async close(): Promise<void> {
    for (const giveUp of this.unfinished) giveUp()
    await this.file.close()
  }

  private unary(route: UnaryRoute, isRead: boolean, call: Unary, message: Uint8Array): void {
    const { access, member } = this.etcd
    const request = Buffer.from(message)
    // The request itself may invalidate the credentials, for example by changing the password.
    const user = call.path === loginPath ? undefined : this.job.run(() => userOf(access, call))
    let timer: NodeJS.Timeout | undefined
    const end = (result: Result, succeeded?: boolean): void => {
      if (timer !== undefined && !this.unfinished.delete(giveUp)) return
      clearTimeout(timer)
      if (isRead && !this.wantsRead(result)) return
      const summary = summarize(this.etcd.config, call.path, request, succeeded)
      if (summary.isRead === true && !this.wantsRead(result)) return
      const name = call.path === loginPath ? loginName(member.store.users.users, request) : user
      this.record(call, name, summary, result)
    }
    const giveUp = (): void => this.job.run(() => end(abandoned))
    observe(route, call, message, {
      job: this.job,
      responded: (start) => {
        if (isRead && !this.reads) return
        const fields = responseFields(call.path, start)
        end({ outcome: 'ok', ...fields }, fields.succeeded)
      },
      failed: (error, trailers) => end(failure(error, trailers)),
      abandoned: () => {
        if (isRead) return
        timer = startTimeout(giveUp, abandonedMs)
        this.unfinished.add(giveUp)
      },
    })
  }

  /** Each watch gets a record when it is created or refused. Other streams get one at their first response. */
  private stream(route: StreamRoute, call: Streaming): StreamHandler {
    const user = this.job.run(() => userOf(this.etcd.access, call))
    const isWatch = call.path === watchPath
    /** The requests without a response, oldest first. */
    const waiting: Summary[] = []
    let isAsked = call.path === keepAlivePath
    const end = (summary: Summary | undefined, result: Result): void => {
      if (summary !== undefined && this.wantsRead(result)) this.record(call, user, summary, result)
    }
    const observed = new ObservedStream(call, {
      job: this.job,
      sent: (message) => {
        const result = waiting.length === 0 ? undefined : isWatch ? watchResult(message) : ({ outcome: 'ok' } as const)
        if (result !== undefined) end(waiting.shift(), result)
      },
      failed: (error, trailers) => {
        const result = failure(error, trailers)
        end(waiting.shift() ?? (result.outcome === 'denied' ? {} : undefined), result)
      },
    })
    const handler = route.stream(observed)
    return withMessages(handler, (message) => {
      const summary = isAsked
        ? undefined
        : this.job.run(() => summarize(this.etcd.config, call.path, Buffer.from(message)))
      if (summary !== undefined && (!isWatch || summary.keys !== undefined)) waiting.push(summary)
      isAsked = !isWatch
      handler.message(message)
    })
  }

  private wantsRead({ outcome }: Result): boolean {
    return this.reads || outcome === 'denied'
  }

  private record(call: Client, user: string | undefined, summary: Summary, result: Result): void {
    const { keys, operations } = summary
    const touched = keys === undefined ? operations?.filter((one) => this.wantsRead(result) || isWrite(one)) : [keys]
    const isSelected = (one: Keys): boolean => this.prefixes.some((prefix) => overlaps(one, prefix))
    if (this.prefixes.length > 0 && touched?.some(isSelected) === false) return
    this.file.append({
      time: new Date().toISOString(),
      member: this.etcd.config.name,
      client: call.peer,
      // This member may have learned of the user's token only while it served the request.
      user: user ?? (call.path === loginPath ? undefined : userOf(this.etcd.access, call)),
      certificate: call.certificateName,
      method: methodOf(call),
      ...fieldsOf(summary),
      ...result,
    })
  }
}

function failure(error: string, trailers: Trailers): Result {
  if (denials.includes(error)) return { outcome: 'denied', error }
  return { outcome: trailers?.['synod-outcome'] === 'rejected' ? 'rejected' : 'unknown', error }
}

/** Returns undefined unless the message responds to a request to create a watch. */
function watchResult(message: Uint8Array): Result | undefined {
  const { created, canceled, cancelReason: error, header } = decode('WatchResponse', message)
  if (!created) return undefined
  if (!canceled) return { outcome: 'ok', revision: header?.revision }
  return { outcome: denials.some((denial) => error.includes(denial)) ? 'denied' : 'rejected', error }
}

/** Reads only the header and the field after it, because the rest of a response may be large. */
function responseFields(path: string, start: Uint8Array): Fields & { succeeded?: boolean } {
  const input = new ProtoReader(start)
  let field = input.next()
  const revision = field === 1 ? decode('ResponseHeader', input.bytes()).revision || undefined : undefined
  if (field === 1) field = input.next()
  if (path === txnPath) return { revision, succeeded: field === 2 && input.flag() }
  if (path === '/etcdserverpb.KV/DeleteRange') return { revision, deleted: field === 2 ? input.number() : 0 }
  if (path === '/etcdserverpb.Lease/LeaseGrant' && field === 2) return { revision, lease: hexadecimal(input.int64()) }
  return { revision }
}

/** Whether any of the keys may begin with the prefix. A range end of one zero byte means that there is no end. */
function overlaps({ key, rangeEnd }: Keys, prefix: Buffer): boolean {
  if (prefix.equals(key.subarray(0, prefix.length))) return true
  if (rangeEnd.length === 0 || prefix.compare(key) < 0) return false
  return (rangeEnd.length === 1 && rangeEnd[0] === 0) || prefix.compare(rangeEnd) < 0
}
