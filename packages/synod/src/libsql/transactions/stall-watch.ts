import type { Logger } from '../../core/index.ts'
import type { MachineState } from '../../machine/index.ts'
import type { Alarm } from '../../replicate/base/alarm.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'
import { nameOf } from '../../replicate/base/names.ts'
import type { ExclusiveWork } from './exclusive-work.ts'
import type { Scheduler } from './scheduler.ts'

interface StallWatchParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'alarm'>
  readonly machine: Pick<MachineState, 'writeLock'>
  readonly scheduler: Pick<Scheduler, 'waitsForProgram' | 'waitsForLock'>
  /** The work that has begun under the write lock, if any. */
  readonly exclusive: () => ExclusiveWork | undefined
  /** How long an ordinary transaction may keep others waiting, in milliseconds. */
  readonly transactionLimit: number
  readonly log: Logger
}

const checkPeriodMs = 1000
const firstWarningSeconds = 5
const warningPeriodSeconds = 60

const idleSetupAdvice =
  'and the writes of all members wait for it. If it awaits a call that was made outside `setup`, or a write outside ' +
  'its own open transaction, it waits for itself: let nothing use the library before `setup` has ended, and write ' +
  'through the transaction'

/**
 * Warns if a `setup` stops the cluster's writes: on its own member if it does nothing, and on the members that wait for
 * it. Time is counted in checks, so that a statement which blocks this member causes no warning.
 */
export class StallWatch {
  private readonly parts: StallWatchParts
  private readonly alarm: Alarm
  private idleSeconds = 0
  /** The `activity` of this member's setup at the last check. */
  private activity: number | undefined
  private waitedSeconds = 0
  /** The ID of the ticket for which this member waited at the last check. */
  private awaitedTicket: number | undefined

  constructor(parts: StallWatchParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.check())
  }

  /** Called whenever this member may have begun a setup, or to wait for the lock. */
  review(): void {
    const { scheduler, exclusive } = this.parts
    if (scheduler.waitsForLock || exclusive() !== undefined) this.alarm.after(checkPeriodMs)
  }

  private check(): void {
    this.checkOwnSetup()
    this.checkHolder()
    this.review()
  }

  private checkOwnSetup(): void {
    const { scheduler, exclusive, log } = this.parts
    const activity = exclusive()?.activity

    const isIdle = activity !== undefined && activity === this.activity && scheduler.waitsForProgram
    this.idleSeconds = isIdle ? this.idleSeconds + 1 : 0
    this.activity = activity

    if (isWarningDue(this.idleSeconds))
      log.warn(`\`setup\` has run no statement for ${this.idleSeconds} seconds, ${idleSetupAdvice}`)
  }

  private checkHolder(): void {
    const { member, machine, scheduler, transactionLimit, log } = this.parts
    const { holder } = machine.writeLock

    // Only the ticket for a setup or a slow statement has such terms. Any other holder passes the lock on by itself.
    const isLong = holder !== undefined && (holder.silence > 0 || holder.limit > transactionLimit)
    if (!scheduler.waitsForLock || !isLong || holder.member === member.self) {
      this.awaitedTicket = undefined
      return
    }

    this.waitedSeconds = holder.id === this.awaitedTicket ? this.waitedSeconds + 1 : 1
    this.awaitedTicket = holder.id
    if (!isWarningDue(this.waitedSeconds)) return

    const name = nameOf(holder.member, member.status.membership)
    log.warn(
      `this member has waited for the write lock for ${this.waitedSeconds} seconds, because member ${name} runs its ` +
        "`setup` or a slow statement: if that is unexpected, see that member's log, or stop it",
      { holder: name },
    )
  }
}

function isWarningDue(seconds: number): boolean {
  return seconds % warningPeriodSeconds === firstWarningSeconds
}
