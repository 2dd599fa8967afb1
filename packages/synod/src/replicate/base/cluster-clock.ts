import type { Logger, NodeId } from '../../core/index.ts'
import type { ClockNote } from '../../machine/index.ts'
import type { Alarm } from './alarm.ts'
import { ClockCheck, lagMaxMs, toleranceMs, type ClockChoice, type Offset } from './clock-check.ts'
import type { LocalMember } from './local-member.ts'
import type { MemberHost } from './member-host.ts'
import type { Signals } from './signals.ts'

/** How long the result of a check stays valid, depending on whether it is certain or only a guess. */
const validForMs = { certain: 600_000, guess: 10_000 }

interface ClockParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'electionTimeout' | 'alarm' | 'submit'>
  readonly host: Pick<MemberHost, 'now' | 'wallClock' | 'random'>
  /** `clock` is the cluster's time, as the replicated state has it. */
  readonly machine: { readonly clock: number; readonly collectsTimeReports: boolean }
  readonly signals: Signals
  readonly log: Logger
}

/** What a check has found. */
interface CheckResult {
  /**
   * This member's wall clock minus its monotonic clock, during the check. That difference stays the same as time
   * passes, so if it changes, the wall clock has jumped.
   */
  readonly ownOffset: Offset
  /** What to add to this member's wall clock to get the time for commands. */
  readonly correction: number
  readonly expiresAt: number
  /** False if the result is only a guess. */
  readonly isCertain: boolean
}

/**
 * Provides the time for this member's commands. The cluster's time never goes back, so a single command from a clock
 * that is far ahead would do lasting harm. A member therefore proposes only a time that a majority of the voters has
 * reached. If the clocks of three voters show 12:09, 12:05 and 12:00, the latest such time is 12:05.
 *
 * To learn that time, it runs a _check_: before its first command, when the last result has expired, and after its own
 * clock jumps. It puts a `clock` note (a message to the other members) into the log, and each voter responds with a
 * note that has its time. If the majority has a different time, this member corrects its own by the difference.
 *
 * Under PBFT, the rule `agreedTime` takes the choice away from the proposer. This class then only responds to requests.
 */
export class ClusterClock {
  /** The time at the last successful call of `read`. */
  reading = 0
  private readonly parts: ClockParts
  private readonly alarm: Alarm
  /** The initial value has expired, so the first `read` needs a check. */
  private lastResult: CheckResult = { ownOffset: 0, correction: 0, expiresAt: -Infinity, isCertain: false }
  /** The check in progress. */
  private check: ClockCheck | undefined
  /** The ID of each peer's newest request that has no response yet. */
  private readonly requests = new Map<NodeId, number>()
  private isResponding = false

  constructor(parts: ClockParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())

    parts.signals.noteDecided.on(({ origin, note }) => {
      if (note.type === 'clock') this.onClockNote(origin, note)
    })
  }

  /** Stores the time in `reading`, and returns true. If a check is needed first, begins one and returns false. */
  read(): boolean {
    const { host, member, machine } = this.parts
    if (machine.collectsTimeReports) {
      this.reading = machine.clock
      return true
    }

    const wall = host.wallClock()
    const now = host.now()
    const ownOffset = wall - now

    // A change of up to `toleranceMs`, one second, does not count as a jump.
    const hasJumped = Math.abs(ownOffset - this.lastResult.ownOffset) > toleranceMs
    if (now >= this.lastResult.expiresAt || hasJumped) {
      const isAlone = member.status.committedMembership.voters.every((voter) => voter === member.self)
      if (!isAlone) {
        if (this.check === undefined) void this.beginCheck(ownOffset)
        return false
      }
      // There are no other voters. Trust this member's clock for a short while.
      this.adopt({ ownOffset, chosenOffset: ownOffset, confidence: 'guess' })
    }

    this.reading = Math.max(0, wall + this.lastResult.correction)
    return true
  }

  /**
   * Returns the time, or undefined while a check is in progress. Unlike `read`, it keeps using a certain result after
   * it has expired. An idle cluster would otherwise write to the log just to check its clocks.
   */
  estimate(): number | undefined {
    const { host } = this.parts
    const wall = host.wallClock()
    const { ownOffset, correction, isCertain } = this.lastResult
    if (isCertain && Math.abs(wall - host.now() - ownOffset) <= toleranceMs) return wall + correction

    return this.read() ? this.reading : undefined
  }

  /**
   * Returns the time according to the last check, without beginning another. It follows the monotonic clock if the wall
   * clock has jumped since. Returns undefined before the first check.
   */
  checkedNow(): number | undefined {
    const { host } = this.parts
    const { ownOffset, correction, expiresAt } = this.lastResult
    if (expiresAt === -Infinity) return undefined

    const wall = host.wallClock()
    const steadyWall = Math.round(host.now() + ownOffset)
    const hasJumped = Math.abs(wall - steadyWall) > toleranceMs
    return Math.max(0, (hasJumped ? steadyWall : wall) + correction)
  }

  private async beginCheck(ownOffset: Offset): Promise<void> {
    const check = new ClockCheck(this.parts, ownOffset)
    this.check = check

    // `read` may have been called inside one of the member's events, where no other can begin.
    await Promise.resolve()

    // A note without a time asks the voters for theirs.
    await this.parts.member.submit({ type: 'clock', id: check.id, time: undefined })

    // The time limit for the responses, `check.waitUntil`, counts from now.
    check.startWaiting()
    this.alarm.soon()
  }

  /**
   * Handles a `clock` note from the log. One without a time is a request, and one with a time is a response. The member
   * is still processing the log here, so any further work is left to the alarm, which calls `advance`.
   */
  private onClockNote(author: NodeId, { id, time }: ClockNote): void {
    if (author === this.parts.member.self) return

    if (time === undefined) this.requests.set(author, id)
    else if (id === this.check?.id) this.check.addResponse(author, time)
    this.alarm.soon()
  }

  private advance(): void {
    if (this.requests.size > 0 && !this.isResponding) void this.respond()
    if (this.check !== undefined) this.conclude(this.check)
  }

  /** Sends this member's time to the peers that have asked for it. A peer whose response is lost asks again. */
  private async respond(): Promise<void> {
    const { host, member } = this.parts
    // Only voters respond.
    const ids = member.status.membership.voters.includes(member.self) ? [...this.requests.values()] : []
    this.requests.clear()

    this.isResponding = true
    await Promise.all(ids.map(async (id) => member.submit({ type: 'clock', id, time: host.wallClock() })))
    this.isResponding = false
    this.alarm.soon()
  }

  /** Ends the check, unless more responses may still change its result. */
  private conclude(check: ClockCheck): void {
    const choice = check.choose()
    if (choice === 'waiting') return this.alarm.at(check.waitUntil)

    this.check = undefined
    if (choice !== 'no-majority') this.adopt(choice)
    // The signal wakes those who need the time. If there is no result, their `read` begins a new check.
    this.parts.signals.clockChecked.emit()
  }

  /**
   * Stores a result: from now on, the time for commands comes from the chosen clock instead of this member's own.
   *
   * Each clock is given as an offset: its time minus `host.now()`. If this member's wall clock is five seconds ahead of
   * the chosen one, then `ownOffset` exceeds `chosenOffset` by 5,000, and the correction is -5,000.
   */
  private adopt({ ownOffset, chosenOffset, confidence }: ClockChoice): void {
    const { host, machine, log } = this.parts
    const correction = Math.round(chosenOffset - ownOffset)
    const expiresAt = host.now() + validForMs[confidence]
    this.lastResult = { ownOffset, correction, expiresAt, isCertain: confidence === 'certain' }

    if (correction !== 0)
      log.warn('this member’s clock differs from its peers’ clocks: its commands use their time', {
        aheadMs: -correction,
      })

    // How far the cluster's time is ahead of the chosen clock, which now shows `chosenOffset + host.now()`. A lead of
    // up to `lagMaxMs`, ten seconds, is not reported.
    const aheadMs = Math.round(machine.clock - chosenOffset - host.now())
    if (aheadMs > lagMaxMs)
      log.warn(
        'the cluster’s time is ahead of the members’ clocks, and is paused until they reach it: if the clocks are ' +
          'right, write a backup and restore it',
        { aheadMs },
      )
  }
}
