import { assert } from 'synod/internal/core'
import type { Needs } from '../etcd/parts.ts'
import { readFailure, timedOut } from '../etcd/failures.ts'
import { tryToCatchUp } from '../etcd/reads.ts'
import { catchUpRefusal, repairRefusal } from '../proto/status-errors.ts'
import { answer, answerNotFound, answerText, onlyGet } from './exchange.ts'
import type { Exchange } from './exchange.ts'

type Parts = Needs<'member' | 'leader'>

/** The reason why a check fails, or undefined if it passes. */
type Finding = string | undefined
type Kind = 'livez' | 'readyz'
type Check = (kind: Kind) => Promise<Finding>

/** Each endpoint's checks, in output order. */
const checks = {
  livez: ['serializable_read'],
  readyz: ['non_learner', 'data_corruption', 'serializable_read', 'linearizable_read'],
} as const
type CheckName = (typeof checks)[Kind][number]

/** The counters for one check on one endpoint. */
export interface CheckCount {
  readonly kind: Kind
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
  /** How often `/health` succeeded. */
  successes = 0
  failures = 0
  readonly counts: readonly CheckCount[] = (['livez', 'readyz'] as const).flatMap((kind) =>
    checks[kind].map((name) => ({ kind, name, success: 0, error: 0, healthy: true })),
  )
  private readonly etcd: Parts
  private readonly checks: Readonly<Record<CheckName, Check>>

  constructor(etcd: Parts) {
    this.etcd = etcd
    this.checks = {
      non_learner: async () => (etcd.member.isLearner ? 'not supported for learner' : undefined),
      data_corruption: async () => this.corruption(),
      // A restart does not help a member that waits for its peers, so that must not fail `/livez`.
      serializable_read: async (kind) => (kind === 'livez' ? this.stopped() : this.serializableRead()),
      linearizable_read: async () => this.linearizableRead(),
    }
  }

  /** Serves the request and returns true if its path is a health endpoint. */
  serve(exchange: Exchange): boolean {
    const [, page = '', checkName, ...more] = exchange.path.split('/')
    const serveGet = (respond: () => Promise<void>): void => onlyGet(exchange, () => exchange.guard(respond))

    if (page === 'health' && checkName === undefined) {
      serveGet(async () => this.serveHealth(exchange))
      return true
    }
    if (page !== 'livez' && page !== 'readyz') return false

    // `/readyz` runs all its checks, and `/readyz/NAME` runs one.
    const check = checks[page].find((name) => name === checkName)
    if (checkName === undefined) serveGet(async () => this.serveChecks(exchange, page))
    else if (check !== undefined && more.length === 0) serveGet(async () => this.serveChecks(exchange, page, [check]))
    else answerNotFound(exchange)
    return true
  }

  private async serveHealth(exchange: Exchange): Promise<void> {
    const { query } = exchange
    const serializable = query.get('serializable') === 'true'
    const reason = (await this.findProblem(serializable, query.getAll('exclude'))) ?? ''

    const healthy = reason === ''
    if (healthy) this.successes++
    else this.failures++

    const text = JSON.stringify({ health: String(healthy), reason })
    if (healthy) answer(exchange, 200, 'text/plain; charset=utf-8', text)
    else answerText(exchange, 503, `${text}\n`)
  }

  /** The check behind `/health`. With `serializable`, it needs no leader. `excluded` names the alarms to ignore. */
  private async findProblem(serializable: boolean, excluded: readonly string[]): Promise<Finding> {
    const alarm = this.etcd.member.alarms().find((name) => !excluded.includes(name))
    if (alarm !== undefined) return `ALARM ${alarm}`

    const { problem } = this.etcd.leader
    if (!serializable && problem !== undefined) return problem
    if (!serializable && !this.etcd.leader.isPresent) return 'RAFT NO LEADER'

    const failed = serializable ? this.stopped() : await this.linearizableRead()
    return failed === undefined ? undefined : `RANGE ERROR:${failed}`
  }

  private async serveChecks(exchange: Exchange, kind: Kind, names: readonly CheckName[] = checks[kind]): Promise<void> {
    const excluded = exchange.query.getAll('exclude')
    const selected = names.filter((name) => !excluded.includes(name))
    const findings = await Promise.all(selected.map(async (name) => this.runCheck(kind, name)))

    const lines = selected.map((name, i) =>
      findings[i] === undefined ? `[+]${name} ok\n` : `[-]${name} failed: ${findings[i]}\n`,
    )
    const report = lines.join('')
    const hasFailure = findings.some((finding) => finding !== undefined)
    if (hasFailure) answerText(exchange, 503, `${report}\n`)
    else answerText(exchange, 200, exchange.query.has('verbose') ? `${report}ok\n` : 'ok\n')
  }

  private async runCheck(kind: Kind, name: CheckName): Promise<Finding> {
    const finding = await this.checks[name](kind)

    const count = this.counts.find((candidate) => candidate.kind === kind && candidate.name === name)
    assert(count !== undefined, 'every check is counted')
    count.healthy = finding === undefined
    if (count.healthy) count.success++
    else count.error++
    return finding
  }

  /** Fails during a CORRUPT alarm, and while this member's data is being repaired. */
  private corruption(): Finding {
    if (this.etcd.member.alarms().includes('CORRUPT')) return 'alarm activated: CORRUPT'

    const { status, repairWaitsFor } = this.etcd.member.replica
    if (!status.repairing) return undefined
    const wait = repairWaitsFor === undefined ? '' : `, and is waiting for ${repairWaitsFor}`
    return repairRefusal + wait
  }

  /** A member is live as long as it runs and has not been removed. */
  private stopped(): Finding {
    return this.etcd.member.replica.isRemoved ? 'this member was removed from the cluster' : undefined
  }

  /** A member refuses even local reads while it cannot tell which permissions are in force. */
  private async serializableRead(): Promise<Finding> {
    const { member } = this.etcd
    const stopped = this.stopped()
    if (stopped !== undefined || member.knowsPermissions) return stopped

    // A client's call also makes the member try this first.
    await new Promise<void>((resolve) => tryToCatchUp(member, resolve))
    if (member.knowsPermissions) return undefined
    return member.replica.status.repairing ? repairRefusal : catchUpRefusal
  }

  /**
   * Reads as a client would. Checks `isServing` first: on an idle cluster, the read succeeds even if apply is stuck.
   */
  private async linearizableRead(): Promise<Finding> {
    const { member, leader } = this.etcd
    if (!leader.isServing) return leader.problem ?? timedOut.message

    return new Promise((resolve) =>
      member.read(
        () => resolve(undefined),
        (failure) => resolve(readFailure(failure)),
      ),
    )
  }
}
