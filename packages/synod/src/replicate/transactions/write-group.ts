import type { Settlement, TransactionJob } from './job.ts'
import type { Groupable } from './transaction-source.ts'

interface GroupedWrite<Change> {
  readonly work: (change: Change) => unknown
  readonly item: unknown
  readonly conclude: (settlement: Settlement) => void
}

/** A larger group would gain little, and could need a run with parts. */
const writesMax = 64
/** A write that joins a group shares its timeout, so it must not be much younger. */
const joinMs = 50

/**
 * Consecutive single writes that wait together, and so become one job. A commit of pages costs far more than a small
 * statement, and the writes of a group mostly change the same pages.
 */
export class WriteGroup<Change> {
  private readonly groupable: Groupable<Change>
  private readonly writes: GroupedWrite<Change>[] = []

  constructor(groupable: Groupable<Change>) {
    this.groupable = groupable
  }

  /** `job` is this group's. */
  canTake({ key }: Groupable<Change>, job: TransactionJob, now: number): boolean {
    const isWaiting = !job.hasBegun && job.phase !== 'ended' && now - job.waitingSince < joinMs
    return isWaiting && key === this.groupable.key && this.writes.length < writesMax
  }

  add(write: GroupedWrite<Change>): void {
    this.writes.push(write)
  }

  /** Returns the result of each write. */
  readonly work = (change: Change): readonly unknown[] => {
    const { writes } = this
    if (writes.length === 1) return writes.map(({ work }) => work(change))

    return this.groupable.runAll(
      change,
      writes.map(({ item }) => item),
    )
  }

  readonly conclude = (settlement: Settlement): void => {
    for (const [at, { conclude }] of this.writes.entries())
      conclude('error' in settlement ? settlement : { result: (settlement.result as readonly unknown[])[at] })
  }
}
