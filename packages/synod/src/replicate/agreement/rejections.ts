import { isError } from '../../core/index.ts'
import type { Thrown } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../alarm.ts'
import type { LocalMember } from '../local-member.ts'
import type { Signals } from '../signals.ts'
import { membersWithout } from '../upgrade/features.ts'
import type { OutcomeGuard } from './outcome-guard.ts'

interface RejectionsParts {
  readonly member: Pick<LocalMember, 'status' | 'refusal' | 'alarm' | 'enter' | 'submit' | 'waitFor'>
  readonly guard: OutcomeGuard
  readonly signals: Signals
}

/** How often the guard gets to sync its file and to review a wait, while it has either to do. */
const maintainEveryMs = 100

/**
 * Does for the `OutcomeGuard` what must happen outside the member: sends its votes on rejected commands, calls its
 * periodic maintenance, and lets callers wait until a rejection is final.
 */
export class Rejections {
  private readonly parts: RejectionsParts
  private readonly voting: Alarm
  private readonly maintenance: Alarm
  private isSending = false
  private isMaintenanceDue = false

  constructor(parts: RejectionsParts) {
    this.parts = parts
    this.voting = parts.member.alarm(() => void this.sendVotes())
    this.maintenance = parts.member.alarm(() => this.maintain())

    const { guard, signals } = parts
    signals.noteDecided.on(({ index, origin, note }) => {
      if (note.type === 'votes') guard.decided(index, origin, note)
    })
    signals.votesChanged.on(this.voting.soon)
    signals.applied.on(() => this.scheduleMaintenance())
  }

  /** Resolves with true once no restart or change of `apply` can revive the command, or with false if that stays unknown. */
  async isFinal(thrown: Thrown, until: number): Promise<boolean> {
    const { member, guard } = this.parts
    await member.waitFor(() => guard.verdictOn(thrown) !== 'pending' || this.hasOldVoter, until)

    const verdict = guard.verdictOn(thrown)
    return verdict === 'rejected' || (this.hasOldVoter && verdict !== 'applied' && member.refusal === undefined)
  }

  /**
   * Whether a voter runs a release without the feature `notes`. It never votes on commands, so a majority might not
   * form, and `isFinal` then goes by this member's own outcome.
   */
  private get hasOldVoter(): boolean {
    const { membership } = this.parts.member.status
    return membersWithout('notes', membership).some((member) => membership.voters.includes(member))
  }

  /** Puts the guard's votes into the log, one note at a time, until it has no more. */
  private async sendVotes(): Promise<void> {
    const { member, guard } = this.parts
    if (this.isSending) return

    this.isSending = true
    for (let votes = guard.votes(); votes !== undefined; votes = guard.votes()) {
      const submitted = await member.submit(votes)
      if (isError(submitted)) {
        this.voting.after(retryMs)
        break
      }
    }
    this.isSending = false
  }

  private scheduleMaintenance(): void {
    if (this.isMaintenanceDue) return
    this.isMaintenanceDue = true
    this.maintenance.after(maintainEveryMs)
  }

  private maintain(): void {
    const { member, guard } = this.parts
    this.isMaintenanceDue = false

    member.enter(() => guard.maintain())
    if (guard.needsMaintenance) this.scheduleMaintenance()
  }
}
