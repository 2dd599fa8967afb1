import { choose, type Milliseconds, type RandomState } from '../../../core/index.ts'
import type { Check } from '../../../simulator/index.ts'
import { lostLease } from '../../../store/index.ts'

/**
 * The callback of a grant or renewal. It receives the TTL in seconds that a member promised, `lostLease` if the lease
 * no longer exists, or undefined if there was no response.
 */
export type TtlCallback = (seconds: number | undefined) => void

/** The lease clients' view of the world. Each request goes to any running member, and gets one callback. */
export interface LeasedWorld {
  readonly random: RandomState
  now(): Milliseconds
  after(delay: Milliseconds, run: () => void): void
  grant(id: bigint, ttlSeconds: number, onTtl: TtlCallback): void
  renew(id: bigint, onTtl: TtlCallback): void
  /**
   * Reports that a lease was just promised for this long and will never be renewed. Another check watches it expire.
   */
  abandoned(id: bigint, seconds: number): void
  /** Whether the clients should stop sending requests. */
  isOver(): boolean
  /** The check that fails if a lease ends early. */
  readonly check: Check
}

const ttlSeconds = 3
/** The longest pause between two renewals, in milliseconds. It exceeds the TTL, so that some renewals come too late. */
const pauseMax = 3300
/** The TTL of the leases that are abandoned. It is longer than many leaders last, so it spans leader changes. */
const abandonedTtlSeconds = 5

/** Whether a member has responded with a TTL. Otherwise it has promised nothing, and there is nothing to check. */
function hasTtl(seconds: number | undefined): seconds is number {
  return seconds !== undefined && seconds !== lostLease
}

/**
 * Simulated clients that check that no lease ends early. When a member grants or renews a lease, it promises a TTL,
 * which counts from the time of the client's request. The lease must not expire before that, whichever member leads.
 *
 * Each of the named clients tries to keep one lease alive, and takes a new one whenever it loses its lease. One
 * further, unnamed client keeps taking leases and abandoning them.
 */
export class LeaseHolders {
  private readonly world: LeasedWorld
  /** Each client's lease. */
  private readonly held = new Map<string, bigint>()
  /** For each lease, the time before which it must not expire. */
  private readonly promisedUntil = new Map<bigint, Milliseconds>()
  /** For each lease that has expired, the time at which the first member applied that. */
  private readonly endedAt = new Map<bigint, Milliseconds>()
  private lastId = 0n

  constructor(clients: readonly string[], world: LeasedWorld) {
    this.world = world
    for (const client of clients) this.grantOrRenewLater(client)
    this.afterPause(() => this.takeLeaseToAbandon())
  }

  /** The lease that the client believes it holds. */
  leaseOf(client: string): bigint | undefined {
    return this.held.get(client)
  }

  private grantOrRenewLater(client: string): void {
    this.afterPause(() => this.grantOrRenew(client))
  }

  private afterPause(run: () => void): void {
    const { world } = this
    world.after(1 + choose(world.random, pauseMax), () => {
      if (!world.isOver()) run()
    })
  }

  private grantOrRenew(client: string): void {
    const { world } = this
    const held = this.held.get(client)
    const id = held ?? this.newLeaseId()
    const askedAt = world.now()

    const onTtl: TtlCallback = (seconds) => {
      if (seconds === lostLease) {
        this.held.delete(client)
      } else if (seconds !== undefined) {
        this.held.set(client, id)
        this.recordPromise(id, askedAt + seconds * 1000)
      }
      this.grantOrRenewLater(client)
    }

    if (held === undefined) world.grant(id, ttlSeconds, onTtl)
    else world.renew(id, onTtl)
  }

  /** The unnamed client takes a lease. It abandons half of its leases at once, and renews the others once before. */
  private takeLeaseToAbandon(): void {
    const { world } = this
    const id = this.newLeaseId()
    const askedAt = world.now()

    world.grant(id, abandonedTtlSeconds, (seconds) => {
      if (hasTtl(seconds)) {
        this.recordPromise(id, askedAt + seconds * 1000)
        if (choose(world.random, 2) === 0) {
          this.afterPause(() => this.renewAndAbandon(id))
          return
        }
        world.abandoned(id, seconds)
      }
      this.afterPause(() => this.takeLeaseToAbandon())
    })
  }

  private renewAndAbandon(id: bigint): void {
    const { world } = this
    const askedAt = world.now()

    world.renew(id, (seconds) => {
      if (hasTtl(seconds)) {
        this.recordPromise(id, askedAt + seconds * 1000)
        world.abandoned(id, seconds)
      }
      this.afterPause(() => this.takeLeaseToAbandon())
    })
  }

  private newLeaseId(): bigint {
    this.lastId++
    return this.lastId
  }

  private recordPromise(id: bigint, until: Milliseconds): void {
    // Tell the simulator that this run has put the check to the test.
    this.world.check.markInForce()
    this.promisedUntil.set(id, until)
    this.checkNotEarly(id)
  }

  /** Called when a member applies a lease's expiry. Every member does, and the first one counts. */
  ended(id: bigint): void {
    if (this.endedAt.has(id)) return
    this.endedAt.set(id, this.world.now())
    this.checkNotEarly(id)
  }

  /** Fails if the lease has expired before its promised time. A promise may reach its client after the expiry. */
  private checkNotEarly(id: bigint): void {
    const until = this.promisedUntil.get(id)
    const end = this.endedAt.get(id)
    if (until === undefined || end === undefined) return

    if (end < until)
      this.world.check.fail(
        `lease ${id} expired at ${Math.floor(end)} ms, but was promised until ${Math.ceil(until)} ms`,
      )
  }
}
