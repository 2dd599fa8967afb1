import { Rejected } from '../../core/index.ts'
import type { RunningStatement } from '../../replicate/admin/running-statements.ts'
import { nameOf } from '../../replicate/base/names.ts'
import type { Replica } from '../../replicate/replica.ts'
import { withoutLiterals } from '../../sqlite/statements/without-literals.ts'
import type { SqlState, StatementsInProgress } from '../sql/contract.ts'
import type { Transactions } from '../transactions/transactions.ts'

export type OpenJobSource = Pick<Transactions<unknown, unknown>, 'openJob' | 'stopOpenJob'>

interface Work {
  /** The object that stands for the statement for as long as its ID is valid. */
  readonly owner: object
  readonly kind: 'query' | 'write' | 'transaction' | 'idle transaction'
  readonly ms: number
  readonly sql: string
  readonly stop: (reason: Rejected) => void
}

/**
 * Lists and stops this member's statements. Any that takes longer than a millisecond is a query on a thread or belongs
 * to the open job, so nothing is recorded until somebody asks.
 */
export class OwnStatements {
  private readonly replica: Replica
  private readonly transactions: OpenJobSource
  /** They are random, so that an ID from before a restart stops nothing. */
  private readonly ids = new WeakMap<object, string>()

  constructor(replica: Replica, transactions: OpenJobSource) {
    this.replica = replica
    this.transactions = transactions
  }

  list(): RunningStatement[] {
    return this.allWork().map((work) => this.describe(work))
  }

  /** Returns the statement that it has stopped, if there is one. Call it outside the member. */
  stop(id: string): RunningStatement[] {
    const work = this.allWork().find(({ owner }) => this.ids.get(owner) === id)
    if (work === undefined) return []

    const what = work.kind === 'idle transaction' ? 'transaction' : work.kind
    work.stop(new Rejected(`an operator has stopped this ${what}, and it has changed nothing`, { code: 'aborted' }))
    this.replica.parts.log.info('an operator has stopped a statement', { ...this.describe(work) })
    return [this.describe(work)]
  }

  private allWork(): Work[] {
    const state = this.replica.machine.state.storage.state as SqlState
    const inProgress = state.inProgress?.()
    if (inProgress === undefined) return []

    const queries = inProgress.queries.map((query): Work => ({ ...query, kind: 'query' }))
    return [...this.openWork(inProgress.write), ...queries]
  }

  private openWork({ sql = '', context }: StatementsInProgress['write']): Work[] {
    const { transactions } = this
    const open = transactions.openJob
    if (open === undefined) return []

    const { job, ms, isTransaction } = open
    const stop = (reason: Rejected): void => transactions.stopOpenJob(reason)
    if (isTransaction) return [{ owner: job, kind: job.isRunning ? 'transaction' : 'idle transaction', ms, sql, stop }]

    // A job may be a group. The ID of one of its writes must not stop the next, which has another caller.
    return [{ owner: context ?? job, kind: 'write', ms, sql, stop }]
  }

  private describe({ owner, kind, ms, sql }: Work): RunningStatement {
    const id = this.ids.get(owner) ?? this.newId()
    this.ids.set(owner, id)
    return { id, kind, seconds: Math.round(ms) / 1000, sql: withoutLiterals(sql) }
  }

  private newId(): string {
    const { local: member, parts } = this.replica
    const digits = Math.floor(parts.host.random() * 2 ** 32).toString(16)
    return `${nameOf(member.self, member.status.membership)}:${digits.padStart(8, '0')}`
  }
}
