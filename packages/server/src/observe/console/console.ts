import type { Logger } from 'synod/internal/core'
import type { MethodCounters } from 'synod/internal/grpc'
import { backupState } from '../../backups/backup-state.ts'
import type { ScheduledBackups } from '../../backups/scheduled-backups.ts'
import type { CallCredentials } from '../../etcd/auth/access.ts'
import type { Needs } from '../../etcd/parts.ts'
import { afterMeasuring } from '../../etcd/maintenance/size-in-use.ts'
import { readSerializable, tryToCatchUp } from '../../etcd/reads.ts'
import { gatewayRoutes, rpcs } from '../../etcd/rpcs.ts'
import { answerJson, answerText, onlyGet } from '../../http/exchange.ts'
import type { Exchange } from '../../http/exchange.ts'
import type { Gateway } from '../../http/gateway.ts'
import type { ConsolePages } from '../../http/pages.ts'
import { statusOf } from '../../http/status.ts'
import { ClusterReport, type ClusterSources } from './cluster-report.ts'
import { serveConsoleFile } from './console-files.ts'
import { leaseReport } from './lease-report.ts'
import { refusalOfCall, refusalOfPage } from './origin.ts'
import { RequestRates } from './request-rates.ts'
import { SideJob } from '../../base/side-job.ts'
import { backupReport, userReport } from './admin-reports.ts'

const sampleIntervalMs = 500

interface ConsoleSources extends ClusterSources {
  readonly etcd: Needs<'config' | 'member' | 'access' | 'leader' | 'lessor' | 'responses'>
  readonly log: Logger
  readonly backups: ScheduledBackups | undefined
  /** The counters of gRPC and gateway calls. */
  readonly methods: () => readonly MethodCounters[]
}

/** Returns undefined if the console is turned off. */
export function openConsole(sources: ConsoleSources): Console | undefined {
  return sources.etcd.config.console === 'off' ? undefined : new Console(sources)
}

/**
 * Serves the web console under /console/ on the client port: the page's files, and its calls under /console/api/. A
 * call is either a report that is built here, or is passed to the JSON gateway. The console has no permissions of its
 * own: each call is checked against those of the user who has logged in.
 */
class Console implements ConsolePages {
  private readonly sources: ConsoleSources
  private readonly mayWrite: boolean
  /** The gateway calls that the page may make, by their paths below /v3/, such as `kv/range`. */
  private readonly allowedCalls: ReadonlySet<string>
  private readonly report: ClusterReport
  private readonly rates: RequestRates
  private readonly timer: NodeJS.Timeout

  constructor(sources: ConsoleSources) {
    this.sources = sources
    this.mayWrite = sources.etcd.config.console === 'write'

    // Each RPC's definition says whether the console may use it for reading or for writing. Its `json` field lists the
    // RPC's gateway paths, of which the page uses the first.
    const allowed = [...rpcs.values()].filter(
      (rpc) => rpc.console === 'read' || (rpc.console === 'write' && this.mayWrite),
    )
    this.allowedCalls = new Set(allowed.flatMap(({ json }) => json.slice(0, 1)))

    this.report = new ClusterReport(sources)
    this.rates = new RequestRates(sources.methods)

    // `SideJob` logs an exception in sampling, instead of letting it stop the member.
    const job = new SideJob('the console', sources.log)
    const sample = (): void => job.run(() => this.sample())
    sample()
    this.timer = setInterval(sample, sampleIntervalMs)
    this.timer.unref()
  }

  close(): void {
    clearInterval(this.timer)
  }

  serve(exchange: Exchange, gateway: Gateway): void {
    const path = exchange.path.replace(/^\/console/, '')
    const isCall = path.startsWith('/api/')

    // Refuse requests that another site has made through the operator's browser.
    const checkOrigin = isCall ? refusalOfCall : refusalOfPage
    const refusal = checkOrigin(exchange, this.report.hosts())
    if (refusal !== undefined) return answerText(exchange, 403, `${refusal}\n`)

    if (isCall) return this.serveCall(exchange, gateway, path.slice('/api/'.length))
    onlyGet(exchange, () => serveConsoleFile(exchange, path))
  }

  /** Records the current values for the page's history and its request rates. */
  private sample(): void {
    this.report.history.record()
    this.rates.record()
  }

  private serveCall(exchange: Exchange, gateway: Gateway, name: string): void {
    if (exchange.method !== 'POST') return answerText(exchange, 405, 'Method Not Allowed\n', { allow: 'POST' })

    const { etcd, backups } = this.sources
    // The cluster page shows the store's size, which may have to be measured first. `exchange.guard` turns an exception
    // in that later callback into an error response.
    if (name === 'cluster') return afterMeasuring(etcd, () => exchange.guard(() => this.serveCluster(exchange)))
    if (name === 'leases')
      return this.serveToRoot(exchange, () => leaseReport(etcd, exchange.query.get('search') ?? ''))
    if (name === 'users') return this.serveToRoot(exchange, () => userReport(etcd.member.store))
    if (name === 'backups') return this.serveToRoot(exchange, async () => backupReport(etcd.config.backups, backups))

    // Anything else is a call of etcd's JSON API.
    const route = this.allowedCalls.has(name) ? gatewayRoutes.get(`/v3/${name}`) : undefined
    if (route === undefined) return answerText(exchange, 403, "this member's console does not allow this call\n")
    gateway.answer(exchange, route)
  }

  /**
   * Serves the cluster page's data, which requires a logged-in user. The exception is a member that is repairing its
   * data: it cannot check permissions, and operators need to follow the repair.
   */
  private serveCluster(exchange: Exchange): void {
    const { etcd, backups } = this.sources
    const credentials = credentialsOf(exchange)
    // A JWT gives no access to keys once a user or a role has changed, so the page must then ask for a new login.
    const refused = etcd.access.showsRepairToAnybody ? undefined : etcd.access.checkRight(credentials, 'keys')
    if (refused !== undefined) return this.refuseCluster(exchange, refused.code, refused.message)

    // The caller has no `user` if authentication is disabled, or the credentials are not valid.
    const caller = etcd.access.callerOf(credentials)
    const loggedIn = caller !== undefined && 'user' in caller ? { user: caller.user } : {}
    answerJson(exchange, 200, {
      ...this.report.current(),
      ...loggedIn,
      mayWrite: this.mayWrite,
      backups: backupState(backups),
      rates: this.rates.samples(),
    })
  }

  /** Refuses the cluster page's data, and tells the page whether and how to ask for a login. */
  private refuseCluster(exchange: Exchange, code: number, message: string): void {
    // Without a quorum, a login can be checked only against this member's own copy of the users. `readsLocally` tells
    // the page to request that kind of login.
    const { readsLocally } = this.report
    // 401 makes the page ask for a login. That would not help while this member is still catching up on permissions.
    const status = this.sources.etcd.member.knowsPermissions ? 401 : statusOf(code)
    answerJson(exchange, status, { code, message, readsLocally })
  }

  /**
   * Responds with a report that requires the root role. Each of these steps calls the next when it is done:
   *
   * 1. `tryToCatchUp` catches up with the leader, because the role may just have been revoked. Without a quorum it
   *    gives up, and the member goes on with the state that it has.
   * 2. `respondWhenReadable` waits until the member's own store may be read, or else calls `fail`.
   * 3. `checkRoleAndRespond` sends the report or the refusal.
   */
  private serveToRoot(exchange: Exchange, report: () => object | Promise<object>): void {
    const { member, access } = this.sources.etcd
    const fail = (code: number, message: string): void => answerJson(exchange, statusOf(code), { code, message })
    const checkRoleAndRespond = async (): Promise<void> => {
      const refused = access.checkRight(credentialsOf(exchange), 'root')
      if (refused !== undefined) return fail(refused.code, refused.message)
      answerJson(exchange, 200, await report())
    }

    const anyRevision = 0
    const respondWhenReadable = (): void =>
      readSerializable(member, { fail }, anyRevision, () => exchange.guard(checkRoleAndRespond))
    tryToCatchUp(member, respondWhenReadable)
  }
}

/** The credentials of an HTTP request, in the form in which a gRPC call presents them. */
function credentialsOf(exchange: Exchange): CallCredentials {
  return { metadata: (name) => exchange.header(name), certificateName: exchange.certificateName }
}
