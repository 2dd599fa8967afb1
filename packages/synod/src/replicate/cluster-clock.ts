import type { Logger, NodeId } from '../core/index.ts'
import type { ClockNote } from '../machine/index.ts'
import type { Alarm } from './alarm.ts'
import type { LocalMember } from './local-member.ts'
import type { MemberHost } from './member-host.ts'
import type { Signals } from './signals.ts'

/** Two clocks agree if they differ by less than this. */
const toleranceMs = 1000
/** How long the result of a check stays valid, depending on whether it is certain or only a guess. */
const validForMs = { certain: 600_000, guess: 10_000 }
/** A clock that is this far behind the cluster's time is wrong, unless all clocks are. */
const lagMaxMs = 10_000

/**
 * Clocks are compared as offsets. A wall clock's _offset_ is its time minus this member's monotonic clock,
 * `host.now()`. Unlike a time, an offset stays the same as time passes, unless the wall clock jumps.
 */
type Offset = number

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
  readonly ownOffset: Offset
  /** The offset of each member that has responded. A clock that agrees with this member's is stored as `ownOffset`. */
  readonly offsets: Map<NodeId, Offset>
  /** When to stop waiting for more responses. Infinity while the request is still on its way into the log. */
  waitUntil: number
}

/** What a check has found. */
interface CheckResult {
  /** The offset of this member's wall clock during the check. If the offset changes, the clock has jumped. */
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
 * reached.
 *
 * To learn that time, it runs a _check_: before its first command, when the last result has expired, and after its own
 * clock jumps. It puts a `clock` note (a message to the other members) into the log, and each voter responds with a
 * note that has its time. If the majority has a different time, this member corrects its own by the difference.
 */
export class ClusterClock {
  /** The time at the last successful call of `read`. */
  reading = 0
  private readonly parts: ClockParts
  private readonly alarm: Alarm
  /** The initial value has expired, so the first `read` needs a check. */
  private lastResult: CheckResult = { ownOffset: 0, correction: 0, expiresAt: -Infinity, isCertain: false }
  /** The check in progress. */
  private check: Check | undefined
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
    const { host, member } = this.parts
    const wall = host.wallClock()
    const now = host.now()
    const ownOffset = wall - now

    const hasJumped = Math.abs(ownOffset - this.lastResult.ownOffset) > toleranceMs
    if (now >= this.lastResult.expiresAt || hasJumped) {
      const isAlone = member.status.committedMembership.voters.every((voter) => voter === member.self)
      if (!isAlone && member.peersRespondTo('clock')) {
        if (this.check === undefined) void this.beginCheck(ownOffset)
        return false
      }
      // There are no peers, or they run a release that does not respond. Trust this member's clock for a short while.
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

  private async beginCheck(ownOffset: Offset): Promise<void> {
    const { host, member } = this.parts
    // Responses repeat this random ID, which tells them from the responses to other checks.
    const id = Math.floor(host.random() * 2 ** 48)
    const offsets = new Map([[member.self, ownOffset]])
    const check = { id, askedAt: host.now(), ownOffset, offsets, waitUntil: Infinity }
    this.check = check
    await member.submit({ type: 'clock', id, time: undefined })

    // A response needs about as long to get into the log as the request did. Wait twice that, up to a limit, and one
    // election timeout more, because a peer may have to catch up before it responds.
    const { electionTimeout } = member
    const loggedAt = host.now()
    const requestMs = host.now() - check.askedAt
    check.waitUntil = loggedAt + electionTimeout + Math.min(2 * requestMs, 5 * electionTimeout)
    this.alarm.soon()
  }

  /**
   * Handles a `clock` note from the log. One without a time is a request, and one with a time is a response. The member
   * is still processing the log here, so any further work is left to the alarm, which calls `advance`.
   */
  private onClockNote(author: NodeId, { id, time }: ClockNote): void {
    const { check } = this
    const { host, member } = this.parts
    if (author === member.self) return

    if (time === undefined) this.requests.set(author, id)
    else if (id === check?.id) {
      // The peer has read its clock at some moment between the request and now, so its offset is between these two.
      const least = time - host.now()
      const most = time - check.askedAt
      const agrees = least - toleranceMs <= check.ownOffset && check.ownOffset <= most + toleranceMs
      // For a clock that disagrees, take the lower bound, because the peer has certainly reached that time.
      check.offsets.set(author, agrees ? check.ownOffset : least)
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
  private conclude({ ownOffset, offsets, waitUntil }: Check): void {
    const { host, member, signals } = this.parts
    const { voters } = member.status.committedMembership
    const majority = Math.floor(voters.length / 2) + 1

    // The offsets of the voters that have responded, beginning with the clock that is furthest ahead.
    const known = voters.flatMap((voter) => offsets.get(voter) ?? []).toSorted((a, b) => b - a)
    const isOwnConfirmed = known.filter((offset) => offset === ownOffset).length >= majority
    const hasAllResponses = known.length === voters.length
    if (!isOwnConfirmed && !hasAllResponses && host.now() < waitUntil) return this.alarm.at(waitUntil)

    this.check = undefined

    // Too few responses give no result. The signal wakes those who need the time, and their `read` begins a new check.
    if (known.length < majority) return signals.clockChecked.emit()

    // Suppose that three voters' clocks show 12:09, 12:05 and 12:00. The first two are the majority that is furthest
    // ahead. The earlier of them, 12:05, is the latest time that a majority has reached.
    const leadingMajority = known.slice(0, majority)
    const reachedByMajority = Math.min(...leadingMajority)

    if (isOwnConfirmed) {
      this.adopt({ ownOffset, chosenOffset: ownOffset, confidence: 'certain' })
    } else if (hasAllResponses) {
      this.adopt({ ownOffset, chosenOffset: reachedByMajority, confidence: 'certain' })
    } else {
      const chosenOffset = this.earliestPlausible(leadingMajority) ?? reachedByMajority
      this.adopt({ ownOffset, chosenOffset, confidence: 'guess' })
    }
    signals.clockChecked.emit()
  }

  /**
   * Guesses the right clock when the clocks differ and some responses are missing. Of the offsets, which are in
   * descending order, it picks the earliest clock that is not far behind the cluster's time. Too early is the safer
   * mistake: it only pauses the cluster's time for a while.
   */
  private earliestPlausible(offsets: readonly Offset[]): Offset | undefined {
    const { host, machine } = this.parts
    return offsets.findLast((offset) => offset + host.now() > machine.clock - lagMaxMs)
  }

  /** Stores a result: from now on, the time for commands comes from `chosenOffset` instead of `ownOffset`. */
  private adopt(result: { ownOffset: Offset; chosenOffset: Offset; confidence: 'certain' | 'guess' }): void {
    const { ownOffset, chosenOffset, confidence } = result
    const { host, machine, log } = this.parts
    const correction = Math.round(chosenOffset - ownOffset)
    const expiresAt = host.now() + validForMs[confidence]
    this.lastResult = { ownOffset, correction, expiresAt, isCertain: confidence === 'certain' }

    if (correction !== 0)
      log.warn('this member’s clock differs from its peers’ clocks: its commands use their time', {
        aheadMs: -correction,
      })

    const aheadMs = Math.round(machine.clock - chosenOffset - host.now())
    if (aheadMs > lagMaxMs)
      log.warn(
        'the cluster’s time is ahead of the members’ clocks, and is paused until they reach it: if the clocks are ' +
          'right, write a backup and restore it',
        { aheadMs },
      )
  }
}
