import type { Milliseconds } from '../../../core/index.ts'
import type { Check } from '../../../simulator/index.ts'
import type { LessorMember } from '../../../store/index.ts'

// Checks, in a simulated run, that a lease which nobody renews expires even if the leader keeps changing.
//
// Leases run on a clock of their own, the _lease clock_, which only a working leader advances. Now and then the leader
// writes that clock's time to the log, in a _checkpoint_, so that the next leader can continue from there.
//
// While no leader is working, a lease may thus outlive its TTL by any amount of real time. So the check counts only the
// time for which leaders work. Each leader submits a _probe_, an empty command, every 500 ms. An unbroken _streak_ of
// probes that are applied in time shows that the leader is working.
//
// For example, a lease is abandoned in term 1, with a limit of 5100 ms:
//
//   term 1    any probes               nothing counts, because this leader may have renewed the lease
//   term 2    9 probes in a row        the first 3 do not count, so leaders have worked for 6 × 500 = 3000 ms
//   a minute without a leader          still 3000 ms
//   term 3    8 probes in a row        3000 + 5 × 500 = 5500 ms, so the check fails if the lease still exists

/** The interval between two probes, in milliseconds. */
export const probeInterval = 500
/**
 * When a leader is replaced, the lease clock loses the time since that leader's last checkpoint. The check must not
 * count more time than the lease clock does, so it leaves out this many probes, or 1500 ms, of each streak.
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
  readonly abandonedInTerm: number
  /** The lease must be gone once leaders have worked for this long: its TTL plus a grace period. */
  readonly limit: Milliseconds
  /** The time for which leaders have worked so far. */
  worked: Milliseconds
}

/**
 * The lease clock runs on two conditions. The store must have been upgraded to keep checkpoints. And the leader of this
 * term must have claimed the leases, with a log entry that sets `leases.term`.
 */
function isLeaseClockRunning({ store }: LessorMember, term: number): boolean {
  return store.hasRule('lease-checkpoints') && store.leases.term === term
}

/** Probes the leaders, and adds up their working time for each abandoned lease. */
export class AbandonedLeases {
  private readonly check: Check
  private readonly abandoned = new Map<bigint, Abandoned>()
  private readonly streaks = new WeakMap<LessorMember, Streak>()
  /** The latest reading of the lease clock at a working leader, and that leader's term. */
  private latestReading = { term: 0, time: 0 }

  constructor(check: Check) {
    this.check = check
  }

  /** Starts checking a lease whose holder has no request in flight, and will send no more. */
  add(id: bigint, term: number, limit: Milliseconds): void {
    this.abandoned.set(id, { abandonedInTerm: term, limit, worked: 0 })
  }

  /** Call this for every member, once per `probeInterval`. If the member is a working leader, it submits a probe. */
  probe(member: LessorMember): void {
    const { leading, term } = member.replica.status
    const streak = this.streaks.get(member) ?? { term, length: 0, isInFlight: false }
    this.streaks.set(member, streak)

    const mayProbe = leading && isLeaseClockRunning(member, term) && !streak.isInFlight

    // The streak ends if a probe has to be skipped, or if a new term has begun.
    if (!mayProbe || streak.term !== term) streak.length = 0
    if (!mayProbe) return

    streak.term = term
    streak.isInFlight = true

    const finish = (isApplied: boolean): void => {
      streak.isInFlight = false
      streak.length = isApplied && isLeaseClockRunning(member, term) ? streak.length + 1 : 0
      if (streak.length > 0) this.readLeaseClock(member)
      if (streak.length > uncountedProbes) this.countInterval(member, term)
    }

    member.submit({ type: 'nothing' }, { applied: () => finish(true), readable: () => {}, failed: () => finish(false) })
  }

  /**
   * Reads the lease clock at a working leader. If a whole term has passed without a checkpoint, the store has discarded
   * all earlier checkpoints and set the clock back to 0. The working time of every lease then starts again too.
   */
  private readLeaseClock({ store: { leases } }: LessorMember): void {
    if (leases.term < this.latestReading.term) return

    const hasTimeGoneBack = leases.time < this.latestReading.time
    if (hasTimeGoneBack) for (const lease of this.abandoned.values()) lease.worked = 0
    this.latestReading = { term: leases.term, time: leases.time }
  }

  /** Adds one probe interval to each lease that was abandoned before this leader's term, and checks its limit. */
  private countInterval({ store }: LessorMember, term: number): void {
    for (const [id, lease] of this.abandoned) {
      if (term <= lease.abandonedInTerm) continue

      // Record, for the simulator's statistics, that this run has put the check to the test.
      this.check.markInForce()
      lease.worked += probeInterval
      if (store.leases.get(id) === undefined) this.abandoned.delete(id)
      else if (lease.worked > lease.limit)
        this.check.fail(`lease ${id} still exists after leaders have worked for ${lease.worked} ms without a renewal`)
    }
  }
}
