import type { Index } from '../../core/index.ts'
import type { Member } from '../../member/index.ts'
import type { Signals } from './signals.ts'

/**
 * Notices when a member that has just started has caught up: it has applied everything that was committed before its
 * start. Either of two things proves that:
 *
 * - A read or an operation of this member has completed. `LocalMember` then calls `markCaughtUp`.
 * - A quorum has confirmed a commit index since the start, and the member has applied the log up to there.
 *
 * This class then emits `progressed`, so that the replica reviews whether it can begin to serve calls.
 */
export class CatchUp {
  isComplete = false
  private readonly member: Pick<Member<unknown, unknown, unknown>, 'reads' | 'applied'>
  private readonly signals: Signals
  /** The first commit index that a quorum has confirmed. */
  private target: Index | undefined

  constructor(member: CatchUp['member'], signals: Signals) {
    this.member = member
    this.signals = signals

    signals.ticked.on(() => this.followHealthCheck())
  }

  /**
   * Checks for the second proof after each of the member's ticks. The member's health check already has a quorum
   * confirm the commit index regularly, so this uses those confirmations. A read of its own would stay in flight while
   * there is no quorum, and would keep the member from closing.
   */
  private followHealthCheck(): void {
    if (this.isComplete) return

    const { confirmations } = this.member.reads
    if (confirmations.count > 0) this.target ??= confirmations.index
    if (this.target !== undefined && this.member.applied >= this.target) this.markCaughtUp()
  }

  markCaughtUp(): void {
    if (this.isComplete) return
    this.isComplete = true
    this.signals.progressed.emit()
  }
}
