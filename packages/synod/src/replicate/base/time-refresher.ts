import { byzantineFaults, type Logger, type NodeId } from '../../core/index.ts'
import type { MachineState } from '../../machine/index.ts'
import type { Alarm } from './alarm.ts'
import { toleranceMs, type Offset } from './clock-check.ts'
import type { LocalMember } from './local-member.ts'
import type { MemberHost } from './member-host.ts'
import type { Signals } from './signals.ts'

/** A member proposes a command only once the cluster's time is at most this far behind the moment of the call. */
export const commandLagMaxMs = 1000

interface RefresherParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'electionTimeout' | 'alarm' | 'submit'>
  readonly host: Pick<MemberHost, 'now' | 'wallClock' | 'random'>
  readonly machine: Pick<MachineState, 'clock' | 'collectsTimeReports' | 'agreedTime'>
  readonly signals: Signals
  readonly log: Logger
}

/** One request for the voters' clocks. */
interface Round {
  /** The responses repeat this random ID, so none of them can be older than the request. */
  readonly id: number
  readonly askedAt: number
  /** What each member's wall clock has shown since `askedAt`, including this member's. */
  readonly responses: Map<NodeId, number>
  /** Infinity while the request is still on its way into the log. */
  waitUntil: number
}

/**
 * Under PBFT, the cluster's time advances only when several voters write to the log (see `AgreedTime`). This class
 * bounds its lag. Work that needs a recent time waits until the time has _reached_ a moment on this member's monotonic
 * clock: until it is at least what some correct clock showed at that moment. There are two ways to know that:
 *
 * - This member compares the cluster's time with its own clock. That is enough while several voters are writing.
 * - It begins a _round_: it puts a `clock` note into the log, to which each voter's `ClusterClock` responds. The entries
 *   with these notes advance the cluster's time. Once that has reached f + 1 responses, it has reached a correct one.
 *   This also works if this member's own clock is wrong.
 *
 * A round begins only on demand, so an idle cluster writes nothing. Without the rule `agreedTime`, and with the other
 * engines, a command has its proposer's time, and every moment counts as reached.
 */
export class TimeRefresher {
  private readonly parts: RefresherParts
  private readonly alarm: Alarm
  /** The latest moment that the cluster's time is known to have reached. */
  private reached = -Infinity
  /** The offset of the cluster's time at the end of the last round. Undefined before the first. */
  private clusterOffset: Offset | undefined
  private round: Round | undefined
  private isRoundWanted = false
  private isClockWrong = false
  /** The callers of `untilRecent`. Each function ends its wait if it can. */
  private readonly waits = new Set<() => void>()

  constructor(parts: RefresherParts) {
    const { member, machine, signals } = parts
    this.parts = parts
    this.alarm = member.alarm(() => this.advance())

    signals.noteDecided.on(({ origin, note }) => {
      if (note.type !== 'clock' || note.time === undefined || note.id !== this.round?.id) return
      this.round.responses.set(origin, note.time)
    })

    const onStateChange = (): void => {
      if (this.round !== undefined || machine.agreedTime.isInherited) this.alarm.soon()
    }
    signals.applied.on(onStateChange)
    signals.replaced.on(onStateChange)
  }

  /**
   * Whether the cluster's time is at most `lagMaxMs` behind `moment`. If it is not, the signal `clockChecked` says when
   * to ask again.
   */
  isRecent(moment: number, lagMaxMs: number): boolean {
    if (!this.parts.machine.collectsTimeReports) return true

    if (moment - this.reached > lagMaxMs / 2) this.compareWithOwnClock()
    const lagMs = moment - this.reached
    // Begin a round early, so that a steady stream of calls never waits for one.
    if (lagMs > lagMaxMs / 2 && this.round === undefined) {
      this.isRoundWanted = true
      this.alarm.soon()
    }
    return lagMs <= lagMaxMs
  }

  /** Resolves with true once `isRecent` holds for the present moment, or with false if the signal is aborted first. */
  async untilRecent(lagMaxMs: number, signal: AbortSignal): Promise<boolean> {
    const moment = this.parts.host.now()

    return new Promise((resolve) => {
      const endIfOver = (): void => {
        if (!signal.aborted && !this.isRecent(moment, lagMaxMs)) return
        this.waits.delete(endIfOver)
        signal.removeEventListener('abort', endIfOver)
        resolve(!signal.aborted)
      }
      this.waits.add(endIfOver)
      signal.addEventListener('abort', endIfOver)
      endIfOver()
    })
  }

  private compareWithOwnClock(): void {
    const { host, machine } = this.parts
    // This member's wall clock may be far behind. Only a round shows that, and then gives a better clock.
    if (this.clusterOffset === undefined || machine.agreedTime.isInherited) return

    const now = host.now()
    const ownTime = Math.max(host.wallClock(), now + this.clusterOffset)
    const lagMs = Math.max(0, ownTime - machine.clock)
    this.reached = Math.max(this.reached, now - lagMs)
  }

  private async beginRound(): Promise<void> {
    const { host, member } = this.parts
    const id = Math.floor(host.random() * 2 ** 48)
    const responses = new Map([[member.self, host.wallClock()]])
    const round = { id, askedAt: host.now(), responses, waitUntil: Infinity }
    this.round = round
    this.isRoundWanted = false
    await member.submit({ type: 'clock', id, time: undefined })

    // A response needs about as long as the request did, and a peer may have to catch up first. If the request has
    // failed, this is the pause before the next one.
    const requestMs = host.now() - round.askedAt
    round.waitUntil = host.now() + member.electionTimeout + Math.min(2 * requestMs, 5 * member.electionTimeout)
    this.alarm.soon()
  }

  /** Begins a round if one is needed, ends it once it has succeeded or timed out, and wakes those who wait for the time. */
  private advance(): void {
    const { host, machine, signals } = this.parts
    const { round } = this

    if (round === undefined) {
      // An inherited time must be checked right away, even if no command needs it.
      if (this.isRoundWanted || machine.agreedTime.isInherited) void this.beginRound()
    } else if (this.hasSucceeded(round)) {
      this.round = undefined
      this.reached = Math.max(this.reached, round.askedAt)
      this.clusterOffset = machine.clock - host.now()
      this.warnIfClockIsWrong(round)
    } else if (host.now() >= round.waitUntil) {
      this.round = undefined
    } else {
      this.alarm.at(round.waitUntil)
    }

    for (const endIfOver of this.waits) endIfOver()
    signals.clockChecked.emit()
  }

  private hasSucceeded({ responses }: Round): boolean {
    const { member, machine } = this.parts
    if (machine.agreedTime.isInherited) return false

    const { voters } = member.status.committedMembership
    const reachedVoters = voters.filter((voter) => (responses.get(voter) ?? Infinity) <= machine.clock)
    return reachedVoters.length >= byzantineFaults.witnesses(voters.length)
  }

  /** The round has brought the cluster's time up to some moment between its beginning and now. */
  private warnIfClockIsWrong({ askedAt }: Round): void {
    const { host, machine, log } = this.parts
    const aheadMs = host.wallClock() - machine.clock
    const roundMs = host.now() - askedAt
    const isWrong = aheadMs < -toleranceMs || aheadMs > toleranceMs + roundMs

    if (isWrong && !this.isClockWrong)
      log.warn('this member’s clock differs from the cluster’s time, which follows the other voters’ clocks', {
        aheadMs,
      })
    this.isClockWrong = isWrong
  }
}
