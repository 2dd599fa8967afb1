import { finish, sortedInSteps, type Milliseconds, type Steps } from '../../core/index.ts'
import { Checkpointer } from './checkpointer.ts'
import type { Lease } from './leases.ts'
import type { LeaseQuery, LessorMember, LessorPorts } from './lessor-ports.ts'
import type { StoreContext } from '../replicated-store.ts'
import { costs, Pace } from '../requests/pace.ts'
import type { StoreObserver } from '../store.ts'

/** How often the lessor checks for expired leases. */
const tickMs = 500
/** The maximum number of leases that expire per tick, so that client writes get through in between. */
export const endsPerTick = 1000

/** The TTL that etcd's API reports for a lease that does not exist. */
export const lostLease = -1

/** The time at which a lease expires, on the leader's clock. */
interface Countdown {
  readonly lease: Lease
  endsAt: number
}

/**
 * Expires leases. Every member has a lessor, but only the leader's times the leases, on its own clock. When one runs
 * out, it proposes an expiration, and the lease ends once that operation is applied.
 *
 * A new leader first claims the leases with a `leaseLead` operation in the log, called its takeover. After it, an
 * earlier leader can no longer expire a lease, and only then does the new leader acknowledge renewals. It gives each
 * lease its full TTL, less the time that the checkpoints prove to have passed without a renewal (see `Checkpointer`).
 *
 * The other members pass renewals and TTL requests on to the leader. They use a lease query, which is a direct message,
 * or else a pair of operations in the log: `leaseAsk` or `leaseRenew`, and the leader's `leaseTell`. A `question` is
 * the ID that matches such a response to its request.
 */
export class Lessor implements StoreObserver {
  protected readonly member: LessorMember
  private readonly ports: LessorPorts
  private readonly graceMs: Milliseconds
  private stopTicking: (() => void) | undefined
  /** The term in which this member leads and times leases, or undefined. It can be 0, which is PBFT's first view. */
  private term: number | undefined
  /** Set once this member's takeover has been applied. */
  private checkpointer: Checkpointer | undefined
  private readonly countdowns = new Map<bigint, Countdown>()
  /** Leases whose expiration has been proposed, but not yet decided or rejected. */
  private readonly ending = new Set<bigint>()
  /** This member's pending requests to the leader, with the callbacks for their responses. */
  private readonly questions = new Map<bigint, (seconds: number) => void>()

  /** `graceMs` is the extra time that a holder gets to reach a new leader. */
  constructor(member: LessorMember, ports: LessorPorts, graceMs: Milliseconds = 2000) {
    this.graceMs = graceMs
    this.member = member
    this.ports = ports

    // Serve the lease queries of other members, if the engine has them. `responder` answers at once. `recorder` takes a
    // renewal that must first be recorded in a checkpoint, and returns false if it does not.
    const { leaseQueries } = member.replica
    if (leaseQueries === undefined) return
    leaseQueries.responder = (query) => this.respond(query)
    leaseQueries.recorder = (query, renewed) => {
      if (!query.renews || !this.mayServe(query)) return false
      return this.renewInLog(query.lease, renewed)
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
    if (!this.leads()) return

    this.checkpointer?.tick()

    // No lease expires while this alarm is active.
    if (this.member.store.alarms.corrupt) return

    const now = this.ports.now()
    let expirations = 0
    for (const countdown of this.countdowns.values()) {
      if (countdown.endsAt > now || this.ending.has(countdown.lease.id)) continue
      if (expirations === endsPerTick) return

      expirations++
      this.proposeExpiration(countdown.lease)
    }
  }

  /** Whether this member may renew and expire leases. Starts the takeover if it has just become the leader. */
  private leads(): boolean {
    const { leading, term } = this.member.replica.status
    if (!leading) this.stepDown()
    else if (term !== this.term) this.takeOver(term)
    return this.hasTakenOver
  }

  /** Until the takeover is applied, an expiration from an earlier leader may still take effect. */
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
        readable: () => {},
        // The next tick tries again.
        failed: () => {
          if (isAwaited()) this.stepDown()
        },
      },
    )
    Checkpointer.announce(this.member, term)
  }

  /** Called once the takeover is applied. Until then, this member may not know of its predecessor's last renewals. */
  private beginCounting(term: number): void {
    this.checkpointer = new Checkpointer(this.member, this.ports, term)
    const now = this.ports.now()
    for (const lease of this.member.store.leases.values()) {
      const timeLeft = this.timeLeft(lease, this.idleTime(lease))
      this.countdowns.set(lease.id, { lease, endsAt: now + timeLeft })
    }
  }

  private stepDown(): void {
    this.term = undefined
    this.checkpointer = undefined
    this.countdowns.clear()
    this.ending.clear()
  }

  /** The milliseconds for which the lease has certainly gone without a renewal. */
  protected idleTime(lease: Lease): Milliseconds {
    return this.member.store.leases.idleTime(lease)
  }

  /** The time that a lease has after a leader change. The grace period does not add up over several changes. */
  protected timeLeft({ ttlSeconds }: Lease, idleTime: Milliseconds): Milliseconds {
    return ttlSeconds * 1000 - Math.max(0, idleTime - this.graceMs)
  }

  /** Called by the store. Starts the countdown of a lease that is granted while this member leads. */
  granted(lease: Lease): void {
    if (this.checkpointer === undefined) return
    this.countdowns.set(lease.id, { lease, endsAt: this.ports.now() + lease.ttlSeconds * 1000 })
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
    return Math.max(0, Math.floor((countdown.endsAt - this.ports.now()) / 1000))
  }

  /**
   * Resets a lease to its full TTL, and returns the TTL in seconds. Returns undefined if another member times the
   * leases, if the lease has expired, or if the renewal must first be recorded in the log. `ask` handles all three
   * cases.
   */
  renew(id: bigint): number | undefined {
    const lease = this.restart(id)
    if (lease === undefined) return undefined
    return this.checkpointer?.allowsRenewal(lease) === true ? lease.ttlSeconds : undefined
  }

  /**
   * Restarts the countdown, and returns the lease. Returns undefined if this member is not timing it, or if it has run
   * out: its expiration may then already be in the log.
   */
  private restart(id: bigint): Lease | undefined {
    const countdown = this.leads() ? this.countdowns.get(id) : undefined
    if (countdown === undefined) return undefined

    const now = this.ports.now()
    if (countdown.endsAt <= now) return undefined

    countdown.endsAt = now + countdown.lease.ttlSeconds * 1000
    return countdown.lease
  }

  /** Renews a lease with the next checkpoint. Returns false if this member cannot renew it. */
  private renewInLog(id: bigint, renewed: (seconds: number) => void): boolean {
    if (this.restart(id) === undefined) return false

    this.checkpointer?.recordRenewal(id, () => {
      const seconds = this.renew(id)
      if (seconds !== undefined) renewed(seconds)
    })
    return true
  }

  /** Like `renew`, for a client that is connected to this member. It is separate so that `WatchedLessor` can refuse. */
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
    const endOf = ({ id, ttlSeconds }: Lease): number =>
      isTiming ? (this.countdowns.get(id)?.endsAt ?? Number.MAX_VALUE) : ttlSeconds

    const reader = this.member.store.leases.read()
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

  /**
   * Renews leases in one round trip to the leader, without the linearizable read that otherwise precedes a renewal.
   * Returns false if nothing was sent: authentication is enabled, or the leader does not support lease queries.
   * Otherwise calls `done` once: with the TTLs, or with undefined if the caller must fall back to a read.
   */
  renewWithoutRead(ids: readonly bigint[], done: (seconds: readonly number[] | undefined) => void): boolean {
    const { replica, store } = this.member
    if (store.users.enabled) return false

    const ttls: number[] = []
    let sent = 0
    let responses = 0
    let renewed = 0
    for (const [index, lease] of ids.entries()) {
      const responded = (seconds: number | undefined): void => {
        ttls[index] = seconds ?? lostLease
        if (seconds !== undefined) renewed++
        responses++
        if (responses === sent) done(renewed === ids.length ? ttls : undefined)
      }

      const isSent = replica.leaseQueries?.send({ lease, renews: true, followsRead: false }, responded) === true
      if (!isSent) break
      sent++
    }
    return sent > 0
  }

  /**
   * Like `ask`, but by a lease query, which the leader's release must know. Call it only after a linearizable read. The
   * request still goes through the log if the query fails.
   */
  askAfterRead(type: 'leaseAsk' | 'leaseRenew', id: bigint, told: (seconds: number) => void): () => void {
    let isAwaited = true
    let cancelInLog: (() => void) | undefined
    const responded = (seconds: number | undefined): void => {
      if (!isAwaited) return
      if (seconds === undefined) cancelInLog = this.ask(type, id, told)
      else told(seconds)
    }

    const query = { lease: id, renews: type === 'leaseRenew', followsRead: true }
    const isSent = this.member.replica.leaseQueries?.send(query, responded) === true
    if (!isSent) return this.ask(type, id, told)

    return () => {
      isAwaited = false
      cancelInLog?.()
    }
  }

  /** Answers another member's lease query with a TTL in seconds, or with undefined if this member cannot. */
  private respond(query: LeaseQuery): number | undefined {
    if (!this.mayServe(query)) return undefined
    return query.renews ? this.renew(query.lease) : this.remaining(query.lease)
  }

  private mayServe({ followsRead }: LeaseQuery): boolean {
    // With authentication, a query must follow a linearizable read. A sender that skipped the read may not know yet
    // that authentication is enabled.
    if (!followsRead && this.member.store.users.enabled) return false
    return this.leads()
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
    const isRenewedHere = mayRenewHere && this.renewInLog(id, (seconds) => this.told(question, seconds))
    if (!isRenewedHere) this.member.submit({ type, id, question }, ignoreOutcome())

    return () => {
      this.questions.delete(question)
    }
  }

  /**
   * Called by the store when it applies a `leaseAsk`. The store must not be modified during the call, so the response
   * is proposed later. A restarted leader replays thousands of old requests from its log. It ignores those from before
   * its takeover, which either got a response then or are repeated.
   */
  asked(id: bigint, question: bigint): void {
    this.respondLater(question, () => (this.leads() ? this.remaining(id) : undefined))
  }

  /** Like `asked`, for a `leaseRenew`. */
  renewalAsked(id: bigint, question: bigint): void {
    this.respondLater(question, () => {
      const seconds = this.renew(id)
      if (seconds === undefined) this.renewInLog(id, (recorded) => this.proposeResponse(question, recorded))
      return seconds
    })
  }

  private respondLater(question: bigint, secondsLeft: () => number | undefined): void {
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

  private proposeExpiration({ id, grantedAt }: Lease): void {
    const { term } = this.member.replica.status
    this.ending.add(id)

    const done = (): void => {
      this.ending.delete(id)
    }
    this.member.submit({ type: 'leaseExpire', id, grantedAt, term }, { applied: done, readable: done, failed: done })
  }
}

/** The context for an operation whose outcome nobody waits for. */
function ignoreOutcome(): StoreContext {
  const ignore = (): void => {}
  return { applied: ignore, readable: ignore, failed: ignore }
}
