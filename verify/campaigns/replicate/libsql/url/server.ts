import { Malformed, overlay, Rejected, type Logger } from 'synod/internal/core'
import { Gate } from '../../../../../packages/synod/src/libsql/startup/gate.ts'
import { HttpError, Tokens, type Access } from '../../../../../packages/synod/src/libsql/hrana/access.ts'
import { release } from '../../../../../packages/synod/src/libsql/hrana/budget.ts'
import { applyCors } from '../../../../../packages/synod/src/libsql/hrana/cors.ts'
import { sendDump } from '../../../../../packages/synod/src/libsql/hrana/dump/send-dump.ts'
import type { Exchange } from '../../../../../packages/synod/src/libsql/hrana/exchange.ts'
import { Forwarder } from '../../../../../packages/synod/src/libsql/hrana/forwarding.ts'
import type { UrlHost } from '../../../../../packages/synod/src/libsql/hrana/host.ts'
import type { Limits } from '../../../../../packages/synod/src/libsql/hrana/limits.ts'
import type { Quota } from '../../../../../packages/synod/src/libsql/hrana/quota.ts'
import type { Endpoint } from '../../../../../packages/synod/src/libsql/hrana/requests.ts'
import { leave, Streams, type Answer, type Caller } from '../../../../../packages/synod/src/libsql/hrana/streams.ts'
import { reviewMs, Traffic } from '../../../../../packages/synod/src/libsql/hrana/traffic.ts'
import { withResolvers } from 'synod/internal/platform'
import type { MemberHost } from '../../../../../packages/synod/src/replicate/base/member-host.ts'
import { replicaOf } from '../../../../../packages/synod/src/replicate/replicated.ts'
import type { LibsqlTrial } from '../trial.ts'
import { SimulatedDownload, type ReadPiece } from './download.ts'
import type { UrlPlan } from './plan.ts'
import type { SimulatedSocket } from './tunnel.ts'

export const tokens: Readonly<Record<Access, string>> = {
  write: 'the-token',
  read: 'the-read-only-token',
  migrate: 'the-migration-token',
}

/** The web pages that may use the URL. */
const corsOrigins = ['https://shop.example']

export interface HttpRequest {
  /** Default: POST. */
  readonly method?: 'OPTIONS'
  readonly endpoint: Endpoint
  readonly headers: Readonly<Record<string, string>>
  readonly body: Uint8Array
}

export interface HttpResponse {
  readonly status: number
  readonly body: string
  /** Whether the member that the request has reached has local reads. */
  readonly readsLocally: boolean
}

interface Dump {
  /** Undefined unless the response has ended normally. */
  readonly text: string | undefined
  readonly readsLocally: boolean
}

interface ServerParts {
  readonly trial: LibsqlTrial
  readonly plan: UrlPlan
  readonly limits: Limits
  /** Throws if that member is down. */
  readonly openTunnel: (to: string) => SimulatedSocket
  /** Called when a message has run here, and before its response leaves. */
  readonly hasRun: () => void
  /** Ends the run with an error. */
  readonly fail: (error: unknown) => void
}

/** The URL of one incarnation of a member. It stands in for `UrlServer`, and runs all the code behind that. */
export class SimulatedServer {
  isStopped = false
  private readonly parts: ServerParts
  private readonly readsLocally: boolean
  private readonly gate = new Gate()
  private readonly tokens: Tokens
  private readonly streams: Streams
  private readonly forwarder: Forwarder
  private readonly traffic: Traffic
  private readonly stopReviews: () => void
  private readonly downloads = new Set<SimulatedDownload>()
  private readonly sockets: SimulatedSocket[] = []
  /** The callers of the requests in progress that have not come through a tunnel. Each function breaks the connection. */
  private readonly connections = new Map<Caller, () => void>()

  constructor(member: string, parts: ServerParts) {
    const { trial, plan, limits } = parts
    const { remote, readsLocally } = trial.callerOf(member)
    this.parts = parts
    this.readsLocally = readsLocally

    const replica = replicaOf(trial.replicas.replica(member))
    this.gate.open(remote)

    const listed = (token: string): string[] => (plan.hasTokens ? [token] : [])
    this.tokens = new Tokens({
      tokens: listed(tokens.write),
      readOnlyTokens: listed(tokens.read),
      migrationTokens: listed(tokens.migrate),
      metricsTokens: [],
    })

    const host = hostOf(replica.parts.host, trial)
    const shared = { limits, errors: plan.errors, host, log: failingLogger(parts.fail) }
    this.streams = new Streams({ ...shared, source: this.gate, self: () => member })

    const streams = overlay(this.streams, { answer: this.run.bind(this) })
    this.forwarder = new Forwarder({ ...shared, streams })
    this.forwarder.start(async (to) => this.track(parts.openTunnel(to)))

    this.traffic = new Traffic(this.streams.quotas.write, host)
    this.stopReviews = host.repeat(reviewMs, () => this.traffic.review(reviewMs))
  }

  /** Resolves with undefined if the connection breaks. The client closes it when `departure` resolves. */
  async serve(request: HttpRequest, departure: Promise<void> | undefined): Promise<HttpResponse | undefined> {
    try {
      applyCors({ request, response: { setHeader: ignore } } as unknown as Exchange, corsOrigins)
      if (request.method === 'OPTIONS') return this.response(200, '')

      const access = this.tokens.accessOf(request.headers)
      const caller = {
        isReadOnly: access === 'read',
        isMigrator: access === 'migrate',
        hasGone: false,
        onGone: undefined,
      }
      const answer = await this.answer(request, caller, departure)
      return answer && this.response(200, Buffer.from(answer.body).toString())
    } catch (error) {
      if (error instanceof HttpError) return this.response(error.status, error.message)
      if (error instanceof Malformed) return this.response(400, error.message)
      throw error
    }
  }

  async dump(readPiece: ReadPiece): Promise<Dump> {
    const { fail } = this.parts
    const download = new SimulatedDownload(readPiece, fail)
    this.downloads.add(download)

    // A stopped member's timers never fire, so its dump may never return.
    const { exchange } = download
    sendDump(exchange, this.gate, this.traffic, failingLogger(fail)).catch((error: unknown) =>
      error instanceof HttpError ? download.destroy() : fail(error),
    )
    await exchange.ended

    this.downloads.delete(download)
    return { text: download.isComplete ? download.text : undefined, readsLocally: this.readsLocally }
  }

  private response(status: number, body: string): HttpResponse {
    return { status, body, readsLocally: this.readsLocally }
  }

  private async answer(
    { endpoint, body }: HttpRequest,
    caller: Caller,
    departure: Promise<void> | undefined,
  ): Promise<Answer | undefined> {
    const broken = withResolvers<undefined>()
    this.connections.set(caller, () => broken.resolve(undefined))
    void departure?.then(() => this.connections.has(caller) && leave(caller))

    try {
      const answer = await Promise.race([
        broken.promise,
        this.forwarder.answer(endpoint, body, caller).then(sendAtOnce),
      ])
      return caller.hasGone ? undefined : answer
    } finally {
      this.connections.delete(caller)
    }
  }

  private async run(endpoint: Endpoint, body: Uint8Array, caller: Caller): Promise<Answer> {
    const { checks } = this.parts.trial
    if (caller.isTunnel === true) checks.count('URL: messages through a tunnel')
    if (this.streams.quotas.write.total('waiting') > 0)
      checks.count('URL: messages that found others waiting for memory')

    const answer = await this.streams.answer(endpoint, body, caller)
    if (this.isStopped) return answer

    if (caller.hasGone) checks.count('URL: clients that left in mid-message')
    this.parts.hasRun()
    return answer
  }

  /** Takes all memory of the callers that may write, as large responses do, until the returned function is called. */
  fillBudget(): () => void {
    // In each budget, the first share becomes exempt if no other is, and the second one fills it.
    const shares = this.streams.quotas.write.budgets.flatMap((budget) => [budget.newShare(), budget.newShare()])
    for (const share of shares) share.budget.resize(share, share.budget.size + 1)

    return () => {
      for (const share of shares) release(share)
    }
  }

  /** A message may outlast its caller's wait. */
  get runningMessages(): number {
    return this.isStopped ? 0 : this.streams.running
  }

  /** Stops a server that has no message left. Closing its idle streams must free all that they had. */
  stopAndCheck(): void {
    if (this.isStopped) return
    this.stop()

    for (const quota of Object.values(this.streams.quotas) as Quota[]) {
      const { storedSqlLength, readTransactionBytes, keptStreams } = quota
      const budgets = { used: quota.total('used'), waiting: quota.total('waiting') }
      const amounts = { ...budgets, storedSqlLength, readTransactionBytes, keptStreams }
      const isFree = Object.values(amounts).every((amount) => amount === 0)
      this.parts.trial.checks.demand("the URL's memory is free once its clients have gone", isFree, () =>
        JSON.stringify(amounts),
      )
    }
  }

  accept(socket: SimulatedSocket): void {
    this.forwarder.serve(this.track(socket))
  }

  private track(socket: SimulatedSocket): SimulatedSocket {
    this.sockets.push(socket)
    if (this.isStopped) socket.reset()
    return socket
  }

  stop(): void {
    if (this.isStopped) return
    this.isStopped = true

    this.gate.shut(new Rejected('this member is closing', { code: 'stopping' }))
    this.streams.close()
    this.stopReviews()
    for (const socket of this.sockets) socket.reset()
    for (const download of this.downloads) download.destroy()

    for (const [caller, breakConnection] of this.connections) {
      breakConnection()
      leave(caller)
    }
  }
}

/** The timers end with the member's incarnation. */
function hostOf(host: MemberHost, { replicas }: LibsqlTrial): UrlHost {
  const repeat = (periodMs: number, action: () => void): (() => void) => {
    const ring = (): void => {
      cancel = host.startTimer(periodMs, ring)
      action()
    }
    let cancel = host.startTimer(periodMs, ring)
    return () => cancel()
  }

  return {
    now: () => host.now(),
    repeat,
    sleep: async (milliseconds) => new Promise((resolve) => void host.startTimer(milliseconds, resolve)),
    nextTick: async () => replicas.sleep(replicas.choose(2)),
    newKey: () => host.seed(),
  }
}

/** The URL logs an error only if something has happened that no fault explains. */
function failingLogger(fail: (error: unknown) => void): Logger {
  const error = (message: string, fields: object = {}): void =>
    fail('error' in fields ? fields.error : new Error(message))
  return { debug: ignore, info: ignore, warn: ignore, error }
}

function sendAtOnce(answer: Answer): Answer {
  release(answer.share)
  return answer
}

function ignore(): void {}
