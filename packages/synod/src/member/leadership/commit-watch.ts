import type { Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../base/member-core.ts'

type Core = Pick<MemberCore, 'options' | 'status' | 'links'>

/** The most extra time that a busy link can earn. The largest default batch takes 12 seconds at 10 Mbit/s. */
const transferTimeMax: Milliseconds = 15_000

/**
 * Measures how long a leader has been waiting for its next commit, so that a leader that is stuck can be replaced.
 *
 * The owner calls `check` once per `interval`. The wait is measured by counting those checks and not with the clock, so
 * that a long pause of the whole process counts as only one interval.
 */
export class CommitWatch {
  private readonly core: Core
  private readonly interval: Milliseconds
  /** The result of `measureProgress` at the last check. */
  private lastProgress = 0
  /** The number of consecutive checks that found no progress. */
  private stalledChecks = 0
  /** How many of the stalled checks are excused, because a link was still transferring entries. */
  private excusedChecks = 0

  constructor(core: Core, interval: Milliseconds) {
    this.core = core
    this.interval = interval
  }

  /** The time without progress, less the time that a long transfer explains. */
  get waited(): Milliseconds {
    return (this.stalledChecks - this.excusedChecks) * this.interval
  }

  restart(): void {
    this.stalledChecks = 0
    this.excusedChecks = 0
  }

  check(): void {
    const { decided, lastIndex } = this.core.status
    const progress = this.measureProgress()
    const hasUncommittedEntries = decided < lastIndex
    const isStalled = hasUncommittedEntries && progress === this.lastProgress
    this.lastProgress = progress

    if (!isStalled) {
      this.restart()
      return
    }

    // The first stalled check always counts, and the later ones may be excused. So during a long transfer, `waited`
    // stays at one interval, until the excused time reaches `transferTimeMax`.
    this.stalledChecks++
    if (this.stalledChecks > 1 && this.isWaitingForTransfer()) this.excusedChecks++
  }

  /**
   * Returns a number that grows when an entry is committed, or when a voter gets closer to the first uncommitted entry.
   * It is the commit index (`decided`) plus the last index that each voter is known to have (`reached`). Entries after
   * the first uncommitted one are not counted, because they do not bring the next commit any closer.
   *
   * For example, with a commit index of 10 and voters at 15, 10 and 7, the result is 10 + 11 + 10 + 7.
   */
  private measureProgress(): number {
    const { status } = this.core
    const { decided, membership } = status

    let progress = decided
    // During a membership change, the `outgoing` voters take part too.
    for (const id of [...membership.voters, ...membership.outgoing]) {
      progress += Math.min(status.reached?.(id) ?? 0, decided + 1)
    }
    return progress
  }

  /**
   * Whether a link to a voter is still carrying entries. Replacing the leader would not help then, because its
   * successor would have to send them again. The excuse is limited in time, because the link may be broken.
   */
  private isWaitingForTransfer(): boolean {
    const { status, links } = this.core
    const { voters, outgoing } = status.membership
    if (this.excusedChecks * this.interval >= transferTimeMax) return false

    // One round trip is normal, so a link counts as busy only if its oldest message has taken a whole interval longer
    // than that.
    return [...voters, ...outgoing].some((id) => links.backlog(id) > links.roundTrip(id) + this.interval)
  }
}
