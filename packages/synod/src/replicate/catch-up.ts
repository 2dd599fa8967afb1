import type { Index } from '../core/index.ts'
import type { MachineMember } from './local-member.ts'
import type { Signals } from './signals.ts'

/**
 * Notices when a member that has just started has applied everything that was committed before its start. Either of two
 * things shows that: a read or an operation has completed, or the member has applied the first commit index that a
 * quorum has confirmed. The signal `progressed` then lets the replica leave the state `catchingUp`.
 */
export class CatchUp {
  isComplete = false
  private readonly member: Pick<MachineMember, 'reads' | 'applied'>
  private readonly signals: Signals
  /** The first commit index that a quorum has confirmed. */
  private target: Index | undefined

  constructor(member: CatchUp['member'], signals: Signals) {
    this.member = member
    this.signals = signals

    signals.ticked.on(() => this.followHealthCheck())
    signals.completed.on(() => this.complete())
  }

  /**
   * Takes the target from the member's health check, which confirms the commit index as a read does. A separate read
   * would keep a member without a quorum from closing.
   */
  private followHealthCheck(): void {
    if (this.isComplete) return

    const { confirmations } = this.member.reads
    if (confirmations.count > 0) this.target ??= confirmations.index
    if (this.target !== undefined && this.member.applied >= this.target) this.complete()
  }

  private complete(): void {
    if (this.isComplete) return
    this.isComplete = true
    this.signals.progressed.emit()
  }
}
