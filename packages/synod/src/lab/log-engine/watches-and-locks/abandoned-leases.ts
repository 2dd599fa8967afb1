import type { Milliseconds } from '../../../core/index.ts'
import type { Check } from '../../../simulator/index.ts'
import type { LessorMember } from '../../../store/index.ts'

// Checks, in a simulated run, that a lease which nobody renews expires even if the leader keeps changing.
//
// Only a working leader counts a lease's time down. It writes "checkpoints" of that time to the log, so that the next
// leader can continue from there. The check therefore cannot use the clock. Instead, each leader submits a "probe", an
// empty command, at regular intervals. As long as its probes are applied in time, it is evidently working. Once leaders
// have worked for longer than a lease's TTL, the lease must be gone.

/** The interval between two probes, in milliseconds. */
export const probeInterval = 500
/**
 * A leader change can lose the time since the last checkpoint. To allow for that, a streak's first probes do not count.
 */
const uncountedProbes = 3

/** A member's current streak of successful probes, all in one term. */
interface Streak {
  term: number
  /** The number of consecutive probes that were applied before the next one was due. */
  length: number
  /** Whether a probe has been submitted, and has not finished yet. */
  isInFlight: boolean
}

/** A lease that nobody renews. */
interface Abandoned {
  /** The newest term when the lease was abandoned. Its leader may have renewed the lease, so only later ones count. */
  readonly term: number
  /** The lease must be gone once leaders have worked for this long. */
  readonly limit: Milliseconds
  /** The time for which they have worked so far. */
  counted: Milliseconds
}

/** Probes the leaders, and adds up their working time for each abandoned lease. */
export class AbandonedLeases {
  private readonly check: Check
  private readonly abandoned = new Map<bigint, Abandoned>()
  private readonly streaks = new WeakMap<LessorMember, Streak>()
  /**
   * The newest checkpoint that any probed leader has had: the term that wrote it, and the lease time that had passed.
   */
  private newestCheckpoint = { term: 0, time: 0 }

  constructor(check: Check) {
    this.check = check
  }

  /** Starts checking a lease whose holder has no request in flight, and will send no more. */
  add(id: bigint, term: number, limit: Milliseconds): void {
    this.abandoned.set(id, { term, limit, counted: 0 })
  }

  /** Call this for every member, once per `probeInterval`. If the member is a working leader, it submits a probe. */
  probe(member: LessorMember): void {
    const { leading, term } = member.replica.status
    const streak = this.streaks.get(member) ?? { term, length: 0, isInFlight: false }
    this.streaks.set(member, streak)

    // The leases' time runs only if the store has been upgraded to keep checkpoints, and this leader has written one.
    const isTimeRunning = (): boolean => member.store.hasRule('lease-checkpoints') && member.store.leases.term === term
    const mayProbe = leading && isTimeRunning() && !streak.isInFlight

    // The streak ends if a probe has to be skipped, or if a new term has begun.
    if (!mayProbe || streak.term !== term) streak.length = 0
    if (!mayProbe) return

    streak.term = term
    streak.isInFlight = true

    const finish = (isApplied: boolean): void => {
      streak.isInFlight = false
      streak.length = isApplied && isTimeRunning() ? streak.length + 1 : 0
      if (streak.length > 0) this.noteCheckpoint(member)
      if (streak.length > uncountedProbes) this.countInterval(member, term)
    }

    member.submit({ type: 'nothing' }, { applied: () => finish(true), readable: () => {}, failed: () => finish(false) })
  }

  /**
   * Notes a leader's checkpoint. If the previous leader was replaced before its first checkpoint, the leases' time has
   * gone back. In that case, the counts here start again.
   */
  private noteCheckpoint({ store: { leases } }: LessorMember): void {
    if (leases.term < this.newestCheckpoint.term) return

    const hasTimeGoneBack = leases.time < this.newestCheckpoint.time
    if (hasTimeGoneBack) for (const lease of this.abandoned.values()) lease.counted = 0
    this.newestCheckpoint = { term: leases.term, time: leases.time }
  }

  /** Adds one probe interval to each lease that was abandoned before this leader's term, and checks its limit. */
  private countInterval({ store }: LessorMember, term: number): void {
    for (const [id, lease] of this.abandoned) {
      if (term <= lease.term) continue

      this.check.markInForce()
      lease.counted += probeInterval
      if (store.leases.get(id) === undefined) this.abandoned.delete(id)
      else if (lease.counted > lease.limit)
        this.check.fail(`lease ${id} still exists after leaders have worked for ${lease.counted} ms without a renewal`)
    }
  }
}
