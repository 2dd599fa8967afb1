import type { EngineStatus, Milliseconds } from '../core/index.ts'
import type { Lease } from './leases.ts'
import type { Operation } from './operation-types.ts'
import type { StoreContext } from './replicated-store.ts'
import type { Store, StoreObserver } from './store.ts'

/** The member whose leases a lessor keeps. */
export interface LessorMember {
  /** The present one: a snapshot may replace it. */
  readonly store: Store
  readonly replica: {
    readonly status: Pick<EngineStatus, 'leader' | 'leading' | 'term' | 'decided'>
    read(context: StoreContext): void
  }
  submit(operation: Operation, context: StoreContext): void
}

/** What a lessor needs of its platform. */
export interface LessorPorts {
  /** Monotonic. */
  now(): Milliseconds
  /** The returned function ends the calls. */
  every(interval: Milliseconds, run: () => void): () => void
  /** Calls `run` soon, outside of what goes on now. */
  later(run: () => void): void
  /** A number of 64 bits with a sign, which no member has used before. */
  newQuestion(): bigint
}

/** How often it checks for expired leases. */
const tickMs = 500
/** How many leases end in one tick at most, so that clients' writes get through between them. */
export const endsPerTick = 1000

/** The remaining time of a lease that does not exist, in etcd's API. */
export const lostLease = -1

interface Countdown {
  readonly id: bigint
  readonly grantedAt: number
  readonly ttlSeconds: number
  endsAt: number
}

/**
 * Lets leases expire. Only the leader keeps the time, by its own clock, and only a decided operation ends a lease. A
 * new leader gives every lease its full time again, since it does not know how much of it the old leader had counted.
 * That it has taken over is itself decided. From then on an earlier leader can no longer end a lease, and only then
 * does the new one promise time.
 */
export class Lessor implements StoreObserver {
  protected readonly member: LessorMember
  private readonly ports: LessorPorts
  private stopTicking: (() => void) | undefined
  /** The term in which this member leads and keeps the time; undefined: it does not. PBFT's first view is 0. */
  private term: number | undefined
  private readonly countdowns = new Map<bigint, Countdown>()
  /** Leases whose end is proposed, and neither decided nor refused yet. */
  private readonly ending = new Set<bigint>()
  /** This member's questions to the leader, with the callbacks for the answers. */
  private readonly questions = new Map<bigint, (seconds: number) => void>()

  constructor(member: LessorMember, ports: LessorPorts) {
    this.member = member
    this.ports = ports
  }

  start(): void {
    this.stopTicking = this.ports.every(tickMs, () => this.tick())
  }

  stop(): void {
    this.stopTicking?.()
  }

  tick(): void {
    if (!this.leads()) return
    // No lease ends while this alarm is active.
    if (this.member.store.alarms.corrupt) return
    const now = this.ports.now()
    let ends = 0
    for (const countdown of this.countdowns.values()) {
      if (countdown.endsAt > now || this.ending.has(countdown.id)) continue
      if (++ends > endsPerTick) return
      this.end(countdown)
    }
  }

  /** Whether this member may renew and end leases. A new leader begins to keep the time here. */
  private leads(): boolean {
    const { leading, term } = this.member.replica.status
    if (!leading) this.term = undefined
    else if (term !== this.term) this.takeOver(term)
    return this.hasTakenOver
  }

  /** Until that is applied, an earlier leader's end of a lease may still take effect. */
  private get hasTakenOver(): boolean {
    return this.member.replica.status.leading && this.member.store.leases.term === this.term
  }

  private takeOver(term: number): void {
    this.term = term
    this.countdowns.clear()
    this.ending.clear()
    const now = this.ports.now()
    for (const lease of this.member.store.leases.values()) this.begin(lease, now)
    this.member.submit(
      { type: 'leaseLead', term },
      {
        applied: () => {},
        readable: () => {},
        // The next tick tries again, unless it has worked after all: ends of this term may be under way then.
        failed: () => {
          if (this.term === term && !this.hasTakenOver) this.term = undefined
        },
      },
    )
  }

  /** Called by the store: a lease that is granted while this member leads begins to run. */
  granted(lease: Lease): void {
    if (this.term !== undefined) this.begin(lease, this.ports.now())
  }

  ended({ id }: Lease): void {
    this.countdowns.delete(id)
  }

  /** Only a member that lags gets a snapshot, so this one does not lead. */
  restored(): void {
    this.term = undefined
  }

  // How long a lease still runs

  /** In whole seconds, if this member keeps the time; undefined: another one does, or none yet. */
  remaining(id: bigint): number | undefined {
    const countdown = this.hasTakenOver ? this.countdowns.get(id) : undefined
    if (countdown === undefined) return undefined
    return Math.max(0, Math.floor((countdown.endsAt - this.ports.now()) / 1000))
  }

  /**
   * Gives a lease its full time again, and returns the seconds. undefined: another member keeps the time, or the lease
   * has expired. In the second case its end is proposed or about to be, and no time may be promised any more.
   */
  renew(id: bigint): number | undefined {
    const countdown = this.leads() ? this.countdowns.get(id) : undefined
    if (countdown === undefined) return undefined
    const now = this.ports.now()
    if (countdown.endsAt <= now) return undefined
    countdown.endsAt = now + countdown.ttlSeconds * 1000
    return countdown.ttlSeconds
  }

  /** The same for a client of this member. */
  renewHere(id: bigint): number | undefined {
    return this.renew(id)
  }

  /**
   * The next to expire comes first, as far as this member knows. If it does not keep the time, the shortest one comes
   * first.
   */
  leases(): Lease[] {
    const counts = this.hasTakenOver
    const endOf = ({ id, ttlSeconds }: Lease): number =>
      counts ? (this.countdowns.get(id)?.endsAt ?? Number.MAX_VALUE) : ttlSeconds
    return [...this.member.store.leases.values()].toSorted((a, b) => endOf(a) - endOf(b) || a.grantedAt - b.grantedAt)
  }

  /**
   * Asks the leader how long a lease still runs, or to renew it. The question goes through the log, so it reaches the
   * leader at any address. There may be no answer, for example if the leader has changed: the caller has to ask again.
   * The returned function removes the question.
   */
  ask(type: 'leaseAsk' | 'leaseRenew', id: bigint, told: (seconds: number) => void): () => void {
    const question = this.ports.newQuestion()
    this.questions.set(question, told)
    const ignore = (): void => {}
    this.member.submit({ type, id, question }, { applied: ignore, readable: ignore, failed: ignore })
    return () => void this.questions.delete(question)
  }

  /**
   * Called by the store, which must not be changed meanwhile. A restarted leader finds thousands of old questions in
   * its log: those from before it took over were answered then, or are repeated.
   */
  asked(id: bigint, question: bigint): void {
    this.answerLater(question, () => (this.leads() ? this.remaining(id) : undefined))
  }

  /** Called by the store, like `asked`. */
  renewalAsked(id: bigint, question: bigint): void {
    this.answerLater(question, () => this.renew(id))
  }

  private answerLater(question: bigint, answer: () => number | undefined): void {
    const { leading, term } = this.member.replica.status
    if (!leading || this.member.store.leases.term !== term) return
    this.ports.later(() => this.tell(question, answer()))
  }

  private tell(question: bigint, seconds: number | undefined): void {
    if (seconds === undefined) return
    const ignore = (): void => {}
    this.member.submit({ type: 'leaseTell', question, seconds }, { applied: ignore, readable: ignore, failed: ignore })
  }

  told(question: bigint, seconds: number): void {
    this.questions.get(question)?.(seconds)
  }

  private begin({ id, grantedAt, ttlSeconds }: Lease, now: number): void {
    this.countdowns.set(id, { id, grantedAt, ttlSeconds, endsAt: now + ttlSeconds * 1000 })
  }

  private end({ id, grantedAt }: Countdown): void {
    const { term } = this.member.replica.status
    this.ending.add(id)
    const done = (): void => void this.ending.delete(id)
    this.member.submit({ type: 'leaseExpire', id, grantedAt, term }, { applied: done, readable: done, failed: done })
  }
}
