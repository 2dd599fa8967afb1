import type { Milliseconds } from '../../core/index.ts'
import type { MemberCore } from '../member-core.ts'

type Core = Pick<MemberCore, 'options' | 'status' | 'links'>

/** The extra time for a commit while a link is busy. The largest default command takes 12 seconds at 10 Mbit/s. */
const transferMax: Milliseconds = 15_000

/**
 * Measures how long a leader has waited for its next commit, so that `Leadership` can replace one that is stuck. It
 * counts checks instead of reading the clock, so a pause of the process counts once.
 */
export class CommitWatch {
  private readonly core: Core
  private readonly interval: Milliseconds
  /** A sum of indexes at the last check. It changes with any progress. */
  private progress = 0
  /** The checks without progress. */
  private stalledChecks = 0
  /** How many of those found a link in the middle of a long transfer. */
  private transferChecks = 0

  constructor(core: Core, interval: Milliseconds) {
    this.core = core
    this.interval = interval
  }

  /** The time without progress that no long transfer explains. */
  get waited(): Milliseconds {
    return (this.stalledChecks - this.transferChecks) * this.interval
  }

  restart(): void {
    this.stalledChecks = 0
    this.transferChecks = 0
  }

  /** Called once per interval. Progress is a commit, or a voter that gets closer to the first uncommitted entry. */
  check(): void {
    const { status } = this.core
    const { decided, lastIndex, membership } = status

    // `reached` is how far a voter's log is known to go. Entries beyond the first uncommitted one are not progress.
    let progress = decided
    for (const id of [...membership.voters, ...membership.outgoing])
      progress += Math.min(status.reached?.(id) ?? 0, decided + 1)

    const isStalled = decided < lastIndex && progress === this.progress
    this.progress = progress
    if (!isStalled) {
      this.restart()
      return
    }

    this.stalledChecks++
    if (this.stalledChecks > 1 && this.isWaitingForTransfer()) this.transferChecks++
  }

  /**
   * Whether a link to a voter is still carrying entries. A successor would have to send those again. The wait is
   * limited, because the link may be broken.
   */
  private isWaitingForTransfer(): boolean {
    const { status, links } = this.core
    const { voters, outgoing } = status.membership
    if (this.transferChecks * this.interval >= transferMax) return false

    // `backlog` is how long the oldest message with entries has been in transit on the link.
    return [...voters, ...outgoing].some((id) => links.backlog(id) > links.roundTrip(id) + this.interval)
  }
}
