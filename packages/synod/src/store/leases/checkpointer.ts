import type { Milliseconds } from '../../core/index.ts'
import type { LeaseCheckpointOperation } from '../operations/operation-types.ts'
import type { Lease } from './leases.ts'
import type { LessorMember, LessorPorts } from './lessor-ports.ts'

/**
 * How long the leader may renew a lease after it has recorded a renewal. The next leader must assume that it did, so
 * this is also the most that a leader change adds to a lease.
 */
export const renewalWindowMs = 60_000
/** The longest interval between checkpoints while a lease is running out. */
const intervalMaxMs = 60_000
/** The maximum number of renewals in one checkpoint. Each takes eight bytes. */
const renewalsMax = 10_000

const ignore = (): void => {}

/**
 * A reading of the lease clock (`time`), and the number of the last grant before it (`grantedThrough`). Grants are
 * numbered by a counter that rises with each grant and end, and a lease's `grantedAt` is such a number.
 */
type Reading = Pick<LeaseCheckpointOperation, 'time' | 'grantedThrough'>

/**
 * Writes the lease checkpoints for one leader's term, so that leases expire even if no leader lasts as long as their
 * TTL. The leader's `Lessor` creates it after the takeover (the log entry with which a new leader claims the leases),
 * ticks it, and consults it before it acknowledges a renewal.
 *
 * Checkpoints advance one clock for all leases (`Leases.time`). The next leader shortens a lease by as much as that
 * clock is ahead of the lease's `renewedBy`. A checkpoint that lists a lease moves `renewedBy` a whole window ahead, so
 * a lease that is renewed constantly appears in the log only twice per window.
 *
 * The next leader may have any subset of this term's checkpoints that includes the applied ones. Two rules make sure
 * that no such subset charges a lease for time before an acknowledged renewal:
 *
 * 1. A renewal is acknowledged only if no checkpoint proposed so far has a time beyond the lease's `renewedBy`.
 *    Otherwise it waits until a checkpoint that lists the lease is applied.
 * 2. A renewal near or past the end of its window stays queued until a checkpoint that lists it is applied, and a
 *    checkpoint advances the clock only if it lists the whole queue.
 */
export class Checkpointer {
  private readonly member: LessorMember
  private readonly ports: LessorPorts
  private readonly term: number
  /** The local time and the lease time at the takeover. */
  private readonly startedAt: Milliseconds
  private readonly startTime: Milliseconds
  /** The reading in the latest checkpoint, which may not be applied yet, and the local time at which it was taken. */
  private reading: Reading
  private readAt: Milliseconds
  /** `grantedThrough` of the reading before that one. */
  private grantedEarlier = 0
  /** Whether a checkpoint has been proposed, and has neither been applied nor failed yet. */
  private isInFlight = false
  /** The renewals for the next checkpoint, each with the callbacks that wait for it. */
  private readonly renewals = new Map<bigint, (() => void)[]>()
  /** Whether another checkpoint is to be proposed as soon as possible, without waiting for a tick. */
  private isScheduled = false

  /**
   * Accompanies the takeover with an empty checkpoint. It shows that this leader records its renewals, even if it is
   * replaced before it writes another one.
   */
  static announce(member: LessorMember, term: number): void {
    // Checkpoints are written only once the cluster level guarantees that every member understands them.
    if (!member.store.hasRule('lease-checkpoints')) return
    member.submit(
      { type: 'leaseCheckpoint', term, time: 0, grantedThrough: 0, renewed: [], renewableUntil: 0 },
      { applied: ignore, readable: ignore, failed: ignore },
    )
  }

  constructor(member: LessorMember, ports: LessorPorts, term: number) {
    this.member = member
    this.ports = ports
    this.term = term
    this.startedAt = ports.now()
    this.startTime = member.store.leases.time
    this.reading = { time: this.startTime, grantedThrough: 0 }
    this.readAt = this.startedAt
  }

  /** The current lease time. A faulty PBFT member may have set it to the largest number that can be encoded. */
  private get time(): Milliseconds {
    const time = this.startTime + Math.floor(this.ports.now() - this.startedAt)
    return Math.min(time, Number.MAX_SAFE_INTEGER - renewalWindowMs)
  }

  /**
   * Whether the next leader would honor a renewal that is acknowledged now. If less than half of the lease's window is
   * left, this also queues the lease for the next checkpoint, which extends the window.
   */
  allowsRenewal({ id, grantedAt, renewedBy }: Lease): boolean {
    if (!this.member.store.hasRule('lease-checkpoints')) return true

    const left = (renewedBy ?? 0) - this.time
    if (left < renewalWindowMs / 2) this.enqueue(id)

    // A new lease gets its `renewedBy` from the first reading after its grant, so only a second one can charge it.
    if (renewedBy === undefined) return grantedAt > this.grantedEarlier
    return renewedBy >= this.reading.time
  }

  private enqueue(id: bigint): void {
    if (!this.renewals.has(id)) this.renewals.set(id, [])
  }

  /** Calls `recorded` once a checkpoint with this renewal is applied. If the checkpoint fails, it is never called. */
  recordRenewal(id: bigint, recorded: () => void): void {
    const waiting = this.renewals.get(id) ?? []
    this.renewals.set(id, [...waiting, recorded])

    if (this.isScheduled) return
    this.isScheduled = true
    this.ports.later(() => this.propose())
  }

  tick(): void {
    if (!this.member.store.hasRule('lease-checkpoints')) return
    if (this.renewals.size > 0 || this.isDue()) this.propose()
  }

  /**
   * A checkpoint is needed only while some lease is running out. The time since the last one is lost at a leader change,
   * so the interval is a fraction of both the shortest TTL and the age of this term.
   */
  private isDue(): boolean {
    const { time } = this
    const now = this.ports.now()
    const waited = now - this.readAt
    const isDueForAll = waited >= Math.min(intervalMaxMs, (now - this.startedAt) / 3)

    for (const { renewedBy = 0, ttlSeconds } of this.member.store.leases.values()) {
      const isRunningOut = renewedBy < time
      const tenthOfTtlMs = (ttlSeconds * 1000) / 10
      if (isRunningOut && (isDueForAll || waited >= tenthOfTtlMs)) return true
    }
    return false
  }

  private propose(): void {
    if (this.isInFlight) return
    this.isInFlight = true

    const { renewed, waiting } = this.takeRenewals()
    const listsWholeQueue = this.renewals.size === 0
    if (listsWholeQueue && this.needsReading(renewed)) this.readClock()

    const finish = (recorded: readonly (() => void)[]): void =>
      this.ports.later(() => {
        this.isInFlight = false
        for (const call of recorded) call()
        if (this.isScheduled) this.propose()
      })
    const failed = (): void => {
      // Some of these renewals may have been acknowledged, so the next checkpoint must list them again (rule 2).
      for (const id of renewed) this.enqueue(id)
      finish([])
    }

    const renewableUntil = this.time + renewalWindowMs
    this.member.submit(
      { type: 'leaseCheckpoint', term: this.term, ...this.reading, renewed, renewableUntil },
      { applied: () => finish(waiting), readable: ignore, failed },
    )
  }

  /**
   * Whether this checkpoint needs a new reading of the clock. A checkpoint repeats the last reading if it can, because
   * a new one makes the next renewal of every idle lease wait. But listing a lease has no effect until a reading has
   * followed its grant.
   */
  private needsReading(renewed: readonly bigint[]): boolean {
    const { leases } = this.member.store
    const isNew = (id: bigint): boolean => (leases.get(id)?.grantedAt ?? 0) > this.reading.grantedThrough
    return renewed.some(isNew) || this.isDue()
  }

  private readClock(): void {
    this.grantedEarlier = this.reading.grantedThrough
    // `leases.clock` is not a time. It is the logical clock that counts grants and ends.
    this.reading = { time: this.time, grantedThrough: this.member.store.leases.clock }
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

    this.isScheduled = this.renewals.size > 0
    return { renewed, waiting }
  }
}
