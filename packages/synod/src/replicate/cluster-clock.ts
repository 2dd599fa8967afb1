import type { Logger, NodeId } from '../core/index.ts'
import type { ClockNote } from '../machine/index.ts'
import type { Alarm } from './alarm.ts'
import type { LocalMember } from './local-member.ts'
import type { MemberHost } from './member-host.ts'
import type { Signals } from './signals.ts'

/** Clocks that differ by less than this agree. */
const toleranceMs = 1000
/** How long a check stays valid if a majority agreed on the time, and if none did. */
const agreedForMs = 600_000
const disputedForMs = 10_000
/** A clock that is this far behind the time in the replicated state is wrong, unless all clocks are. */
const pastMs = 10_000

interface ClockParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'electionTimeout' | 'peersRespondTo' | 'alarm' | 'submit'>
  readonly host: Pick<MemberHost, 'now' | 'wallClock' | 'random'>
  /** `clock` is the cluster's time, as the replicated state has it. */
  readonly machine: { readonly clock: number }
  readonly signals: Signals
  readonly log: Logger
}

/** A request for the voters' clocks. Each clock is kept as an offset, as `ClusterClock` describes. */
interface Check {
  readonly id: number
  readonly askedAt: number
  /** The offset of this member's own wall clock. */
  readonly own: number
  /** The offset of each member that has responded. One that agrees with this member counts as exactly `own`. */
  readonly clocks: Map<NodeId, number>
  /** When to stop waiting for more responses. */
  until: number
}

/**
 * Provides the time for this member's commands. The cluster's time never goes back, so a member proposes only a time that
 * a majority of the voters' clocks has reached. It asks them before its first command, and after its own clock jumps.
 *
 * A _check_ puts a `clock` note into the log, to which each voter responds with a note that has its time. If a majority
 * has a different time than this member, the difference becomes a correction for all readings until the next check.
 * Clocks are compared as _offsets_, which do not change as time passes: a wall clock minus this member's monotonic clock.
 *
 * The rule that turns these times into `CommandContext.now` is part of the replicated state, and is not involved.
 */
export class ClusterClock {
  /** The time at the last successful call of `read`. */
  reading = 0
  private readonly parts: ClockParts
  private readonly alarm: Alarm
  /** The result of the last check: this member's offset then, what to add to its wall clock, and until when. */
  private checked = { own: 0, correction: 0, until: -Infinity, isAgreed: false }
  /** The check in progress. */
  private check: Check | undefined
  /** The ID of each peer's newest request that has no response yet. */
  private readonly requests = new Map<NodeId, number>()
  private isResponding = false

  constructor(parts: ClockParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())

    parts.signals.noteDecided.on(({ origin, note }) => {
      if (note.type === 'clock') this.decided(origin, note)
    })
  }

  /** Updates `reading`. Returns false if the clock must be checked first, which then begins. */
  read(): boolean {
    const { host, member } = this.parts
    const wall = host.wallClock()
    const now = host.now()
    const own = wall - now

    const hasJumped = Math.abs(own - this.checked.own) > toleranceMs
    if (now >= this.checked.until || hasJumped) {
      const isAlone = member.status.committedMembership.voters.every((voter) => voter === member.self)
      if (!isAlone && member.peersRespondTo('clock')) {
        if (this.check === undefined) void this.ask(own)
        return false
      }
      // There is nobody to ask, so this member trusts its own clock for a short while.
      this.adopt(own, own, disputedForMs)
    }

    this.reading = Math.max(0, wall + this.checked.correction)
    return true
  }

  /**
   * Returns the time, or undefined while the clock is being checked. Unlike `read`, it keeps using an expired check on
   * which the voters agreed, so an idle cluster stays silent.
   */
  estimate(): number | undefined {
    const { host } = this.parts
    const wall = host.wallClock()
    const { own, correction, isAgreed } = this.checked
    if (isAgreed && Math.abs(wall - host.now() - own) <= toleranceMs) return wall + correction

    return this.read() ? this.reading : undefined
  }

  private async ask(own: number): Promise<void> {
    const { host, member } = this.parts
    const id = Math.floor(host.random() * 2 ** 48)
    const check = { id, askedAt: host.now(), own, clocks: new Map([[member.self, own]]), until: Infinity }
    this.check = check
    await member.submit({ type: 'clock', id, time: undefined })

    // A response takes about as long as the request did, but its sender may have to catch up first.
    const { electionTimeout } = member
    check.until = host.now() + electionTimeout + Math.min(2 * (host.now() - check.askedAt), 5 * electionTimeout)
    this.alarm.soon()
  }

  /**
   * Called inside the member for each `clock` note. One without a time is a request, and one with a time a response.
   */
  private decided(author: NodeId, { id, time }: ClockNote): void {
    const { check } = this
    const { host, member } = this.parts
    if (author === member.self) return

    if (time === undefined) this.requests.set(author, id)
    else if (id === check?.id) {
      // The peer has read its clock at some moment between the request and now.
      const least = time - host.now()
      const most = time - check.askedAt
      const agrees = least - toleranceMs <= check.own && check.own <= most + toleranceMs
      check.clocks.set(author, agrees ? check.own : least)
    }
    this.alarm.soon()
  }

  private advance(): void {
    if (this.requests.size > 0 && !this.isResponding) void this.respond()
    if (this.check !== undefined) this.conclude(this.check)
  }

  /** Sends this member's time to the peers that have asked for it. A peer whose response is lost asks again. */
  private async respond(): Promise<void> {
    const { host, member } = this.parts
    const ids = member.status.membership.voters.includes(member.self) ? [...this.requests.values()] : []
    this.requests.clear()

    this.isResponding = true
    await Promise.all(ids.map(async (id) => member.submit({ type: 'clock', id, time: host.wallClock() })))
    this.isResponding = false
    this.alarm.soon()
  }

  /** Ends the check, unless more responses may still change its result. */
  private conclude({ own, clocks, until }: Check): void {
    const { host, member, machine, signals } = this.parts
    const { voters } = member.status.committedMembership
    const majority = Math.floor(voters.length / 2) + 1

    // The latest clock comes first, so the last one of `latestMajority` is a time that a majority has reached.
    const known = voters.flatMap((voter) => clocks.get(voter) ?? []).toSorted((a, b) => b - a)
    const latestMajority = known.slice(0, majority)
    const isConfirmed = known.filter((clock) => clock === own).length >= majority
    if (!isConfirmed && known.length < voters.length && host.now() < until) return this.alarm.at(until)

    // Without a majority, those who wait for the time begin the next check.
    this.check = undefined
    if (known.length < majority) return signals.clockChecked.emit()

    if (isConfirmed) this.adopt(own, own, agreedForMs)
    else if (known.length === voters.length) this.adopt(own, Math.min(...latestMajority), agreedForMs)
    else {
      // The clocks differ and some are missing, so nobody can tell which is right. Take the earliest plausible one,
      // since a time that is too early only holds the cluster's time for a while.
      const plausible = latestMajority.findLast((clock) => clock + host.now() > machine.clock - pastMs)
      this.adopt(own, plausible ?? Math.min(...latestMajority), disputedForMs)
    }
    signals.clockChecked.emit()
  }

  /** Makes the readings follow the offset `chosen` instead of `own`. */
  private adopt(own: number, chosen: number, validForMs: number): void {
    const { host, machine, log } = this.parts
    const correction = Math.round(chosen - own)
    this.checked = { own, correction, until: host.now() + validForMs, isAgreed: validForMs === agreedForMs }

    if (correction !== 0)
      log.warn('this member’s clock differs from its peers’ clocks: its commands use their time', {
        aheadMs: -correction,
      })

    const aheadMs = Math.round(machine.clock - chosen - host.now())
    if (aheadMs > pastMs)
      log.warn(
        'the cluster’s time is ahead of the members’ clocks, and is paused until they reach it: if the clocks are ' +
          'right, write a backup and restore it',
        { aheadMs },
      )
  }
}
