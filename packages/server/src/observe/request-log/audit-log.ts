import type { Logger } from 'synod/internal/core'
import type { Streaming, Unary } from 'synod/internal/grpc'
import type { AuditLogSettings } from '../../config/audit-settings.ts'
import { requestTimeoutOf } from '../../config/client-limits.ts'
import type { Needs } from '../../etcd/parts.ts'
import type { StreamRpc, UnaryRpc } from '../../etcd/rpc-row.ts'
import { fieldsOf, methodOf } from '../../etcd/summary-fields.ts'
import type { Summary } from '../../etcd/summary-fields.ts'
import { SideJob } from '../../base/side-job.ts'
import type { Monitor, OnCall, OnStream } from './monitors.ts'
import type { CallObserver } from './observed-call.ts'
import type { StreamObserver } from './observed-stream.ts'
import { AbandonedWrites } from './abandoned-writes.ts'
import type { AuditFile } from './audit-file.ts'
import { AuditPrefixes } from './audit-prefixes.ts'
import { failureResult, responseFields, watchResult, type Result } from './audit-result.ts'
import { loginName, userOf } from './request-details.ts'

/** The parts of the server that are used here. `access` finds the user behind a call's credentials. */
type Parts = Needs<'config' | 'member' | 'access'>
type Caller = Pick<Unary, 'path' | 'peer' | 'certificateName' | 'metadata'>

const abandonedResult: Result = { outcome: 'unknown', error: 'the call was canceled, or its connection was closed' }

/**
 * Records who asked this member for what, and with which outcome (`--audit-log-file`). It observes each call, and
 * appends one record when the call ends. Reads are recorded only if they are denied, or with `--audit-log-reads`.
 *
 * A record consists of the caller, a `Summary` of the request (such as its keys, but no values), and a `Result`.
 */
export class AuditLog implements Monitor {
  private readonly etcd: Parts
  readonly file: AuditFile
  /** Catches and logs an exception in building a record, so that it does not fail the request. */
  private readonly job: SideJob
  private readonly recordsReads: boolean
  /** The filter of `--audit-log-prefixes`. */
  private readonly prefixes: AuditPrefixes
  private readonly abandonedWrites: AbandonedWrites

  constructor(etcd: Parts, { reads, prefixes }: AuditLogSettings, file: AuditFile, log: Logger) {
    this.job = new SideJob('the audit log', log)
    this.etcd = etcd
    this.file = file
    this.recordsReads = reads
    this.prefixes = new AuditPrefixes(prefixes)
    this.abandonedWrites = new AbandonedWrites(requestTimeoutOf(etcd.config))
  }

  /** How often a record could not be built or written. */
  get failures(): number {
    return this.job.failures + this.file.failures
  }

  /** Returns the hook that observes each call of this unary RPC, unless the RPC is exempt. */
  calls(rpc: UnaryRpc): OnCall | undefined {
    return rpc.skipsAudit === true ? undefined : (call, message) => this.observeCall(rpc, call, message)
  }

  /** The same for a streaming RPC. */
  streams(rpc: StreamRpc): OnStream | undefined {
    return rpc.skipsAudit === true ? undefined : (call) => this.observeStream(rpc, call)
  }

  /** Call this after the member has stopped serving. */
  async close(): Promise<void> {
    this.abandonedWrites.giveUpAll()
    await this.file.close()
  }

  /**
   * Returns the callbacks that record a unary call when it has `responded` or `failed`.
   *
   * Before either, the call may be `abandoned`, which means that its client has stopped waiting. A write may still be
   * applied then, so `abandonedWrites` waits a while for its real outcome. If none comes, it is recorded as unknown.
   */
  private observeCall(rpc: UnaryRpc, call: Unary, message: Uint8Array): CallObserver {
    // A login changes no data, but is always recorded.
    const isLogin = rpc.isLogin === true
    const isReadMethod = rpc.kind === 'read' && !isLogin
    const { member } = this.etcd
    // Copy the message, which is valid only until this method returns.
    const request = Buffer.from(message)
    const user = isLogin ? () => loginName(member.store.users.users, request) : this.userLookup(call)

    // A call is recorded only once, even if the real outcome of an abandoned write arrives after we have given up.
    let hasOutcome = false
    // Set once the write is abandoned. It cancels the timer that would record the outcome as unknown.
    let stopWaiting: (() => void) | undefined

    /** Records the call. For a transaction, `succeeded` says whether its conditions held, and so which branch ran. */
    const recordOutcome = (result: Result, succeeded?: boolean): void => {
      if (hasOutcome) return
      hasOutcome = true
      stopWaiting?.()

      if (isReadMethod && !this.shouldRecordRead(result)) return
      const summary = rpc.summarize(this.etcd.config, request, succeeded)
      // A call of another method may turn out to be a read too, such as a transaction whose branch has no write.
      if (summary.isRead === true && !this.shouldRecordRead(result)) return
      this.record(call, user, summary, result)
    }
    const recordAsUnknown = (): void => this.job.run(() => recordOutcome(abandonedResult))

    return {
      job: this.job,
      responded: (responseStart) => {
        // `responseStart` is the beginning of the encoded response. Do not decode it if it will not be recorded.
        if (isReadMethod && !this.recordsReads) return
        const fields = responseFields(rpc, responseStart)
        recordOutcome({ outcome: 'ok', ...fields }, fields.succeeded)
      },
      failed: (error, trailers) => recordOutcome(failureResult(error, trailers)),
      abandoned: () => {
        if (isReadMethod) return
        stopWaiting = this.abandonedWrites.waitFor(recordAsUnknown)
      },
    }
  }

  /**
   * A stream may last for days, so it is not recorded at its end. What is recorded depends on its kind:
   *
   * - A stream of watches gets a record for each watch, when that is created or refused.
   * - A stream of lease renewals gets a record only if it is denied.
   * - Any other stream gets one record, for its first request, when the first response is sent.
   *
   * All of these count as reads.
   */
  private observeStream(rpc: StreamRpc, call: Streaming): StreamObserver {
    const user = this.userLookup(call)
    const isWatch = rpc.carries === 'watches'
    /** The requests without a response, oldest first. */
    const waiting: Summary[] = []
    // With no summary, there is no request to record.
    const recordOutcome = (summary: Summary | undefined, result: Result): void => {
      if (summary !== undefined && this.shouldRecordRead(result)) this.record(call, user, summary, result)
    }

    return {
      job: this.job,
      received: (message, isFirst) => {
        if (rpc.carries === 'renewals') return
        if (!isWatch && !isFirst) return

        const summary = rpc.summarize(this.etcd.config, Buffer.from(message))
        // A watch request without keys cancels a watch or asks for progress, and gets no record.
        if (!isWatch || summary.keys !== undefined) waiting.push(summary)
      },
      sent: (message) => {
        if (waiting.length === 0) return
        // A watch stream also sends messages that respond to no waiting request, such as events. They have no result.
        const result: Result | undefined = isWatch ? watchResult(message) : { outcome: 'ok' }
        if (result !== undefined) recordOutcome(waiting.shift(), result)
      },
      failed: (error, trailers) => {
        const result = failureResult(error, trailers)
        // A denial is recorded even if no request is waiting. Its summary is then empty.
        const withoutRequest = result.outcome === 'denied' ? {} : undefined
        recordOutcome(waiting.shift() ?? withoutRequest, result)
      },
    }
  }

  /**
   * Returns a function that gives the call's user. The user is looked up now, because the request may invalidate the
   * credentials, for example by changing the password. If none is found, the function looks again: this member may
   * learn of the token only while it serves the request.
   */
  private userLookup(call: Caller): () => string | undefined {
    const user = this.job.run(() => userOf(this.etcd.access, call))
    return () => user ?? userOf(this.etcd.access, call)
  }

  /** Whether a read with this result is recorded. */
  private shouldRecordRead({ outcome }: Result): boolean {
    return this.recordsReads || outcome === 'denied'
  }

  /** Appends a record, unless `--audit-log-prefixes` excludes all keys that the request touches. */
  private record(call: Caller, user: () => string | undefined, summary: Summary, result: Result): void {
    // The keys that a transaction only reads count for the filter if a plain read of them would be recorded.
    const countsReads = this.shouldRecordRead(result)
    if (!this.prefixes.selects(summary, countsReads)) return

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
