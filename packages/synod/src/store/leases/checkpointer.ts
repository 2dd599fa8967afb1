import type { Milliseconds } from '../../core/index.ts'
import type { LeaseCheckpointOperation } from '../operations/operation-types.ts'
import type { Lease } from './leases.ts'
import type { LessorMember, LessorPorts } from './lessor-ports.ts'

/**
 * Once a renewal of a lease is recorded in the log, the leader may go on renewing that lease for this long without
 * recording it. That period is the lease's _window_. The next leader must assume that the lease was renewed throughout,
 * so this is also the most that a leader change adds to a lease.
 */
export const renewalWindowMs = 60_000
/**
 * The lease clock stops here, which leaves room to add a window. Only a faulty PBFT member can bring it this far, or
 * set it to a higher number.
 */
export const leaseTimeMax: number = Number.MAX_SAFE_INTEGER - renewalWindowMs
/** The longest interval between checkpoints while a lease is running out. */
const intervalMaxMs = 60_000
/** The maximum number of renewals in one checkpoint. Each takes eight bytes. */
const renewalsMax = 10_000

const ignore = (): void => {}

/**
 * A reading of the lease clock. `time` is what the clock showed, and `grantedThrough` says which leases existed then.
 * Grants are numbered in order, so those are the leases whose own number, `grantedAt`, is at most `grantedThrough`.
 */
type Reading = Pick<LeaseCheckpointOperation, 'time' | 'grantedThrough'>

/**
 * Writes the lease checkpoints during one leader's term.
 *
 * Only the leader counts leases down. If each new leader gave every lease its full TTL again, a lease would never
 * expire while leaders change often. So the leader records in the log, in checkpoints, how much time has passed.
 *
 * There is one clock for all leases, the _lease clock_. A checkpoint advances it. Each lease has a `renewedBy`: the
 * latest time on that clock at which it may have been renewed. If the clock is at 100 s and `renewedBy` is 70 s, the
 * lease has been idle for at least 30 s, and the next leader takes those off its TTL.
 *
 * A checkpoint also lists the leases that were renewed. To save writes, it sets their `renewedBy` to the end of a new
 * window, which is in the future. Further renewals within that window need no record.
 *
 * For example, in seconds on the lease clock:
 *
 *     10    The lease is renewed, and a checkpoint lists it. Its `renewedBy` becomes 70.
 *     30    It is renewed again. Nothing is written, because most of its window is left.
 *     50    It is renewed and acknowledged. Less than half of its window is left, so a checkpoint extends that to 110.
 *     140   It has not been renewed since. A checkpoint advances the clock, which shows 30 s of idle time.
 *
 * A client that saw its renewal acknowledged must get the full TTL from then on, whichever of the checkpoints in flight
 * survive a leader change. Suppose that a lease whose `renewedBy` is 70 s is renewed at 80 s. A checkpoint with the
 * time 75 s, or with 90 s, would make the lease seem idle for longer than it was. Each case needs a rule:
 *
 * 1. An earlier checkpoint (75 s): if one has been proposed with a time beyond the lease's `renewedBy`, the renewal is
 *    not acknowledged until another checkpoint, which lists the lease, is applied.
 * 2. A later checkpoint (90 s): a renewal near or past the end of its window is queued until a checkpoint that lists it
 *    is applied. A checkpoint advances the clock only if it lists the whole queue.
 *
 * A new leader first claims the leases with a log entry, called its _takeover_. It creates this object once that entry
 * is applied.
 */
export class Checkpointer {
  private readonly member: LessorMember
  private readonly ports: LessorPorts
  private readonly term: number
  /** Called with the leases that a checkpoint has listed, once it is applied. */
  private readonly onApplied: (renewed: readonly bigint[]) => void
  private readonly localTimeAtTakeover: Milliseconds
  private leaseTimeAtTakeover: Milliseconds
  /** The reading in the latest checkpoint that was proposed. That checkpoint may not be applied yet. */
  private reading: Reading
  /** The local time at which that reading was taken. */
  private readAt: Milliseconds
  /** `grantedThrough` of the reading before that one. */
  private previousGrantedThrough = 0
  /** Whether a checkpoint has been proposed, and has neither been applied nor failed yet. */
  private isInFlight = false
  /** Whether the latest checkpoint that has ended was rejected or timed out. */
  private hasFailed = false
  /** The queue of renewals for the next checkpoint: each lease's ID, with the callbacks that wait for its renewal. */
  private readonly renewals = new Map<bigint, (() => void)[]>()
  /** Whether the next checkpoint is to be proposed as soon as possible, without waiting for a tick. */
  private isNextUrgent = false

  /**
   * Proposes an empty checkpoint together with the takeover, to show that this leader records its renewals.
   *
   * Leaders of earlier releases do not record theirs. So if a term ends without any checkpoint, the store assumes such
   * a leader, and discards all older checkpoints. The empty one prevents that, even if this term is very short.
   */
  static announce(member: LessorMember, term: number): void {
    // Checkpoints are written only once every member runs a release that understands them.
    if (!member.store.hasRule('lease-checkpoints')) return
    member.submit(
      { type: 'leaseCheckpoint', term, time: 0, grantedThrough: 0, renewed: [], renewableUntil: 0 },
      { applied: ignore, readable: ignore, failed: ignore },
    )
  }

  constructor(member: LessorMember, ports: LessorPorts, term: number, onApplied: (renewed: readonly bigint[]) => void) {
    this.member = member
    this.ports = ports
    this.term = term
    this.onApplied = onApplied
    this.localTimeAtTakeover = ports.now()
    this.leaseTimeAtTakeover = member.store.leases.time
    this.reading = { time: this.leaseTimeAtTakeover, grantedThrough: 0 }
    this.readAt = this.localTimeAtTakeover
  }

  /** Converts a local time to the lease clock. */
  private leaseTime(localTime: number): Milliseconds {
    const time = this.leaseTimeAtTakeover + Math.floor(localTime - this.localTimeAtTakeover)
    return Math.min(time, leaseTimeMax)
  }

  /**
   * Whether the next leader would honor a renewal that is acknowledged now. If less than half of the lease's window is
   * left, this also queues the lease for the next checkpoint, which extends the window.
   */
  allowsRenewal({ id, grantedAt, renewedBy }: Lease, now: number): boolean {
    if (!this.member.store.hasRule('lease-checkpoints')) return true

    const windowLeft = (renewedBy ?? 0) - this.leaseTime(now)
    if (windowLeft < renewalWindowMs / 2) this.enqueue(id)

    // The rest is rule 1: no reading that was proposed so far may be beyond the lease's `renewedBy`.
    if (renewedBy !== undefined) return renewedBy >= this.reading.time

    // A new lease has no `renewedBy` yet, and will get the time of the first reading after its grant. So rule 1 holds
    // until a second reading is taken. For example, suppose that the last two readings covered the grants through 5 and
    // through 8. Lease 7 has seen one reading, and may be renewed. Lease 4 has seen both, and must wait.
    return grantedAt > this.previousGrantedThrough
  }

  private enqueue(id: bigint): void {
    if (!this.renewals.has(id)) this.renewals.set(id, [])
  }

  /**
   * For a renewal that `allowsRenewal` has refused: gets it into a checkpoint as soon as possible. Calls `recorded`
   * once that checkpoint is applied, and never if the checkpoint fails.
   */
  recordRenewal(id: bigint, recorded: () => void): void {
    const waiting = this.renewals.get(id) ?? []
    this.renewals.set(id, [...waiting, recorded])

    if (this.isNextUrgent) return
    this.isNextUrgent = true
    // `later` waits until the current call stack has unwound. Renewals that arrive before then share the checkpoint.
    this.ports.later(() => this.propose())
  }

  /** Called periodically. Proposes a checkpoint if renewals are queued, or if it is time to advance the lease clock. */
  tick(): void {
    if (!this.member.store.hasRule('lease-checkpoints')) return
    if (this.renewals.size > 0 || this.isDue()) this.propose()
  }

  /**
   * Whether it is time to advance the lease clock. That is needed only while some lease is running out, which means
   * that its window has passed without a renewal.
   *
   * A leader change loses the time since the last checkpoint. To keep that loss small, the interval is at most a tenth
   * of such a lease's TTL. It is also at most a third of this term's age, so that even short terms make progress.
   */
  private isDue(): boolean {
    const now = this.ports.now()
    const time = this.leaseTime(now)
    const waited = now - this.readAt
    const isDueWhateverTtl = waited >= Math.min(intervalMaxMs, (now - this.localTimeAtTakeover) / 3)

    for (const { renewedBy = 0, ttlSeconds } of this.member.store.leases.values()) {
      const isRunningOut = renewedBy < time
      const tenthOfTtlMs = (ttlSeconds * 1000) / 10
      if (isRunningOut && (isDueWhateverTtl || waited >= tenthOfTtlMs)) return true
    }
    return false
  }

  /** Proposes a checkpoint with the queued renewals. Only one checkpoint is in flight at a time. */
  private propose(): void {
    if (this.isInFlight) return
    this.isInFlight = true

    const { renewed, waiting } = this.takeRenewals()
    // By rule 2, the clock may advance only if no renewal is left in the queue.
    const listsWholeQueue = this.renewals.size === 0
    if (listsWholeQueue && this.needsReading(renewed)) this.readClock()

    // The checkpoint is submitted below, and is then either applied or fails. Both cases end here. Only an applied
    // checkpoint passes the callbacks of its renewals.
    const endCheckpoint = (renewalCallbacks: readonly (() => void)[]): void =>
      this.ports.later(() => {
        this.isInFlight = false
        for (const call of renewalCallbacks) call()
        if (this.isNextUrgent) this.propose()
      })
    const applied = (): void => {
      this.hasFailed = false
      endCheckpoint([() => this.onApplied(renewed), ...waiting])
    }
    const failed = (): void => {
      this.hasFailed = true
      // Some of these renewals may have been acknowledged, so the next checkpoint must list them again (rule 2).
      for (const id of renewed) this.enqueue(id)
      endCheckpoint([])
    }

    // The end of the new window, which becomes the `renewedBy` of the listed leases.
    const renewableUntil = this.leaseTime(this.ports.now()) + renewalWindowMs
    this.member.submit(
      { type: 'leaseCheckpoint', term: this.term, ...this.reading, renewed, renewableUntil },
      // `readable` is called only for reads.
      { applied, readable: ignore, failed },
    )
  }

  /**
   * Whether this checkpoint needs a new reading of the clock. A new reading has a cost: by rule 1, it makes the next
   * renewal of every idle lease wait for the log. So a checkpoint repeats the last reading, except in two cases:
   *
   * - It lists a lease that was granted after the last reading. The store ignores a lease that no reading has covered.
   * - It is time to advance the clock.
   *
   * There is no new reading while renewals cannot be recorded, as when all disks are full or stalled. The clock would
   * pass the windows that cannot be extended, and every renewal would then have to wait for the log.
   */
  private needsReading(renewed: readonly bigint[]): boolean {
    if (this.hasFailed && renewed.length > 0) return false

    const { leases } = this.member.store
    const isNew = (id: bigint): boolean => (leases.get(id)?.grantedAt ?? 0) > this.reading.grantedThrough
    return renewed.some(isNew) || this.isDue()
  }

  private readClock(): void {
    // A faulty PBFT member can advance the lease clock during this term. Continue from there, or else every new lease
    // would get an earlier time, and would seem to have been idle since.
    const leadMs = Math.min(this.member.store.leases.time, leaseTimeMax) - this.leaseTime(this.ports.now())
    if (leadMs > 0) this.leaseTimeAtTakeover += leadMs

    this.previousGrantedThrough = this.reading.grantedThrough
    // Despite its name, `leases.clock` is not the lease clock. It is the counter that numbers the grants.
    this.reading = { time: this.leaseTime(this.ports.now()), grantedThrough: this.member.store.leases.clock }
    this.readAt = this.ports.now()
  }

  /** Takes as many queued renewals as fit in one checkpoint: their lease IDs, and the callbacks that wait for them. */
  private takeRenewals(): { readonly renewed: bigint[]; readonly waiting: (() => void)[] } {
    const renewed: bigint[] = []
    const waiting: (() => void)[] = []
    for (const [id, callbacks] of this.renewals) {
      if (renewed.length === renewalsMax) break
      this.renewals.delete(id)
      renewed.push(id)
      waiting.push(...callbacks)
    }

    // Any renewals that did not fit get another checkpoint right after this one.
    this.isNextUrgent = this.renewals.size > 0
    return { renewed, waiting }
  }
}
