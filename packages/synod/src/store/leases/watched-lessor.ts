import { Probe } from '../requests/probe.ts'
import { leaseTimeMax, renewalWindowMs } from './checkpointer.ts'
import type { Lease } from './leases.ts'
import type { LessorMember, LessorPorts } from './lessor-ports.ts'
import { expirationsPerBatch, Lessor, lostLease } from './lessor.ts'
import type { OperationResult } from '../store.ts'

/** A member's own record of a lease, by which it checks on the leader. */
interface Watched {
  readonly lease: Lease
  /** If the lease still exists at this time, the leader has failed to expire it. */
  overdueAt: number
  /**
   * The time from which the lease counts as idle. It matters only when a countdown resumes, as after a view change.
   *
   * A renewal at 10 s sets it to 70 s, one `renewalWindowMs` later (see `watch`). A view change at 15 s moves it back
   * to 15 s, and further view changes leave it there.
   */
  renewedBy: number
}

/**
 * The lessor (the part of a member that renews and expires leases) for Byzantine mode. It uses PBFT's terms: the leader
 * is the primary, its term is a view, and an election is a view change.
 *
 * The primary times the leases, as with the other engines. A new primary first claims them for its term, with an
 * operation in the log that is called its _takeover_.
 *
 * But the primary may be faulty and never expire a lease, so every member watches it. For that, every renewal goes
 * through the log, as a new grant of the same lease. Each member thus knows from its own clock how long a lease has
 * been _idle_, that is, without a renewal. If a lease is long overdue, the member proposes the expiration itself. An
 * expiration names the grant that it ends, so it has no effect if the lease was renewed in the meantime.
 *
 * So there are two timers for each lease. Suppose that its TTL is 10 s, and `overdueAfterMs` is 5 s. The base class
 * counts only on the primary, and proposes the expiration 10 s after the last renewal. This class counts on every
 * member, and proposes it after 15 s, and then every 5 s until the lease has ended. Both read the `QuorumClock` below.
 *
 * The primary also records the leases' idle times in the log, in _checkpoints_. Since those could be false, a member
 * reads them only once, at startup, when it has no observations of its own.
 */
export class WatchedLessor extends Lessor {
  private readonly clock: QuorumClock
  /** How long past its TTL a lease may stay active before this member expires it. */
  private readonly overdueAfterMs: number
  private readonly watched = new Map<bigint, Watched>()
  /** The view whose primary this member monitors, or undefined during a view change. */
  private view: number | undefined
  /**
   * Sends an empty write through the log. Once that is applied, this member has caught up with everything that was
   * decided before its startup, and reads the checkpoints. The field is undefined from then on.
   */
  private startupProbe: Probe | undefined

  /** `graceMs` is the extra time that a lease's holder gets after a view change, to find the new primary. */
  constructor(member: LessorMember, ports: LessorPorts, overdueAfterMs: number, graceMs?: number) {
    // The base class gets this clock too, so that its countdowns also stop while the cluster makes no progress.
    const clock = new QuorumClock(member, () => ports.now())
    super(member, { ...ports, now: () => clock.now() }, graceMs)
    this.startupProbe = new Probe(member)
    this.overdueAfterMs = overdueAfterMs
    this.clock = clock
  }

  override tick(): void {
    this.clock.tick()
    this.startupProbe?.send(() => this.readCheckpoints())
    super.tick()

    for (const lease of this.member.store.leases.values()) if (!this.watched.has(lease.id)) this.watch(lease)
    this.followView()
    if (this.view !== undefined) this.expireOverdue(this.view)
  }

  /** Proposes the expiration of the leases that the primary of this view should have expired by now. */
  private expireOverdue(view: number): void {
    const now = this.clock.now()

    // An expiration names a term, and is ignored if the leases have been taken over for a later term. A faulty member
    // could abuse that, by a takeover for a term far in the future. If that has happened, name the highest possible
    // term, so that the expiration still takes effect.
    const term = this.hasFutureClaim ? Number.MAX_SAFE_INTEGER : view

    // The number of expirations per tick is limited, so that clients' writes get through in between.
    let expirationsLeft = expirationsPerBatch
    for (const [id, watched] of this.watched) {
      if (watched.overdueAt > now) continue
      if (expirationsLeft === 0) return
      expirationsLeft--

      // Propose the expiration again later, in case this one is lost.
      watched.overdueAt = now + this.overdueAfterMs
      this.member.submit({ type: 'leaseExpire', id, grantedAt: watched.lease.grantedAt, term }, ignored)
    }
  }

  /**
   * Notices a new view, and gives the leases more time, because the former primary may have held back renewals.
   *
   * Repeated view changes must not keep a lease alive forever, so its idle time counts from the first view change after
   * its last renewal. Suppose that views change 5 and 8 seconds after a renewal. The first change restores the full
   * TTL, but at the second, the lease counts as idle for 3 seconds.
   */
  private followView(): void {
    const { leader, term } = this.member.replica.status
    const view = leader === undefined ? undefined : term
    if (view === this.view) return

    this.view = view
    if (view === undefined) return
    // A view change reveals no idle time beyond what each lease's `renewedBy` already says.
    const provenIdleTime = 0
    for (const watched of this.watched.values()) this.resumeCountdown(watched, provenIdleTime)
  }

  /** Once, at startup, takes each lease's idle time from the checkpoints. */
  private readCheckpoints(): void {
    if (this.startupProbe === undefined) return

    this.startupProbe = undefined
    const { leases } = this.member.store
    // No correct leader's checkpoint reaches such a time, so even a new lease would seem idle.
    if (leases.time > leaseTimeMax) return

    for (const lease of leases.values()) {
      const idleTime = leases.idleTime(lease)
      if (idleTime > 0) {
        const watched = this.watched.get(lease.id) ?? this.watch(lease)
        this.resumeCountdown(watched, idleTime)
      }
    }
  }

  /** Resumes the countdown of a lease that has not been renewed for at least `idleTime`. */
  private resumeCountdown(watched: Watched, idleTime: number): void {
    const now = this.clock.now()
    watched.renewedBy = Math.min(watched.renewedBy, now - idleTime)

    // `timeLeft` is the TTL, minus the part of the idle time that exceeds the grace period.
    watched.overdueAt = now + this.timeLeft(watched.lease, now - watched.renewedBy) + this.overdueAfterMs
  }

  /** When this member's own takeover is applied, the base class asks this for each lease, to start its countdown. */
  protected override idleTime({ id }: Lease): number {
    // Soon after a start, the takeover may be applied before the startup probe, so the checkpoints may still be unread.
    this.readCheckpoints()
    // A lease that is not watched yet counts as not idle.
    return Math.max(0, this.clock.now() - (this.watched.get(id)?.renewedBy ?? Infinity))
  }

  /** Never renews locally, because the other members must see every renewal. */
  override renewHere(): undefined {
    return undefined
  }

  /**
   * Holds nothing, because a renewal counts only once the other members see it too.
   *
   * @internal
   */
  override hold(): () => void {
    return super.hold([])
  }

  /** Called when the store has applied a grant, which includes every renewal. */
  override granted(lease: Lease): void {
    super.granted(lease)
    this.watch(lease)
  }

  override ended(lease: Lease): void {
    super.ended(lease)
    this.watched.delete(lease.id)
  }

  /** Called when a snapshot has replaced the store. The next tick begins to watch the new store's leases. */
  override restored(): void {
    super.restored()
    this.watched.clear()
  }

  /**
   * Passes on a client's request for a lease's TTL (`leaseAsk`) or for a renewal, and returns a function that cancels
   * it. `told` receives the seconds that are left. If there is no such lease, a renewal gets `lostLease`, and a TTL
   * request gets no response. A renewal does not wait for the leader, because it takes effect when it is applied.
   */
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
   * Whether a faulty member has taken the leases over for a future term. No real leader can take them over then, so
   * none answers TTL requests. Leases still work, because every member renews and expires them through the log.
   */
  private get hasFutureClaim(): boolean {
    return this.member.store.leases.term > this.member.replica.status.term
  }

  /**
   * Called on every member when a TTL request is applied. `question` is the request's ID. Normally the leader responds
   * through the log. If no leader can (see `hasFutureClaim`), each member computes the TTL from its own record instead,
   * and `told` passes that to the waiting client, if the client is connected to this member.
   */
  override asked(id: bigint, question: bigint): void {
    super.asked(id, question)

    const watched = this.watched.get(id)
    if (watched === undefined || !this.hasFutureClaim) return

    const expiresAt = watched.overdueAt - this.overdueAfterMs
    const msLeft = expiresAt - this.clock.now()
    this.told(question, Math.max(0, Math.floor(msLeft / 1000)))
  }

  /** Starts the lease's countdown with its full TTL. */
  private watch(lease: Lease): Watched {
    const now = this.clock.now()
    const overdueAt = now + lease.ttlSeconds * 1000 + this.overdueAfterMs
    // With the other engines, a leader may go on renewing a lease for `renewalWindowMs` without recording it, so idle
    // time counts only after that window. The same allowance applies here. A view change ends the window early.
    const watched = { lease, overdueAt, renewedBy: now + renewalWindowMs }
    this.watched.set(lease.id, watched)
    return watched
  }
}

const ignore = (): void => {}
/** The callbacks for an operation whose outcome nobody waits for. */
const ignored = { applied: ignore, readable: ignore, failed: ignore }

/** The minimum time that the clock runs after a decision: three ticks, enough for a write and its response. */
const leewayMinMs = 1500

/**
 * A clock that stops while the cluster makes no progress, because clients cannot renew their leases then. Raft needs no
 * such clock, since a leader without a quorum steps down and stops counting. PBFT's primary does not step down.
 *
 * Each decision in the log confirms that the cluster works, and the clock then runs for a limited time, the leeway.
 * After a stop it continues where it was, so a slow primary can delay an expiration, but cannot reset a lease.
 */
class QuorumClock {
  private readonly member: LessorMember
  private readonly realTime: () => number
  /** How far the log was decided at the last confirmation. A change shows progress. */
  private decided = 0
  /** The real time of the last confirmation. */
  private confirmedAt: number
  private readingAtConfirmation = 0
  /** How long the clock keeps running after a confirmation. */
  private leewayMs = leewayMinMs
  /** Sends an empty write. An idle cluster decides it, and so keeps the clock running, while a stalled one does not. */
  private readonly probe: Probe

  constructor(member: LessorMember, realTime: () => number) {
    this.member = member
    this.realTime = realTime
    this.probe = new Probe(member)
    this.confirmedAt = realTime()
  }

  now(): number {
    return this.readingAtConfirmation + Math.min(this.realTime() - this.confirmedAt, this.leewayMs)
  }

  tick(): void {
    const { decided } = this.member.replica.status
    const hasProgressed = decided !== this.decided
    // Without leases, nothing depends on the clock, so it may run without proof.
    if (hasProgressed || this.member.store.leases.count === 0) this.confirm(decided)
    // Probe early, so that the decision arrives well before the leeway is used up.
    else if (this.realTime() - this.confirmedAt >= this.leewayMs / 4) this.probe.send()
  }

  private confirm(decided: number): void {
    this.decided = decided
    this.readingAtConfirmation = this.now()
    this.confirmedAt = this.realTime()

    let shortestTtl = Infinity
    for (const { ttlSeconds } of this.member.store.leases.values()) shortestTtl = Math.min(shortestTtl, ttlSeconds)
    // The leeway is a quarter of the shortest TTL, so long leases need few probes.
    this.leewayMs = shortestTtl === Infinity ? leewayMinMs : Math.max(leewayMinMs, (shortestTtl * 1000) / 4)
  }
}
