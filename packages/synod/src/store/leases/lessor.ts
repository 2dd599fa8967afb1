import { finish, sortedInSteps, type Milliseconds, type Steps } from '../../core/index.ts'
import { Checkpointer } from './checkpointer.ts'
import type { Lease } from './leases.ts'
import type { LeaseQuery, LessorMember, LessorPorts } from './lessor-ports.ts'
import type { StoreContext } from '../replicated-store.ts'
import { costs, Pace } from '../requests/pace.ts'
import type { StoreObserver } from '../store.ts'

/** How often the lessor checks for expired leases. */
const tickMs = 500
/** The maximum number of expirations that are proposed together, so that client writes get through in between. */
export const expirationsPerBatch = 1000

/** The TTL that etcd's API reports for a lease that does not exist. */
export const lostLease = -1

/** The time at which a lease expires, on the leader's clock. */
interface Countdown {
  readonly lease: Lease
  endsAt: number
  /** The number of renewals that have arrived, and wait until the leadership is confirmed. See `Lessor.hold`. */
  holds: number
  /** Whether a renewal waits for a checkpoint. This stays set if a checkpoint fails, until a later one is applied. */
  awaitsCheckpoint: boolean
}

function startCountdown(lease: Lease, endsAt: number): Countdown {
  return { lease, endsAt, holds: 0, awaitsCheckpoint: false }
}

/** A lease does not run out while a renewal is waiting, because its holder has done all that it can. */
function hasRunOut({ endsAt, holds, awaitsCheckpoint }: Countdown, now: number): boolean {
  return endsAt <= now && holds === 0 && !awaitsCheckpoint
}

function restart(countdown: Countdown, now: number): void {
  countdown.endsAt = now + countdown.lease.ttlSeconds * 1000
}

/**
 * Renews and expires leases. Every member has a lessor, but only the leader's counts the leases down, on its own clock.
 * When a lease runs out, the leader proposes its expiration, and the lease ends once that operation is applied.
 *
 * A new leader first claims the leases with a `leaseLead` operation in the log, which is called its takeover. From then
 * on, an earlier leader's expirations have no effect, so only then may the new leader acknowledge renewals. It gives
 * each lease its full TTL, less the time for which the lease is known to have been idle. That is known from
 * checkpoints, the log entries in which leaders record the passing of time (see `Checkpointer`).
 *
 * To renew a lease, the leader restarts its countdown. It may acknowledge that at once if the checkpoints already allow
 * for a renewal at this time (`renew`). Otherwise the next leader would take the lease for idle, so the renewal must
 * first be recorded in a new checkpoint (`renewAfterCheckpoint`).
 *
 * The server forwards a follower's renewals to the leader by itself. For TTL requests, and as the fallback for renewals,
 * the lessor has two ways to reach the leader:
 *
 * - A lease query is a direct message. It is fast, but not always available. The member sends it in `askAfterRead`,
 *   and the leader handles it in `respond`.
 * - A question goes through the log, and so does its response. Every member applies both, and its store then calls the
 *   method on the right:
 *
 *       proposer   method            operation                 called on every member
 *       member     ask               leaseAsk or leaseRenew    asked or renewalAsked, where only the leader acts
 *       leader     proposeResponse   leaseTell                 told, where only the member that asked acts
 *
 * The store also calls `granted`, `ended` and `restored` as it applies operations.
 */
export class Lessor implements StoreObserver {
  protected readonly member: LessorMember
  private readonly ports: LessorPorts
  private readonly graceMs: Milliseconds
  private stopTicking: (() => void) | undefined
  /** The term in which this member leads and times leases, or undefined. It can be 0, which is PBFT's first view. */
  private term: number | undefined
  /** Set once this member's takeover has been applied, and undefined before. */
  private checkpointer: Checkpointer | undefined
  private readonly countdowns = new Map<bigint, Countdown>()
  /** Leases whose expiration has been proposed, but not yet decided or rejected. */
  private readonly expirationsInFlight = new Set<bigint>()
  /** Whether more leases had run out than fit into the last batch of expirations. */
  private hasBacklog = false
  /** This member's open questions to the leader, by ID, with the callbacks for their responses. */
  private readonly questions = new Map<bigint, (seconds: number) => void>()

  /** `graceMs` is the extra time that a lease's holder gets after a leader change, to find the new leader. */
  constructor(member: LessorMember, ports: LessorPorts, graceMs: Milliseconds = 2000) {
    this.graceMs = graceMs
    this.member = member
    this.ports = ports

    // `replica` is the part of the member that runs the consensus protocol. If it can carry lease queries, it passes
    // each one to `responder` first, which answers at once if it can. Otherwise it tries `recorder`, which returns true
    // if it will answer after a checkpoint.
    const { leaseQueries } = member.replica
    if (leaseQueries === undefined) return
    leaseQueries.responder = (query) => this.respond(query)
    leaseQueries.recorder = (query, renewed) => {
      if (!query.renews || !this.ensureLeadership()) return false
      return this.renewAfterCheckpoint(query.lease, renewed)
    }
  }

  start(): void {
    this.stopTicking = this.ports.every(tickMs, () => this.tick())
  }

  stop(): void {
    this.stopTicking?.()
  }

  /** On the leader, writes a checkpoint if one is due, and proposes the expiration of leases that have run out. */
  tick(): void {
    if (!this.ensureLeadership()) return

    this.checkpointer?.tick()
    this.expireBatch()
  }

  /** Proposes the expiration of up to `expirationsPerBatch` leases that have run out. */
  private expireBatch(): void {
    this.hasBacklog = false

    // No lease expires while the members' data is known to differ, which is what this alarm reports.
    if (this.member.store.alarms.corrupt) return

    const now = this.ports.now()
    let expirations = 0
    for (const countdown of this.countdowns.values()) {
      if (!hasRunOut(countdown, now) || this.expirationsInFlight.has(countdown.lease.id)) continue
      if (expirations === expirationsPerBatch) {
        this.hasBacklog = true
        return
      }

      expirations++
      this.proposeExpiration(countdown.lease)
    }
  }

  /** Starts the next batch once the earlier ones are applied. After a failure, it waits for the next tick instead. */
  private continueWithBacklog(): void {
    if (!this.hasBacklog || this.expirationsInFlight.size > 0) return

    // The store is still applying the last expiration, and must not be modified meanwhile.
    this.ports.later(() => {
      if (this.ensureLeadership()) this.expireBatch()
    })
  }

  /**
   * Follows the member's role: steps down if it no longer leads, and starts the takeover if it has just been elected.
   * Returns true if the takeover is complete, so that this member may renew and expire leases.
   */
  private ensureLeadership(): boolean {
    const { leading, term } = this.member.replica.status
    if (!leading) this.stepDown()
    else if (term !== this.term) this.takeOver(term)
    return this.hasTakenOver
  }

  /**
   * Whether this member's takeover is applied, and no later leader's is. Before its takeover, an expiration from an
   * earlier leader may still take effect.
   */
  private get hasTakenOver(): boolean {
    const { replica, store } = this.member
    return this.checkpointer !== undefined && replica.status.leading && store.leases.term === this.term
  }

  private takeOver(term: number): void {
    this.stepDown()
    this.term = term

    // False once this member has stepped down or moved on to another term, which makes the outcome irrelevant.
    const isAwaited = (): boolean => this.term === term && !this.hasTakenOver
    this.member.submit(
      { type: 'leaseLead', term },
      {
        applied: () => {
          if (isAwaited()) this.beginCounting(term)
        },
        // This callback is only for reads.
        readable: () => {},
        // The next tick tries again.
        failed: () => {
          if (isAwaited()) this.stepDown()
        },
      },
    )
    // Propose an empty checkpoint too, because the older checkpoints are discarded after a term that has none.
    Checkpointer.announce(this.member, term)
  }

  /** Called once the takeover is applied. Until then, this member may not know of its predecessor's last renewals. */
  private beginCounting(term: number): void {
    this.checkpointer = new Checkpointer(this.member, this.ports, term, (ids) => this.checkpointApplied(ids))
    const now = this.ports.now()
    for (const lease of this.member.store.leases.values()) {
      const timeLeft = this.timeLeft(lease, this.idleTime(lease))
      this.countdowns.set(lease.id, startCountdown(lease, now + timeLeft))
    }
  }

  private stepDown(): void {
    this.term = undefined
    this.checkpointer = undefined
    this.countdowns.clear()
    this.expirationsInFlight.clear()
  }

  /** The milliseconds for which the lease has certainly gone without a renewal. */
  protected idleTime(lease: Lease): Milliseconds {
    return this.member.store.leases.idleTime(lease)
  }

  /**
   * The time that a lease has left after a leader change. The grace period is taken off the idle time instead of being
   * added to the TTL, so a lease never has more than its TTL, however often the leader changes. With a TTL of 10 s and
   * a grace period of 2 s, a lease that has been idle for 1 s gets 10 s, and one that has been idle for 5 s gets 7 s.
   */
  protected timeLeft({ ttlSeconds }: Lease, idleTime: Milliseconds): Milliseconds {
    return ttlSeconds * 1000 - Math.max(0, idleTime - this.graceMs)
  }

  /** Called by the store. Starts the countdown of a lease that is granted while this member leads. */
  granted(lease: Lease): void {
    if (this.checkpointer === undefined) return
    this.countdowns.set(lease.id, startCountdown(lease, this.ports.now() + lease.ttlSeconds * 1000))
  }

  ended({ id }: Lease): void {
    this.countdowns.delete(id)
  }

  /** Only a lagging member receives a snapshot, so this member is not the leader. */
  restored(): void {
    this.stepDown()
  }

  // Remaining TTL and renewals

  /** The remaining TTL in whole seconds, or undefined if this member is not timing the lease. */
  remaining(id: bigint): number | undefined {
    const countdown = this.hasTakenOver ? this.countdowns.get(id) : undefined
    if (countdown === undefined) return undefined
    // The countdown starts again when the wait is over.
    if (countdown.awaitsCheckpoint) return countdown.lease.ttlSeconds
    return Math.max(0, Math.floor((countdown.endsAt - this.ports.now()) / 1000))
  }

  /**
   * Resets a lease to its full TTL, and returns the TTL in seconds. Returns undefined if the renewal cannot be
   * acknowledged now: another member times the leases, the lease has expired, or the renewal must first be recorded in
   * the log. The caller should then use `ask`.
   */
  renew(id: bigint): number | undefined {
    const now = this.ports.now()
    const lease = this.restartCountdown(id, now)?.lease
    if (lease === undefined) return undefined
    return this.checkpointer?.allowsRenewal(lease, now) === true ? lease.ttlSeconds : undefined
  }

  /**
   * Restarts the lease's countdown, and returns it. Returns undefined if this member is not timing the lease, or if it
   * has run out: its expiration may then already be in the log.
   */
  private restartCountdown(id: bigint, now: number): Countdown | undefined {
    const countdown = this.ensureLeadership() ? this.countdowns.get(id) : undefined
    if (countdown === undefined) return undefined
    if (hasRunOut(countdown, now)) return undefined

    restart(countdown, now)
    return countdown
  }

  /**
   * Keeps leases from running out while their renewals wait for a read. The returned function must be called once. It
   * ends the hold, and restarts the countdowns. Nothing is promised to a client, so the leadership need not be
   * confirmed. Leases that have already run out, or that this member does not time, are skipped.
   *
   * @internal
   */
  hold(ids: readonly bigint[]): () => void {
    const heldAt = this.ports.now()
    const held: Countdown[] = []
    for (const id of ids) {
      const countdown = this.countdowns.get(id)
      if (countdown === undefined || hasRunOut(countdown, heldAt)) continue

      countdown.holds++
      held.push(countdown)
    }

    return () => {
      const releasedAt = this.ports.now()
      for (const countdown of held) {
        countdown.holds--
        restart(countdown, releasedAt)
      }
    }
  }

  /**
   * Records a renewal in the next checkpoint, and then calls `renewed` with the TTL, if the renewal still holds.
   * Returns false if this member cannot renew the lease.
   *
   * @internal
   */
  renewAfterCheckpoint(id: bigint, renewed: (seconds: number) => void): boolean {
    const countdown = this.restartCountdown(id, this.ports.now())
    if (countdown === undefined) return false

    countdown.awaitsCheckpoint = true
    this.checkpointer?.recordRenewal(id, () => {
      const seconds = this.renew(id)
      if (seconds !== undefined) renewed(seconds)
    })
    return true
  }

  /** Ends the wait of the leases that a checkpoint has listed. Their holders get a full TTL to renew them again. */
  private checkpointApplied(ids: readonly bigint[]): void {
    const now = this.ports.now()
    for (const id of ids) {
      const countdown = this.countdowns.get(id)
      if (countdown?.awaitsCheckpoint !== true) continue

      countdown.awaitsCheckpoint = false
      restart(countdown, now)
    }
  }

  /**
   * Like `renew`, for a client that is connected to this member. It is a separate method so that the lessor for
   * Byzantine mode can override it, and always use the log.
   */
  renewHere(id: bigint): number | undefined {
    return this.renew(id)
  }

  /**
   * Lists the leases, with the next to expire first. A member that does not time the leases sorts them by TTL instead.
   */
  leases(): Lease[] {
    return finish(this.leasesInSteps())
  }

  /** Like {@link leases}, for the leases that are active at the first step. */
  *leasesInSteps(): Steps<Lease[]> {
    const isTiming = this.hasTakenOver
    // The sort key is the lease's end if that is known, and otherwise its TTL.
    const endOf = ({ id, ttlSeconds }: Lease): number =>
      isTiming ? (this.countdowns.get(id)?.endsAt ?? Number.MAX_VALUE) : ttlSeconds

    const reader = this.member.store.leases.read()
    // There may be a million leases, so `pace` counts the work, and says when to pause for other tasks.
    const pace = new Pace()
    const ends: { readonly lease: Lease; readonly end: number }[] = []
    for (let lease = reader.next(); lease !== undefined; lease = reader.next()) {
      ends.push({ lease, end: endOf(lease) })
      pace.spend(costs.pair)
      if (pace.endsStep()) yield
    }

    const sorted = yield* sortedInSteps(ends, (a, b) => a.end - b.end)
    return sorted.map(({ lease }) => lease)
  }

  // Requests to the leader

  /**
   * Like `ask`, but tries a lease query first, and goes through the log only if that fails. Call it only after a
   * linearizable read, which proves that the leader was still current when the client made its request.
   *
   * The returned function cancels both: it ignores a late response to the query, and cancels any question in the log.
   */
  askAfterRead(type: 'leaseAsk' | 'leaseRenew', id: bigint, told: (seconds: number) => void): () => void {
    let isAwaited = true
    let cancelInLog: (() => void) | undefined
    const responded = (seconds: number | undefined): void => {
      if (!isAwaited) return
      if (seconds === undefined) cancelInLog = this.ask(type, id, told)
      else told(seconds)
    }

    const query = { lease: id, renews: type === 'leaseRenew' }
    const isSent = this.member.replica.leaseQueries?.send(query, responded) === true
    if (!isSent) return this.ask(type, id, told)

    return () => {
      isAwaited = false
      cancelInLog?.()
    }
  }

  /** Answers another member's lease query with a TTL in seconds, or with undefined if this member cannot. */
  private respond(query: LeaseQuery): number | undefined {
    if (!this.ensureLeadership()) return undefined
    return query.renews ? this.renew(query.lease) : this.remaining(query.lease)
  }

  /**
   * Asks the leader for a lease's remaining TTL, or to renew it. The request goes through the log, which works with
   * every engine and release. There may be no response, for example after a leader change, and the caller must then ask
   * again. `told` receives the TTL in seconds. Returns a function that cancels the request.
   */
  ask(type: 'leaseAsk' | 'leaseRenew', id: bigint, told: (seconds: number) => void): () => void {
    const question = this.ports.newQuestion()
    this.questions.set(question, told)

    // If this member is the leader, it records the renewal in a checkpoint and responds to itself.
    const mayRenewHere = type === 'leaseRenew' && this.member.store.hasRule('lease-checkpoints')
    const isRenewedHere = mayRenewHere && this.renewAfterCheckpoint(id, (seconds) => this.told(question, seconds))
    if (!isRenewedHere) this.member.submit({ type, id, question }, ignoreOutcome())

    return () => {
      this.questions.delete(question)
    }
  }

  // Responses through the log

  /** Called by the store when it applies a `leaseAsk`. The leader responds with the lease's remaining TTL. */
  asked(id: bigint, question: bigint): void {
    this.respondLater(question, () => (this.ensureLeadership() ? this.remaining(id) : undefined))
  }

  /**
   * Called by the store when it applies a `leaseRenew`. The leader responds at once, or after recording the renewal.
   */
  renewalAsked(id: bigint, question: bigint): void {
    this.respondLater(question, () => {
      // If `renew` cannot acknowledge the renewal, this returns undefined, and `respondLater` proposes nothing. If the
      // renewal only lacks a checkpoint, the response is proposed once that has recorded it.
      const seconds = this.renew(id)
      if (seconds === undefined) this.renewAfterCheckpoint(id, (recorded) => this.proposeResponse(question, recorded))
      return seconds
    })
  }

  /** The store must not be modified while it notifies its observers, so the response is computed and proposed later. */
  private respondLater(question: bigint, secondsLeft: () => number | undefined): void {
    // Only the leader responds, and only to questions after its takeover. A restarted leader replays thousands of older
    // ones from its log, and each of those has either had its response or been asked again.
    const { leading, term } = this.member.replica.status
    if (!leading || this.member.store.leases.term !== term) return

    this.ports.later(() => this.proposeResponse(question, secondsLeft()))
  }

  private proposeResponse(question: bigint, seconds: number | undefined): void {
    if (seconds === undefined) return
    this.member.submit({ type: 'leaseTell', question, seconds }, ignoreOutcome())
  }

  /** Called by the store when the leader's response is applied. Only the member that asked has a callback for it. */
  told(question: bigint, seconds: number): void {
    this.questions.get(question)?.(seconds)
  }

  /**
   * The operation may be applied much later, so it carries two guards. With `grantedAt`, the number of the grant, it
   * cannot end a newer lease that has the same ID. With `term`, it has no effect after a later leader's takeover.
   */
  private proposeExpiration({ id, grantedAt }: Lease): void {
    const { term } = this.member.replica.status
    this.expirationsInFlight.add(id)

    const done = (): void => {
      this.expirationsInFlight.delete(id)
    }
    const applied = (): void => {
      done()
      this.continueWithBacklog()
    }
    this.member.submit({ type: 'leaseExpire', id, grantedAt, term }, { applied, readable: done, failed: done })
  }
}

/** The context for an operation whose outcome nobody waits for. */
function ignoreOutcome(): StoreContext {
  const ignore = (): void => {}
  return { applied: ignore, readable: ignore, failed: ignore }
}
