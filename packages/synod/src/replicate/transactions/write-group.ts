import type { Eventual } from '../../platform/eventual.ts'
import type { Settlement, TransactionJob } from './job.ts'
import type { Groupable, WritePlan } from './transaction-source.ts'

/** A larger group would gain little, and could need a run with parts. */
const writesMax = 64
/** A write that joins a group shares its timeout, so it must not be much younger. */
const joinMs = 50

/**
 * Consecutive single writes that wait together, and so become one job. A commit of pages costs far more than a small
 * statement, and the writes of a group mostly change the same pages.
 */
export class WriteGroup<State, Change> {
  readonly plan: WritePlan<State>
  private readonly groupable: Groupable<State, Change>
  private readonly items: unknown[] = []
  private readonly callers: ((settlement: Settlement) => void)[] = []

  constructor(groupable: Groupable<State, Change>) {
    this.groupable = groupable
    this.plan = groupable.planAll(this.items)
  }

  /** `job` is this group's. */
  canTake({ key }: Groupable<State, Change>, job: TransactionJob, now: number): boolean {
    const isWaiting = !job.hasBegun && job.forwardings === 0 && job.phase !== 'ended' && now - job.waitingSince < joinMs
    return isWaiting && key === this.groupable.key && this.items.length < writesMax
  }

  add(item: unknown, conclude: (settlement: Settlement) => void): void {
    this.items.push(item)
    this.callers.push(conclude)
  }

  /** Returns the result of each write. */
  readonly work = (change: Change): Eventual<readonly unknown[]> => this.groupable.runAll(change, this.items)

  readonly conclude = (settlement: Settlement): void => {
    for (const [at, conclude] of this.callers.entries())
      conclude('error' in settlement ? settlement : { result: (settlement.result as readonly unknown[])[at] })
  }
}
