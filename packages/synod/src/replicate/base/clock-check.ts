import type { NodeId } from '../../core/index.ts'
import type { LocalMember } from './local-member.ts'
import type { MemberHost } from './member-host.ts'

/** Two clocks agree if they differ by less than this. */
export const toleranceMs = 1000
/**
 * The _cluster's time_ is part of the replicated state. It comes from the members' commands, and never goes back. A
 * clock that is this far behind it counts as wrong, unless all clocks are.
 */
export const lagMaxMs = 10_000

/**
 * Clocks are compared as offsets. A wall clock's _offset_ is its time minus this member's monotonic clock,
 * `host.now()`. Unlike a time, an offset stays the same as time passes, unless the wall clock jumps. A clock that is
 * five seconds ahead of another always has an offset that is higher by 5,000.
 */
export type Offset = number

/** The clock from which a member takes the time for its commands, and its own clock at the moment of that choice. */
export interface ClockChoice {
  readonly ownOffset: Offset
  readonly chosenOffset: Offset
  readonly confidence: 'certain' | 'guess'
}

interface CheckParts {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'electionTimeout'>
  readonly host: Pick<MemberHost, 'now' | 'random'>
  /** `clock` is the cluster's time, as the replicated state has it. */
  readonly machine: { readonly clock: number }
}

/**
 * One round of asking the voters for their clocks. It collects their responses, and chooses a clock whose time a
 * majority has reached. The request and the responses all travel as entries of the replicated log.
 *
 * Its owner, `ClusterClock`, submits the request, and then calls `startWaiting`. It passes each response to
 * `addResponse`, and calls `choose` until the result is no longer `waiting`.
 */
export class ClockCheck {
  /** Responses repeat this random ID, which tells them from the responses to other checks. */
  readonly id: number
  /** When to stop waiting for more responses. Infinity while the request is still on its way into the log. */
  waitUntil: number = Infinity
  private readonly parts: CheckParts
  /** When the check began, on this member's monotonic clock. */
  private readonly askedAt: number
  private readonly ownOffset: Offset
  /** The offset of each member that has responded. A clock that agrees with this member's is stored as `ownOffset`. */
  private readonly offsets: Map<NodeId, Offset>

  constructor(parts: CheckParts, ownOffset: Offset) {
    this.parts = parts
    this.id = Math.floor(parts.host.random() * 2 ** 48)
    this.askedAt = parts.host.now()
    this.ownOffset = ownOffset
    this.offsets = new Map([[parts.member.self, ownOffset]])
  }

  /** Sets `waitUntil`. Called once the submission of the request has completed. */
  startWaiting(): void {
    const { host, member } = this.parts
    // A response needs about as long to get into the log as the request did. Wait twice that, up to a limit, and one
    // election timeout more, because a peer may have to catch up before it responds.
    const { electionTimeout } = member
    const loggedAt = host.now()
    const requestMs = host.now() - this.askedAt
    this.waitUntil = loggedAt + electionTimeout + Math.min(2 * requestMs, 5 * electionTimeout)
  }

  /** Records the `time` that a peer's wall clock has shown. */
  addResponse(peer: NodeId, time: number): void {
    const { ownOffset } = this
    // The peer has read its clock at some moment between the request and now. If the check began at 100, it is now 400,
    // and the peer has read 9,000, then its offset is between 8,600 and 8,900.
    const least = time - this.parts.host.now()
    const most = time - this.askedAt
    const agrees = least - toleranceMs <= ownOffset && ownOffset <= most + toleranceMs
    // For a clock that disagrees, take the lower bound, because the peer has certainly reached that time.
    this.offsets.set(peer, agrees ? ownOffset : least)
  }

  /**
   * Chooses a clock. Returns `waiting` while more responses may still change the choice, and `no-majority` if too few
   * have arrived in time.
   */
  choose(): ClockChoice | 'waiting' | 'no-majority' {
    const { ownOffset } = this
    const { host, member } = this.parts
    const { voters } = member.status.committedMembership
    const majority = Math.floor(voters.length / 2) + 1

    // The offsets of the voters that have responded, beginning with the clock that is furthest ahead.
    const known = voters.flatMap((voter) => this.offsets.get(voter) ?? []).toSorted((a, b) => b - a)
    const isOwnConfirmed = known.filter((offset) => offset === ownOffset).length >= majority
    if (isOwnConfirmed) return { ownOffset, chosenOffset: ownOffset, confidence: 'certain' }

    const hasAllResponses = known.length === voters.length
    if (!hasAllResponses && host.now() < this.waitUntil) return 'waiting'
    if (known.length < majority) return 'no-majority'

    // Suppose that three voters' clocks show 12:09, 12:05 and 12:00. The first two are the majority that is furthest
    // ahead. The earlier of them, 12:05, is the latest time that a majority has reached.
    const leadingMajority = known.slice(0, majority)
    const reachedByMajority = Math.min(...leadingMajority)
    if (hasAllResponses) return { ownOffset, chosenOffset: reachedByMajority, confidence: 'certain' }

    const chosenOffset = this.earliestPlausible(leadingMajority) ?? reachedByMajority
    return { ownOffset, chosenOffset, confidence: 'guess' }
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
}
