import type { Logger } from 'synod/internal/core'
import type { Streaming, Unary } from 'synod/internal/grpc'
import { startTimeout } from 'synod/internal/runtime'
import { errors } from 'synod/internal/store'
import { ProtoReader } from 'synod/internal/wire'
import type { AuditLogSettings } from '../../config/audit-settings.ts'
import type { Needs } from '../../etcd/parts.ts'
import type { StreamRpc, UnaryRpc } from '../../etcd/rpc-row.ts'
import { methodOf, fieldsOf, isWrite } from '../../etcd/summaries.ts'
import type { Fields, Keys, Summary } from '../../etcd/summaries.ts'
import { decode } from '../../proto/codec.ts'
import { SideJob } from '../../base/side-job.ts'
import type { Monitor, OnCall, OnStream } from './monitors.ts'
import type { CallObserver, Trailers } from './observed-call.ts'
import type { StreamObserver } from './observed-stream.ts'
import type { AuditFile } from './audit-file.ts'
import { loginName, userOf } from './request-details.ts'

type Parts = Needs<'config' | 'member' | 'access'>
type Client = Pick<Unary, 'path' | 'peer' | 'certificateName' | 'metadata'>

interface Result extends Fields {
  /** `denied` and `rejected` requests had no effect. An `unknown` write may have been applied. */
  readonly outcome: 'ok' | 'denied' | 'rejected' | 'unknown'
}

/**
 * The errors that count as `denied`. They are compared by message, because locks report every error with the same code.
 */
const denials: readonly string[] = [
  errors.permissionDenied,
  errors.invalidToken,
  errors.noUser,
  errors.oldUsers,
  errors.wrongPassword,
  errors.noPasswordUser,
].map(({ message }) => message)

/**
 * How long to wait for the outcome of a write whose client has left, before it is recorded as unknown. A write is
 * normally committed or times out sooner.
 */
const abandonedMs = 10_000
const abandoned: Result = { outcome: 'unknown', error: 'the call was canceled, or its connection was closed' }

/**
 * Records who asked this member for what, and with which outcome (`--audit-log-file`). It observes each call, and
 * appends one record when the call ends. Reads are recorded only if they are denied, or with `--audit-log-reads`.
 */
export class AuditLog implements Monitor {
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

  calls(rpc: UnaryRpc): OnCall | undefined {
    return rpc.skipsAudit === true ? undefined : (call, message) => this.observeCall(rpc, call, message)
  }

  streams(rpc: StreamRpc): OnStream | undefined {
    return rpc.skipsAudit === true ? undefined : (call) => this.observeStream(rpc, call)
  }

  /** Call this after the member has stopped serving. */
  async close(): Promise<void> {
    for (const giveUp of this.unfinished) giveUp()
    await this.file.close()
  }

  private observeCall(rpc: UnaryRpc, call: Unary, message: Uint8Array): CallObserver {
    const isLogin = rpc.isLogin === true
    const isRead = rpc.kind === 'read' && !isLogin
    const { member } = this.etcd
    // The message is valid only until this method returns.
    const request = Buffer.from(message)
    const user = isLogin ? () => loginName(member.store.users.users, request) : this.identify(call)

    // `timer` is set when the client leaves. From then on, the real outcome and the timeout both call `end`, and only
    // the first is recorded: it is the one that finds `giveUp` in `unfinished`. `succeeded` is a transaction's branch.
    let timer: NodeJS.Timeout | undefined
    const end = (result: Result, succeeded?: boolean): void => {
      if (timer !== undefined) {
        const wasUnfinished = this.unfinished.delete(giveUp)
        if (!wasUnfinished) return
      }
      clearTimeout(timer)

      if (isRead && !this.wantsRead(result)) return
      const summary = rpc.summarize(this.etcd.config, request, succeeded)
      // A transaction turns out to be a read if the branch that ran has no write.
      if (summary.isRead === true && !this.wantsRead(result)) return
      this.record(call, user, summary, result)
    }
    const giveUp = (): void => this.job.run(() => end(abandoned))

    return {
      job: this.job,
      responded: (start) => {
        if (isRead && !this.reads) return
        const fields = responseFields(rpc, start)
        end({ outcome: 'ok', ...fields }, fields.succeeded)
      },
      failed: (error, trailers) => end(failure(error, trailers)),
      abandoned: () => {
        if (isRead) return
        timer = startTimeout(giveUp, abandonedMs)
        this.unfinished.add(giveUp)
      },
    }
  }

  /**
   * Each watch gets a record when it is created or refused. Streams of lease renewals get one only if they are denied.
   * Other streams get one at their first response. All of these count as reads.
   */
  private observeStream(rpc: StreamRpc, call: Streaming): StreamObserver {
    const user = this.identify(call)
    const isWatch = rpc.carries === 'watches'
    /** The requests without a response, oldest first. */
    const waiting: Summary[] = []
    const end = (summary: Summary | undefined, result: Result): void => {
      if (summary !== undefined && this.wantsRead(result)) this.record(call, user, summary, result)
    }

    return {
      job: this.job,
      received: (message, isFirst) => {
        if (rpc.carries === 'renewals' || !(isFirst || isWatch)) return
        const summary = rpc.summarize(this.etcd.config, Buffer.from(message))
        // A watch request without keys cancels a watch or asks for progress, and gets no record.
        if (!isWatch || summary.keys !== undefined) waiting.push(summary)
      },
      sent: (message) => {
        if (waiting.length === 0) return
        const result: Result | undefined = isWatch ? watchResult(message) : { outcome: 'ok' }
        if (result !== undefined) end(waiting.shift(), result)
      },
      failed: (error, trailers) => {
        const result = failure(error, trailers)
        // A stream that is denied before its first request still gets a record.
        end(waiting.shift() ?? (result.outcome === 'denied' ? {} : undefined), result)
      },
    }
  }

  /**
   * Returns a function that gives the call's user. The user is looked up now, because the request may invalidate the
   * credentials, for example by changing the password. If none is found, the function looks again: this member may
   * learn of the token only while it serves the request.
   */
  private identify(call: Client): () => string | undefined {
    const user = this.job.run(() => userOf(this.etcd.access, call))
    return () => user ?? userOf(this.etcd.access, call)
  }

  /** Whether a read with this result is recorded. */
  private wantsRead({ outcome }: Result): boolean {
    return this.reads || outcome === 'denied'
  }

  /** Appends a record, unless `--audit-log-prefixes` excludes all keys that the request touches. */
  private record(call: Client, user: () => string | undefined, summary: Summary, result: Result): void {
    const { keys, operations } = summary
    const touched =
      keys === undefined ? operations?.filter((operation) => this.wantsRead(result) || isWrite(operation)) : [keys]
    const isSelected = (range: Keys): boolean => this.prefixes.some((prefix) => overlaps(range, prefix))
    // A request that names no key is always recorded.
    if (this.prefixes.length > 0 && touched?.some(isSelected) === false) return

    this.file.append({
      time: new Date().toISOString(),
      member: this.etcd.config.name,
      client: call.peer,
      user: user(),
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

/** Reads only the response's header (field 1) and its field 2, such as a count, because the rest may be large. */
function responseFields(rpc: UnaryRpc, start: Uint8Array): Fields & { succeeded?: boolean } {
  const input = new ProtoReader(start)
  let field = input.next()
  let revision: number | undefined
  if (field === 1) {
    revision = decode('ResponseHeader', input.bytes()).revision || undefined
    field = input.next()
  }

  return { revision, ...rpc.result?.(field === 2 ? input : undefined) }
}

/** Whether any of the keys may begin with the prefix. A range end of one zero byte means that there is no end. */
function overlaps({ key, rangeEnd }: Keys, prefix: Buffer): boolean {
  if (prefix.equals(key.subarray(0, prefix.length))) return true
  if (rangeEnd.length === 0 || prefix.compare(key) < 0) return false
  return (rangeEnd.length === 1 && rangeEnd[0] === 0) || prefix.compare(rangeEnd) < 0
}
