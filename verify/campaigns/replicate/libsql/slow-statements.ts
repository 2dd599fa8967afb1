import { Rejected } from 'synod/internal/core'
import { GuestJob } from '../../../../packages/synod/src/libsql/transactions/guests.ts'
import { InteractiveJob } from '../../../../packages/synod/src/libsql/transactions/interactive-job.ts'
import type { Transactions } from '../../../../packages/synod/src/libsql/transactions/transactions.ts'
import { replicaOf } from '../../../../packages/synod/src/replicate/replicated.ts'
import type { SqlChange, SqlState } from '../../../../packages/synod/src/libsql/sql/contract.ts'
import { isReadOnly } from '../../../../packages/synod/src/sqlite/statements/statement-kind.ts'
import type { StartThread } from '../../../../packages/synod/src/libsql/pages/threads/worker-port.ts'
import type { SimulatedReplicas } from '../../../../packages/synod/src/testing/replicas/simulated-replicas.ts'
import type { AimedFaults } from './aimed-faults.ts'
import type { LibsqlChecks } from './history.ts'
import { ampleTimeLimit } from './limits.ts'
import { simulatedThreads, type StatementTiming } from './simulated-threads.ts'

/** A member that is blocked for this long would lose its leadership, or the write lock. */
const slowMs = 200
/** One statement in this many is slow during the faults, and one write in that many afterward. */
const statementsPerSlowOne = { duringFaults: 20, afterward: 50 }
/** One slow write in this many meets a fault. */
const slowWritesPerFault = 2
/** During the faults, an operator stops one write on a thread in this many. Few guests run there. */
const writesPerStop = { slowOrGuest: 3, other: 40 }

export const stopByOperator = 'an operator has stopped it'

/** What slow statements need of their trial. */
interface TrialAccess {
  readonly replicas: SimulatedReplicas<SqlState, unknown, unknown>
  readonly aimedFaults: AimedFaults
  readonly checks: LibsqlChecks
  callerOf(member: string): { readonly transactions: Transactions<SqlState, SqlChange> }
}

/** Gives the members threads, and chooses how long each statement takes there. */
export class SlowStatements {
  readonly startThread: StartThread
  /** The members are built before their trial. */
  private readonly trial: () => TrialAccess
  private planned: { readonly sql: string; readonly milliseconds: number } | undefined

  constructor(trial: () => TrialAccess) {
    this.trial = trial
    this.startThread = simulatedThreads({
      sleep: async (milliseconds) => trial().replicas.sleep(milliseconds),
      timingOf: (sql) => this.timingOf(sql),
    })
  }

  private timingOf(sql: string): StatementTiming {
    const { replicas } = this.trial()
    const stop = replicas.choose(4) === 0 ? 'never' : 'at once'
    return { milliseconds: this.durationOf(sql), runsFirst: replicas.choose(2) === 0, stop }
  }

  /** Makes the next run of this statement take that long. */
  plan(sql: string, milliseconds: number): void {
    this.planned = { sql, milliseconds }
  }

  private durationOf(sql: string): number {
    const { checks } = this.trial()
    const isQuery = isReadOnly(sql)
    checks.count(isQuery ? 'queries on threads' : 'writes and commits on threads')

    const milliseconds = this.takePlanned(sql) ?? this.randomDuration(isQuery)
    if (milliseconds >= slowMs) checks.count(isQuery ? 'slow queries' : 'slow writes')
    if (milliseconds >= slowMs && !isQuery) this.mayStrikeHolder()
    if (!isQuery) void this.mayStopWithin(milliseconds)
    return milliseconds
  }

  /** The stop may also come just after the statement, and then hits its commit, or the next job. */
  private async mayStopWithin(milliseconds: number): Promise<void> {
    const trial = this.trial()
    const { replicas, aimedFaults, checks } = trial
    const openJobOf = (member: string): unknown => trial.callerOf(member).transactions['scheduler']['open']

    if (!aimedFaults.isEnabled) return
    const hasGuest = replicas.members.some((member) => openJobOf(member) instanceof GuestJob)
    const rarity = milliseconds >= slowMs || hasGuest ? writesPerStop.slowOrGuest : writesPerStop.other
    if (replicas.choose(rarity) !== 0) return

    await replicas.sleep(replicas.choose(milliseconds + 2))
    if (!aimedFaults.isEnabled) return

    for (const member of replicas.members) {
      const { transactions } = trial.callerOf(member)
      const job = transactions['scheduler']['open']
      if (job?.phase !== 'open' || job.exclusive !== undefined) continue

      if (job instanceof GuestJob) checks.count('stops of a forwarded write on the thread of the leader')
      else checks.count(`stops by an operator, of a ${job instanceof InteractiveJob ? 'transaction' : 'single write'}`)
      transactions.stopOpenJob(new Rejected(stopByOperator, { code: 'aborted' }))
    }
  }

  private takePlanned(sql: string): number | undefined {
    const { planned } = this
    if (planned?.sql !== sql) return undefined

    this.planned = undefined
    return planned.milliseconds
  }

  private randomDuration(isQuery: boolean): number {
    const { replicas, aimedFaults } = this.trial()
    const usualMs = replicas.choose(4) === 0 ? replicas.choose(10) : 0

    if (aimedFaults.isEnabled) {
      const isSlow = replicas.choose(statementsPerSlowOne.duringFaults) === 0
      const extraMsMax = replicas.choose(4) === 0 ? 1.5 * ampleTimeLimit : slowMs
      return isSlow ? slowMs + replicas.choose(extraMsMax) : usualMs
    }

    // Some transactions await a query, and must now end within their time limit.
    const isSlow = !isQuery && replicas.choose(statementsPerSlowOne.afterward) === 0
    return isSlow ? slowMs : usualMs
  }

  /** A holder that is cut off loses the lock, and must then apply the others' runs while its statement still runs. */
  private mayStrikeHolder(): void {
    const { replicas, aimedFaults, checks } = this.trial()
    const holdsLock = (member: string): boolean =>
      replicaOf(replicas.replica(member)).machine.state.writeLock.holder?.member === member

    const holder = replicas.members.find(holdsLock)
    const isStruck = holder !== undefined && aimedFaults.mayStrike(holder, slowWritesPerFault)
    if (isStruck) checks.count('faults during a slow write')
  }
}
