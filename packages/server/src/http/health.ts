import { assert } from 'synod/internal/core'
import type { Needs } from '../etcd/parts.ts'
import { failedReadMessage } from '../etcd/failures.ts'
import { timedOut } from '../etcd/statuses.ts'
import { tryToCatchUp } from '../etcd/reads.ts'
import { catchUpRefusal, repairRefusal } from '../proto/status-errors.ts'
import { answer, answerNotFound, answerText, onlyGet } from './exchange.ts'
import type { Exchange } from './exchange.ts'

type Parts = Needs<'member' | 'leader'>

/** The reason why a check fails, or undefined if it passes. */
type Finding = string | undefined
type Endpoint = 'livez' | 'readyz'
type Check = (endpoint: Endpoint) => Promise<Finding>

/** The names of each endpoint's checks, in output order. */
const checkNames = {
  livez: ['serializable_read'],
  readyz: ['non_learner', 'data_corruption', 'serializable_read', 'linearizable_read'],
} as const
type CheckName = (typeof checkNames)[Endpoint][number]

/** The counters for one check on one endpoint. */
export interface CheckCount {
  /** The endpoint that runs the check. */
  readonly kind: Endpoint
  readonly name: CheckName
  success: number
  error: number
  /** Whether the latest run passed. */
  healthy: boolean
}

/**
 * etcd's health endpoints. `/livez` reports that the process needs no restart, and `/readyz` that it can serve
 * requests. The older `/health` combines both. It also fails on an alarm, which a restart does not clear, so it must
 * not be used as a liveness probe.
 */
export class Health {
  // The counters for the metrics. `/health` has two, and each check of the other endpoints has its own.
  successes = 0
  failures = 0
  readonly counts: readonly CheckCount[] = (['livez', 'readyz'] as const).flatMap((kind) =>
    checkNames[kind].map((name) => ({ kind, name, success: 0, error: 0, healthy: true })),
  )
  private readonly etcd: Parts
  private readonly checks: Readonly<Record<CheckName, Check>>

  constructor(etcd: Parts) {
    this.etcd = etcd
    this.checks = {
      non_learner: async () => (etcd.member.isLearner ? 'not supported for learner' : undefined),
      data_corruption: async () => this.checkCorruption(),
      // A member may be unable to read because it is waiting for its peers. A restart would not help then. So for
      // `/livez`, this check reads nothing despite its name, and fails only for a member that has been removed.
      serializable_read: async (endpoint) =>
        endpoint === 'livez' ? this.checkNotRemoved() : this.checkSerializableRead(),
      linearizable_read: async () => this.checkLinearizableRead(),
    }
  }

  /** If the path belongs to a health endpoint, serves the request and returns true. Otherwise returns false. */
  serve(exchange: Exchange): boolean {
    // A path begins with a slash, so its first segment is empty.
    const [, page = '', checkName, ...furtherSegments] = exchange.path.split('/')
    const serveGet = (respond: () => Promise<void>): void => onlyGet(exchange, () => exchange.guard(respond))

    if (page === 'health' && checkName === undefined) {
      serveGet(async () => this.serveHealth(exchange))
      return true
    }
    if (page !== 'livez' && page !== 'readyz') return false

    // `/readyz` runs all its checks, and `/readyz/NAME` runs one. `/livez` works likewise.
    const namedCheck = checkNames[page].find((name) => name === checkName)
    if (checkName === undefined) {
      serveGet(async () => this.serveChecks(exchange, page, checkNames[page]))
    } else if (namedCheck !== undefined && furtherSegments.length === 0) {
      serveGet(async () => this.serveChecks(exchange, page, [namedCheck]))
    } else {
      answerNotFound(exchange)
    }
    return true
  }

  private async serveHealth(exchange: Exchange): Promise<void> {
    const { query } = exchange
    const serializable = query.get('serializable') === 'true'
    const reason = (await this.checkHealth(serializable, query.getAll('exclude'))) ?? ''

    const healthy = reason === ''
    if (healthy) this.successes++
    else this.failures++

    // As in etcd, the JSON is sent as plain text, and only a failure ends with a newline.
    const text = JSON.stringify({ health: String(healthy), reason })
    if (healthy) answer(exchange, 200, 'text/plain; charset=utf-8', text)
    else answerText(exchange, 503, `${text}\n`)
  }

  /** The check behind `/health`. With `serializable`, it needs no leader. `excluded` names the alarms to ignore. */
  private async checkHealth(serializable: boolean, excluded: readonly string[]): Promise<Finding> {
    const alarm = this.etcd.member.alarms().find((name) => !excluded.includes(name))
    if (alarm !== undefined) return `ALARM ${alarm}`

    // A leader is of no use to a member that cannot apply its entries. `leader.problem` then says why it cannot.
    const { problem } = this.etcd.leader
    if (!serializable && problem !== undefined) return problem
    if (!serializable && !this.etcd.leader.isPresent) return 'RAFT NO LEADER'

    const failed = serializable ? this.checkNotRemoved() : await this.checkLinearizableRead()
    return failed === undefined ? undefined : `RANGE ERROR:${failed}`
  }

  private async serveChecks(exchange: Exchange, endpoint: Endpoint, names: readonly CheckName[]): Promise<void> {
    const excluded = exchange.query.getAll('exclude')
    const selected = names.filter((name) => !excluded.includes(name))
    const findings = await Promise.all(selected.map(async (name) => this.runCheck(endpoint, name)))

    const lines = selected.map((name, i) =>
      findings[i] === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${findings[i]}\n`,
    )
    const report = lines.join('')

    const hasFailure = findings.some((finding) => finding !== undefined)
    if (hasFailure) answerText(exchange, 503, `${report}\n`)
    else answerText(exchange, 200, exchange.query.has('verbose') ? `${report}ok\n` : 'ok\n')
  }

  private async runCheck(endpoint: Endpoint, name: CheckName): Promise<Finding> {
    const finding = await this.checks[name](endpoint)

    const count = this.counts.find((candidate) => candidate.kind === endpoint && candidate.name === name)
    assert(count !== undefined, 'every check is counted')
    count.healthy = finding === undefined
    if (count.healthy) count.success++
    else count.error++
    return finding
  }

  /** Fails during a CORRUPT alarm, and while this member's data is being repaired. */
  private checkCorruption(): Finding {
    if (this.etcd.member.alarms().includes('CORRUPT')) return 'alarm activated: CORRUPT'

    const { status, repairWaitsFor } = this.etcd.member.replica
    if (!status.repairing) return undefined
    const wait = repairWaitsFor === undefined ? '' : `, and is waiting for ${repairWaitsFor}`
    return repairRefusal + wait
  }

  private checkNotRemoved(): Finding {
    return this.etcd.member.replica.isRemoved ? 'this member was removed from the cluster' : undefined
  }

  /**
   * A serializable read uses only local data, so it almost always works. The exception is a member that may have missed
   * a change to the permissions. Such a member refuses all reads until it has caught up with the cluster.
   */
  private async checkSerializableRead(): Promise<Finding> {
    const { member } = this.etcd
    const removal = this.checkNotRemoved()
    if (removal !== undefined) return removal
    if (member.knowsPermissions) return undefined

    // A client's read would make the member try to catch up first, so the check does the same.
    await new Promise<void>((resolve) => tryToCatchUp(member, resolve))
    if (member.knowsPermissions) return undefined
    return member.replica.status.repairing ? repairRefusal : catchUpRefusal
  }

  /**
   * Reads as a client would. On an idle cluster, that read succeeds even if this member is unable to apply new entries.
   * `isServing` detects that case, so it is checked first.
   */
  private async checkLinearizableRead(): Promise<Finding> {
    const { member, leader } = this.etcd
    if (!leader.isServing) return leader.problem ?? timedOut.message

    return new Promise((resolve) =>
      member.read(
        () => resolve(undefined),
        (failure) => resolve(failedReadMessage(failure)),
      ),
    )
  }
}
