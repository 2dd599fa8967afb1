import type { Eventual } from '../../platform/eventual.ts'
import type { JobParts, Settlement } from './job.ts'
import { SingleWrite } from './single-write.ts'
import type { Groupable } from './transaction-source.ts'

/** A larger group would gain little, and might not fit into a run without parts, or into the leader's answer. */
const weightMax = 64
/** A write that joins a group shares its timeout. While that is running, the write must not be much younger. */
const joinMs = 50

/**
 * Single writes that wait together, and so become one job. A commit of pages costs far more than a small statement, and
 * the writes of a group mostly change the same pages.
 */
export class WriteGroup<State, Change> {
  readonly job: SingleWrite<Change>
  private readonly parts: JobParts
  private readonly items: unknown[] = []
  private readonly callers: ((settlement: Settlement) => void)[] = []
  private weight = 0

  /** The group is empty at first. `first` is the write that will be added first. */
  constructor(parts: JobParts, order: number, first: Groupable<State, Change>) {
    const work = (change: Change): Eventual<readonly unknown[]> => first.runAll(change, this.items)
    const withdrawRunning = (reason: Error): boolean => first.withdrawRunning(this.items, reason)
    const write = { work, needsLock: false, plan: first.planAll(this.items), isGroup: true, withdrawRunning }

    this.parts = parts
    this.job = new SingleWrite(parts, order, write, (settlement) => this.conclude(settlement))
  }

  get size(): number {
    return this.items.length
  }

  canTake({ weight }: Groupable<State, Change>): boolean {
    const { job, parts } = this
    const isWaiting = !job.hasBegun && job.forwardings === 0 && job.phase !== 'ended'
    if (!isWaiting || this.weight + weight > weightMax) return false

    // The time for which a job waits for others does not count toward its timeout.
    const waitsForOtherJobs = job.phase === 'waiting' && parts.hasQuorum()
    return waitsForOtherJobs || parts.now() - job.waitingSince < joinMs
  }

  add({ item, weight }: Groupable<State, Change>, conclude: (settlement: Settlement) => void): void {
    this.items.push(item)
    this.callers.push(conclude)
    this.weight += weight
    this.job.assessAgain()
  }

  /** The job's result has the result of each write. */
  private conclude(settlement: Settlement): void {
    for (const [at, conclude] of this.callers.entries())
      conclude('error' in settlement ? settlement : { result: (settlement.result as readonly unknown[])[at] })
  }
}
