import type { Logger, NodeId } from '../core/index.ts'
import type { ClockNote } from '../machine/index.ts'
import type { Alarm } from './alarm.ts'
import type { LocalMember } from './local-member.ts'
import type { MemberHost } from './member-host.ts'
import type { Signals } from './signals.ts'

/** Clocks that differ by less than this agree. */
const toleranceMs = 1000
/** How long the result of a check stays valid if it is certain. */
const agreedForMs = 600_000
/** How long it stays valid if it is only a guess. */
const disputedForMs = 10_000
/** A clock that is this far behind the cluster's time is wrong, unless all clocks are. */
const lagMaxMs = 10_000

interface ClockParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'electionTimeout' | 'peersRespondTo' | 'alarm' | 'submit'>
  readonly host: Pick<MemberHost, 'now' | 'wallClock' | 'random'>
  /** `clock` is the cluster's time, as the replicated state has it. */
  readonly machine: { readonly clock: number }
  readonly signals: Signals
  readonly log: Logger
}

/** One round of asking the voters for their clocks. */
interface Check {
  readonly id: number
  /** When it began, on this member's monotonic clock. */
  readonly askedAt: number
  /** The offset of this member's own wall clock. */
  readonly own: number
  /** The offset of each member that has responded. One that agrees with this member counts as exactly `own`. */
  readonly clocks: Map<NodeId, number>
  /** When to stop waiting for more responses. Infinity while the request is still on its way into the log. */
  until: number
}

/** What a check has found. */
interface CheckResult {
  /** The offset of this member's wall clock at the time. If that changes, the clock has jumped. */
  readonly own: number
  /** What to add to this member's wall clock to get the time for commands. */
  readonly correction: number
  /** When the result expires. */
  readonly until: number
  /** False if the result is only a guess. */
  readonly isAgreed: boolean
}

/**
 * Provides the time for this member's commands. The cluster's time never goes back, so a single command from a clock
 * that is far ahead would do lasting harm. A member therefore proposes only a time that a majority of the voters has
 * reached.
 *
 * To learn that time, it runs a _check_: before its first command, when the last result has expired, and after its own
 * clock jumps. It puts a `clock` note (a message to the other members) into the log, and each voter responds with a
 * note that has its time. If the majority has a different time, this member corrects its own by the difference.
 *
 * Clocks are compared as offsets. A clock's _offset_ is its time minus this member's monotonic clock, `host.now()`.
 * Unlike a time, it stays the same as time passes.
 */
export class ClusterClock {
  /** The time at the last successful call of `read`. */
  reading = 0
  private readonly parts: ClockParts
  private readonly alarm: Alarm
  /** The initial value has expired, so the first `read` needs a check. */
  private lastResult: CheckResult = { own: 0, correction: 0, until: -Infinity, isAgreed: false }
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

  /** Stores the time in `reading`, and returns true. If a check is needed first, begins one and returns false. */
  read(): boolean {
    const { host, member } = this.parts
    const wall = host.wallClock()
    const now = host.now()
    const own = wall - now

    const hasJumped = Math.abs(own - this.lastResult.own) > toleranceMs
    if (now >= this.lastResult.until || hasJumped) {
      const isAlone = member.status.committedMembership.voters.every((voter) => voter === member.self)
      if (!isAlone && member.peersRespondTo('clock')) {
        if (this.check === undefined) void this.ask(own)
        return false
      }
      // There are no peers, or they run a release that does not respond. Trust this member's clock for a short while.
      this.adopt(own, own, disputedForMs)
    }

    this.reading = Math.max(0, wall + this.lastResult.correction)
    return true
  }

  /**
   * Returns the time, or undefined while a check is in progress. Unlike `read`, it keeps using an agreed result after
   * it has expired. An idle cluster would otherwise write to the log just to check its clocks.
   */
  estimate(): number | undefined {
    const { host } = this.parts
    const wall = host.wallClock()
    const { own, correction, isAgreed } = this.lastResult
    if (isAgreed && Math.abs(wall - host.now() - own) <= toleranceMs) return wall + correction

    return this.read() ? this.reading : undefined
  }

  /** Begins a check. */
  private async ask(own: number): Promise<void> {
    const { host, member } = this.parts
    const id = Math.floor(host.random() * 2 ** 48)
    const check = { id, askedAt: host.now(), own, clocks: new Map([[member.self, own]]), until: Infinity }
    this.check = check
    await member.submit({ type: 'clock', id, time: undefined })

    // A response needs about as long to get into the log as the request did. Wait twice that, up to a limit, and one
    // election timeout more, because a peer may have to catch up before it responds.
    const { electionTimeout } = member
    check.until = host.now() + electionTimeout + Math.min(2 * (host.now() - check.askedAt), 5 * electionTimeout)
    this.alarm.soon()
  }

  /**
   * Handles a `clock` note from the log. One without a time is a request, and one with a time is a response. The member
   * is in the middle of an event here, so any further work is left to the alarm.
   */
  private decided(author: NodeId, { id, time }: ClockNote): void {
    const { check } = this
    const { host, member } = this.parts
    if (author === member.self) return

    if (time === undefined) this.requests.set(author, id)
    else if (id === check?.id) {
      // The peer has read its clock at some moment between the request and now, so its offset is between these two.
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
    // Only voters respond.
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

    // The offsets of the voters that have responded, latest clock first.
    const known = voters.flatMap((voter) => clocks.get(voter) ?? []).toSorted((a, b) => b - a)
    const isOwnConfirmed = known.filter((clock) => clock === own).length >= majority
    const hasAllResponses = known.length === voters.length
    if (!isOwnConfirmed && !hasAllResponses && host.now() < until) return this.alarm.at(until)

    this.check = undefined

    // Too few responses give no result. The signal wakes those who need the time, and their `read` begins a new check.
    if (known.length < majority) return signals.clockChecked.emit()

    // The earliest of these clocks shows the latest time that a majority has reached.
    const latestMajority = known.slice(0, majority)
    const reachedByMajority = Math.min(...latestMajority)

    if (isOwnConfirmed) this.adopt(own, own, agreedForMs)
    else if (hasAllResponses) this.adopt(own, reachedByMajority, agreedForMs)
    else {
      // The clocks differ and some are missing, so nobody can tell which is right. Take the earliest one that is not
      // far behind the cluster's time. Too early is the safer mistake: it only pauses the cluster's time for a while.
      const plausible = latestMajority.findLast((clock) => clock + host.now() > machine.clock - lagMaxMs)
      this.adopt(own, plausible ?? reachedByMajority, disputedForMs)
    }
    signals.clockChecked.emit()
  }

  /** Stores a result: from now on, the time comes from the offset `chosen` instead of this member's offset `own`. */
  private adopt(own: number, chosen: number, validForMs: number): void {
    const { host, machine, log } = this.parts
    const correction = Math.round(chosen - own)
    this.lastResult = { own, correction, until: host.now() + validForMs, isAgreed: validForMs === agreedForMs }

    if (correction !== 0)
      log.warn('this member’s clock differs from its peers’ clocks: its commands use their time', {
        aheadMs: -correction,
      })

    const aheadMs = Math.round(machine.clock - chosen - host.now())
    if (aheadMs > lagMaxMs)
      log.warn(
        'the cluster’s time is ahead of the members’ clocks, and is paused until they reach it: if the clocks are ' +
          'right, write a backup and restore it',
        { aheadMs },
      )
  }
}
