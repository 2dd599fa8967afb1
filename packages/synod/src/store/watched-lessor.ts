import type { Lease } from './leases.ts'
import { endsPerTick, Lessor, lostLease, type LessorMember, type LessorPorts } from './lessor.ts'
import { QuorumClock } from './quorum-clock.ts'
import type { OperationResult } from './store.ts'

interface Watched {
  readonly lease: Lease
  /** When the leader must have ended it. */
  readonly overdueAt: number
}

/**
 * Lets leases expire where members may lie. The leader keeps the time, as elsewhere. All others watch it: every renewal
 * grants the lease anew in the log, and a lease that the leader has not ended long after its time is ended by any of them.
 * An expiration names its grant, so it has no effect after a renewal that its member did not know of.
 */
export class WatchedLessor extends Lessor {
  private readonly clock: QuorumClock
  /** How long after its time a lease counts as forgotten. */
  private readonly patienceMs: number
  private readonly watched = new Map<bigint, Watched>()
  /** The view whose leader this member watches; undefined: it waits for a new view. */
  private view: number | undefined

  constructor(member: LessorMember, ports: LessorPorts, patienceMs: number) {
    const clock = new QuorumClock(member, () => ports.now())
    super(member, { ...ports, now: () => clock.now() })
    this.patienceMs = patienceMs
    this.clock = clock
  }

  override tick(): void {
    this.clock.tick()
    super.tick()
    this.followView()
    for (const lease of this.member.store.leases.values()) if (!this.watched.has(lease.id)) this.watch(lease)
    if (this.view === undefined) return
    const now = this.clock.now()
    // The leader of a later view gives the lease new time: the end must not count then. Against a liar that has claimed
    // a term for itself, only the highest term counts.
    const term = this.isUsurped ? Number.MAX_SAFE_INTEGER : this.view
    let left = endsPerTick
    for (const [id, { lease, overdueAt }] of this.watched) {
      if (overdueAt > now) continue
      if (left-- === 0) return
      // Proposed again if it is lost.
      this.watched.set(id, { lease, overdueAt: now + this.patienceMs })
      this.member.submit({ type: 'leaseExpire', id, grantedAt: lease.grantedAt, term }, ignored)
    }
  }

  /**
   * A new leader gives every lease its full time again, and so do the members that watch it. Liars cannot repeat that
   * without end: they cannot replace an honest leader.
   */
  private followView(): void {
    const { leader, term } = this.member.replica.status
    const view = leader === undefined ? undefined : term
    if (view === this.view) return
    this.view = view
    for (const lease of this.member.store.leases.values()) this.watch(lease)
  }

  /** The others must see each renewal. */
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

  /** A renewal needs no answer of the leader: it holds once it is applied. */
  override ask(type: 'leaseAsk' | 'leaseRenew', id: bigint, told: (seconds: number) => void): () => void {
    if (type === 'leaseAsk') return super.ask(type, id, told)
    let isAwaited = true
    const applied = (result: OperationResult): void => {
      if (isAwaited) told(result.type === 'leaseGrant' ? result.ttlSeconds : lostLease)
    }
    this.member.submit({ type: 'leaseRegrant', id }, { ...ignored, applied })
    return () => void (isAwaited = false)
  }

  /** A liar has claimed the leases for a term that does not exist. No leader answers then, and none is needed. */
  private get isUsurped(): boolean {
    return this.member.store.leases.term > this.member.replica.status.term
  }

  override asked(id: bigint, question: bigint): void {
    super.asked(id, question)
    const watched = this.watched.get(id)
    if (watched === undefined || !this.isUsurped) return
    const left = watched.overdueAt - this.patienceMs - this.clock.now()
    this.told(question, Math.max(0, Math.floor(left / 1000)))
  }

  private watch(lease: Lease): void {
    this.watched.set(lease.id, { lease, overdueAt: this.clock.now() + lease.ttlSeconds * 1000 + this.patienceMs })
  }
}

const ignore = (): void => {}
const ignored = { applied: ignore, readable: ignore, failed: ignore }
