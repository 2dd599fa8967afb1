import type { Milliseconds } from '../../../core/index.ts'
import type { Check } from '../../../simulator/index.ts'
import type { LessorMember } from '../../../store/index.ts'

/** How often a leader is probed. */
export const probeInterval = 500
/** The first probes of a streak do not count, because a leader change can lose the time since the last checkpoint. */
const uncountedProbes = 3

/** A member's current streak of successful probes, all in one term. */
interface Streak {
  term: number
  /** The number of consecutive probes that were applied before the next one was due. */
  length: number
  isInFlight: boolean
}

/** A lease that nobody renews. */
interface Abandoned {
  /** The newest term when the lease was abandoned. Its leader may have renewed the lease, so only later ones count. */
  readonly term: number
  /** The working time of leaders after which the lease must be gone. */
  readonly limit: Milliseconds
  /** Their working time so far. */
  counted: Milliseconds
}

/**
 * Checks that leases expire despite leader changes, in a simulated run. It adds up the time for which successive
 * leaders have demonstrably been able to commit. Once this exceeds the TTL of a lease that nobody renews, the lease
 * must be gone.
 *
 * That time is measured with probes, which are empty commands that each leader submits periodically. The store records
 * the passing of lease time in "checkpoints", so that a new leader can continue where the old one stopped.
 */
export class AbandonedLeases {
  private readonly check: Check
  private readonly abandoned = new Map<bigint, Abandoned>()
  private readonly streaks = new WeakMap<LessorMember, Streak>()
  /** The newest checkpoint that a probed leader has had. */
  private newest = { term: 0, time: 0 }

  constructor(check: Check) {
    this.check = check
  }

  /**
   * Adds a lease whose holder has no request in flight, and will send no more. `term` and `limit` are as in
   * `Abandoned`.
   */
  add(id: bigint, term: number, limit: Milliseconds): void {
    this.abandoned.set(id, { term, limit, counted: 0 })
  }

  /** Call it for each member after every `probeInterval`. */
  probe(member: LessorMember): void {
    const { leading, term } = member.replica.status
    const streak = this.streaks.get(member) ?? { term, length: 0, isInFlight: false }
    this.streaks.set(member, streak)

    // Lease time passes once the store keeps checkpoints, and this term's leader has written its first one.
    const isCounting = (): boolean => member.store.hasRule('lease-checkpoints') && member.store.leases.term === term
    const isLeading = leading && isCounting()
    // The streak ends if the member no longer leads, or if its last probe is still not applied.
    if (!isLeading || streak.isInFlight || streak.term !== term) streak.length = 0
    if (!isLeading || streak.isInFlight) return

    streak.term = term
    streak.isInFlight = true

    const finish = (isApplied: boolean): void => {
      streak.isInFlight = false
      streak.length = isApplied && isCounting() ? streak.length + 1 : 0
      if (streak.length > 0) this.noteReset(member)
      if (streak.length > uncountedProbes) this.count(member, term)
    }

    member.submit({ type: 'nothing' }, { applied: () => finish(true), readable: () => {}, failed: () => finish(false) })
  }

  /**
   * Notes the leader's checkpoint, and starts all counts again if the lease time has gone back. That happens if a
   * leader is replaced before its first checkpoint.
   */
  private noteReset({ store: { leases } }: LessorMember): void {
    if (leases.term < this.newest.term) return
    if (leases.time < this.newest.time) for (const lease of this.abandoned.values()) lease.counted = 0
    this.newest = { term: leases.term, time: leases.time }
  }

  /** Adds one probe interval to each lease that was abandoned before this leader's term. */
  private count({ store }: LessorMember, term: number): void {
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
