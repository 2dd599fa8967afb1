import { Probe } from '../requests/probe.ts'
import { renewalWindowMs } from './checkpointer.ts'
import type { Lease } from './leases.ts'
import type { LessorMember, LessorPorts } from './lessor-ports.ts'
import { endsPerTick, Lessor, lostLease } from './lessor.ts'
import type { OperationResult } from '../store.ts'

/** A member's own record of a lease, by which it checks on the leader. */
interface Watched {
  readonly lease: Lease
  /** The time by which the leader must have expired the lease. */
  overdueAt: number
  /** The latest time at which the lease may have been renewed, by this member's own clock. */
  renewedBy: number
}

/**
 * Expires leases in Byzantine mode. The leader times them, as with the other engines, and all other members monitor it.
 * Every renewal regrants the lease through the log, and any member expires a lease that the leader has left active long
 * past its TTL. An expiration names the grant, so it has no effect after a renewal that its proposer had not seen.
 *
 * The terms are PBFT's: the leader is the primary, its term is a view, and an election is a view change.
 *
 * Each member therefore knows from its own clock how long a lease has gone without a renewal, and a view change needs
 * no checkpoints. Checkpoints come from the primary, which may be faulty, so a member reads them only once, at startup.
 */
export class WatchedLessor extends Lessor {
  private readonly clock: QuorumClock
  /** How long past its TTL a lease may stay active before this member expires it. */
  private readonly overdueAfterMs: number
  private readonly watched = new Map<bigint, Watched>()
  /** The view whose primary this member monitors, or undefined during a view change. */
  private view: number | undefined
  /**
   * An empty write. Once it is applied, this member has applied everything decided before its startup. Undefined from
   * then on.
   */
  private startup: Probe | undefined

  constructor(member: LessorMember, ports: LessorPorts, overdueAfterMs: number, graceMs?: number) {
    const clock = new QuorumClock(member, () => ports.now())
    super(member, { ...ports, now: () => clock.now() }, graceMs)
    this.startup = new Probe(member)
    this.overdueAfterMs = overdueAfterMs
    this.clock = clock
  }

  override tick(): void {
    this.clock.tick()
    this.startup?.send(() => this.readCheckpoints())
    super.tick()

    for (const lease of this.member.store.leases.values()) if (!this.watched.has(lease.id)) this.watch(lease)
    this.followView()
    if (this.view !== undefined) this.expireOverdue(this.view)
  }

  /** Proposes the expiration of the leases that the primary of this view should have expired by now. */
  private expireOverdue(view: number): void {
    const now = this.clock.now()

    // The primary of a later view extends the lease, and this expiration must then have no effect. But if a faulty
    // member has claimed a future term, only the highest possible term overrides it.
    const term = this.hasFutureClaim ? Number.MAX_SAFE_INTEGER : view

    let left = endsPerTick
    for (const [id, watched] of this.watched) {
      if (watched.overdueAt > now) continue
      if (left === 0) return
      left--

      // Propose the expiration again later, in case this one is lost.
      watched.overdueAt = now + this.overdueAfterMs
      this.member.submit({ type: 'leaseExpire', id, grantedAt: watched.lease.grantedAt, term }, ignored)
    }
  }

  /**
   * The former primary may have delayed renewals. So the first new view after a renewal extends the lease, as with the
   * other engines, and later views do not.
   */
  private followView(): void {
    const { leader, term } = this.member.replica.status
    const view = leader === undefined ? undefined : term
    if (view === this.view) return

    this.view = view
    if (view === undefined) return
    const provenIdleTime = 0
    for (const watched of this.watched.values()) this.resume(watched, provenIdleTime)
  }

  /** Once, at startup, takes each lease's idle time from the checkpoints. */
  private readCheckpoints(): void {
    if (this.startup === undefined) return

    this.startup = undefined
    const { leases } = this.member.store
    for (const lease of leases.values()) {
      const idleTime = leases.idleTime(lease)
      if (idleTime > 0) {
        const watched = this.watched.get(lease.id) ?? this.watch(lease)
        this.resume(watched, idleTime)
      }
    }
  }

  /** Resumes the countdown of a lease that has not been renewed for at least `idleTime`. */
  private resume(watched: Watched, idleTime: number): void {
    const now = this.clock.now()
    watched.renewedBy = Math.min(watched.renewedBy, now - idleTime)
    watched.overdueAt = now + this.timeLeft(watched.lease, now - watched.renewedBy) + this.overdueAfterMs
  }

  protected override idleTime({ id }: Lease): number {
    // A takeover needs the idle times, and may be applied before the startup probe that would otherwise read them.
    this.readCheckpoints()
    return Math.max(0, this.clock.now() - (this.watched.get(id)?.renewedBy ?? Infinity))
  }

  /** Never renews locally, because the other members must see every renewal. */
  override renewHere(): undefined {
    return undefined
  }

  override granted(lease: Lease): void {
    super.granted(lease)
    this.watch(lease)
  }

  override ended(lease: Lease): void {
    super.ended(lease)
    this.watched.delete(lease.id)
  }

  override restored(): void {
    super.restored()
    this.watched.clear()
  }

  /** A renewal needs no response from the leader. It takes effect when it is applied. */
  override ask(type: 'leaseAsk' | 'leaseRenew', id: bigint, told: (seconds: number) => void): () => void {
    if (type === 'leaseAsk') return super.ask(type, id, told)

    let isAwaited = true
    const applied = (result: OperationResult): void => {
      if (isAwaited) told(result.type === 'leaseGrant' ? result.ttlSeconds : lostLease)
    }
    this.member.submit({ type: 'leaseRegrant', id }, { ...ignored, applied })
    return () => {
      isAwaited = false
    }
  }

  /**
   * Whether a faulty member has claimed the leases for a future term. No real leader can take them over then, so none
   * answers TTL requests. Leases still work, because every member renews and expires them through the log.
   */
  private get hasFutureClaim(): boolean {
    return this.member.store.leases.term > this.member.replica.status.term
  }

  /** Called by the store for a TTL request. If no leader will respond, each member responds from its own record. */
  override asked(id: bigint, question: bigint): void {
    super.asked(id, question)

    const watched = this.watched.get(id)
    if (watched === undefined || !this.hasFutureClaim) return

    const left = watched.overdueAt - this.overdueAfterMs - this.clock.now()
    this.told(question, Math.max(0, Math.floor(left / 1000)))
  }

  private watch(lease: Lease): Watched {
    const now = this.clock.now()
    const overdueAt = now + lease.ttlSeconds * 1000 + this.overdueAfterMs
    const watched = { lease, overdueAt, renewedBy: now + renewalWindowMs }
    this.watched.set(lease.id, watched)
    return watched
  }
}

const ignore = (): void => {}
const ignored = { applied: ignore, readable: ignore, failed: ignore }

/** The minimum time that the clock runs after a decision: three ticks, enough for a write and its response. */
const leewayMinMs = 1500

/**
 * A clock that pauses while the cluster makes no progress, because clients cannot renew their leases then. PBFT needs
 * it because its primary, unlike a Raft leader, does not step down without a quorum.
 *
 * Leases do not restart after a pause, so a slow primary can slow the clock down but cannot set it back.
 */
class QuorumClock {
  private readonly member: LessorMember
  private readonly realTime: () => number
  /** How far the log was decided at the last confirmation. A change shows progress. */
  private decided = 0
  /** The real time at which this member last saw a decision, and this clock's reading at that moment. */
  private confirmedAt: number
  private counted = 0
  /** How long the clock keeps running after that. */
  private leewayMs = leewayMinMs
  /** Distinguishes an idle cluster from a stalled one. */
  private readonly probe: Probe

  constructor(member: LessorMember, realTime: () => number) {
    this.member = member
    this.realTime = realTime
    this.probe = new Probe(member)
    this.confirmedAt = realTime()
  }

  now(): number {
    return this.counted + Math.min(this.realTime() - this.confirmedAt, this.leewayMs)
  }

  tick(): void {
    const { decided } = this.member.replica.status
    // Without leases, nothing depends on the clock, so it needs no probes.
    if (decided !== this.decided || this.member.store.leases.count === 0) this.confirm(decided)
    else if (this.realTime() - this.confirmedAt >= this.leewayMs / 4) this.probe.send()
  }

  private confirm(decided: number): void {
    this.decided = decided
    this.counted = this.now()
    this.confirmedAt = this.realTime()

    let shortestTtl = Infinity
    for (const { ttlSeconds } of this.member.store.leases.values()) shortestTtl = Math.min(shortestTtl, ttlSeconds)
    // The leeway is a quarter of the shortest TTL, so long leases need few probes.
    this.leewayMs = shortestTtl === Infinity ? leewayMinMs : Math.max(leewayMinMs, (shortestTtl * 1000) / 4)
  }
}
