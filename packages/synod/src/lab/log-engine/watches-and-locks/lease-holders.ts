import { choose, type Milliseconds, type RandomState } from '../../../core/index.ts'
import type { Check } from '../../../simulator/index.ts'
import { lostLease } from '../../../store/index.ts'

/**
 * The callback of a grant or renewal. It receives the TTL in seconds that a member promised, `lostLease` if the lease
 * no longer exists, or undefined if there was no response.
 */
export type Promised = (seconds: number | undefined) => void

/** The lease clients' view of the world. Each request goes to any running member, and gets one callback. */
export interface LeasedWorld {
  readonly random: RandomState
  now(): Milliseconds
  after(delay: Milliseconds, run: () => void): void
  grant(id: bigint, ttlSeconds: number, promised: Promised): void
  renew(id: bigint, promised: Promised): void
  /** The lease was just promised for this long, and will never be renewed again. */
  abandoned(id: bigint, seconds: number): void
  /** Whether the clients should stop sending requests. */
  isOver(): boolean
  readonly check: Check
}

const ttlSeconds = 3
/** The longest pause between two renewals: some come just in time, and some too late. */
const pauseMax = 3300
/** The TTL of the leases that are abandoned. It is longer than many leaders last, so it spans leader changes. */
const abandonedTtlSeconds = 5

/**
 * Simulated clients that check that no lease ends early. Each keeps one lease alive, and takes a new one when its lease
 * is lost. A client counts a granted TTL from the time of its request, and the lease must not expire earlier, whichever
 * member leads. One further client abandons each of its leases, immediately or after a renewal.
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
    this.afterPause(() => this.abandonOne())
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

    const promised: Promised = (seconds) => {
      if (seconds === lostLease) this.held.delete(client)
      else if (seconds !== undefined) {
        this.held.set(client, id)
        this.recordPromise(id, askedAt + seconds * 1000)
      }
      this.grantOrRenewLater(client)
    }

    if (held === undefined) world.grant(id, ttlSeconds, promised)
    else world.renew(id, promised)
  }

  /** The abandoning client's next step: it asks for a new lease, or renews the lease `held` for the last time. */
  private abandonOne(held?: bigint): void {
    const { world } = this
    const id = held ?? this.newLeaseId()
    const askedAt = world.now()

    const promised: Promised = (seconds) => {
      if (seconds === undefined || seconds === lostLease) {
        this.afterPause(() => this.abandonOne())
        return
      }

      this.recordPromise(id, askedAt + seconds * 1000)

      // Half of the new leases are renewed once before they are abandoned.
      const willRenew = held === undefined && choose(world.random, 2) === 0
      if (!willRenew) world.abandoned(id, seconds)
      this.afterPause(() => this.abandonOne(willRenew ? id : undefined))
    }

    if (held === undefined) world.grant(id, abandonedTtlSeconds, promised)
    else world.renew(id, promised)
  }

  private newLeaseId(): bigint {
    this.lastId++
    return this.lastId
  }

  private recordPromise(id: bigint, until: Milliseconds): void {
    this.world.check.markInForce()
    this.promisedUntil.set(id, until)
    this.check(id)
  }

  /** Called when a member applies a lease's expiry. */
  ended(id: bigint): void {
    if (this.endedAt.has(id)) return
    this.endedAt.set(id, this.world.now())
    this.check(id)
  }

  /** Fails if the lease has expired before its promised time. The promise and the expiry may be seen in any order. */
  private check(id: bigint): void {
    const until = this.promisedUntil.get(id) ?? 0
    const end = this.endedAt.get(id) ?? Infinity
    if (end < until)
      this.world.check.fail(
        `lease ${id} expired at ${Math.floor(end)} ms, but was promised until ${Math.ceil(until)} ms`,
      )
  }
}
