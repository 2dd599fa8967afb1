import { isError } from '../../core/index.ts'
import type { Thrown } from '../../machine/index.ts'
import { retryMs, type Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { OutcomeGuard } from './outcome-guard.ts'

interface RejectionsParts {
  readonly member: Pick<LocalMember, 'alarm' | 'enter' | 'submit' | 'waitFor'>
  readonly guard: OutcomeGuard
  readonly signals: Signals
}

/** How often the guard's `maintain` is called, which syncs its file of outcomes, and ends a wait that is overdue. */
const maintainEveryMs = 100

/**
 * When `apply` throws, the command is rejected. Members with different code may disagree about that, so they vote on it
 * through the log. The result of a vote is the command's _verdict_: `rejected` or `applied`. The `OutcomeGuard` counts
 * the votes, but it is synchronous and cannot send anything.
 *
 * This class does the asynchronous part: it sends the guard's votes, calls its periodic maintenance, and lets a caller
 * wait until a rejection is final.
 */
export class Rejections {
  private readonly parts: RejectionsParts
  private readonly voteAlarm: Alarm
  private readonly maintenanceAlarm: Alarm
  private isSending = false
  private isMaintenanceScheduled = false

  constructor(parts: RejectionsParts) {
    this.parts = parts
    this.voteAlarm = parts.member.alarm(() => void this.sendVotes())
    this.maintenanceAlarm = parts.member.alarm(() => this.maintain())

    // Votes from the log go to the guard, and the guard's own new votes go into the log.
    const { guard, signals } = parts
    signals.noteDecided.on(({ index, origin, note }) => {
      if (note.type === 'votes') guard.decided(index, origin, note)
    })
    signals.votesChanged.on(this.voteAlarm.soon)
    signals.applied.on(() => this.scheduleMaintenance())
  }

  /**
   * Waits for the vote on the command that has thrown this error, at most until the time `until`. Returns true if the
   * command stays rejected even after a restart or a change of `apply`, and false if it may yet count as applied.
   */
  async isFinal(thrown: Thrown, until: number): Promise<boolean> {
    const { member, guard } = this.parts
    await member.waitFor(() => guard.verdictOn(thrown) !== 'pending', until)

    // The verdict may still be `pending`. It is `unknown` if a snapshot has covered the command, so that this member may
    // never see the votes.
    return guard.verdictOn(thrown) === 'rejected'
  }

  /** Puts the guard's votes into the log, one note at a time, until it has no more. */
  private async sendVotes(): Promise<void> {
    const { member, guard } = this.parts
    if (this.isSending) return

    this.isSending = true
    for (let votes = guard.votes(); votes !== undefined; votes = guard.votes()) {
      const submitted = await member.submit(votes)
      if (isError(submitted)) {
        this.voteAlarm.after(retryMs)
        break
      }
    }
    this.isSending = false
  }

  private scheduleMaintenance(): void {
    if (this.isMaintenanceScheduled) return
    this.isMaintenanceScheduled = true
    this.maintenanceAlarm.after(maintainEveryMs)
  }

  private maintain(): void {
    const { member, guard } = this.parts
    this.isMaintenanceScheduled = false

    // Maintenance may resume or halt the member, which is allowed only during one of its events.
    member.enter(() => guard.maintain())
    if (guard.needsMaintenance) this.scheduleMaintenance()
  }
}
