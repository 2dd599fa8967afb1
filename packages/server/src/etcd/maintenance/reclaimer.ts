import type { LocalMember } from '../local-member.ts'
import type { QuotaUsage } from './quota-usage.ts'

/** A page of the store's log holds up to 1,024 changes. A step frees only a few, because it blocks all requests. */
const pagesPerStep = 2

/**
 * Frees the revisions that a compaction has made obsolete, in one step per tick of the event loop. The store itself
 * frees only a little after each command, and commands may be rare.
 *
 * Nothing can be freed while a reader, such as a backup, has pinned the revision log. The steps then only measure the
 * obsolete revisions, which do not count against the quota. After that they stop, until `run` is called again.
 */
export class Reclaimer {
  private readonly member: LocalMember
  private readonly usage: QuotaUsage
  private nextStep: NodeJS.Immediate | undefined

  constructor(member: LocalMember, usage: QuotaUsage) {
    this.member = member
    this.usage = usage
  }

  /** Does the first step now, and the others later. Does nothing if the steps are already running. */
  run(): void {
    if (this.nextStep === undefined) this.step()
  }

  stop(): void {
    clearImmediate(this.nextStep)
    this.nextStep = undefined
  }

  private step(): void {
    const { store } = this.member
    // `measure` and `reclaim` each do one step of work, and return true if they have more to do.
    //
    // 1. Measuring comes first. Nothing is freed until it has finished, because that would change what it measures.
    // 2. Then pages are freed. While the log is pinned, `reclaim` can make no progress, so the steps stop.
    const hasMore = this.usage.measure() || (store.reclaim(pagesPerStep) && !store.log.pinned)
    this.nextStep = hasMore ? setImmediate(() => this.step()) : undefined
  }
}
