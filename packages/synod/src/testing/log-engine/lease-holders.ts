import { choose, type Milliseconds, type RandomState } from '../../core/index.ts'
import { lostLease } from '../../store/index.ts'

/** Gets the seconds that a member promises, or `lostLease`; undefined: the client has no answer. */
export type Promised = (seconds: number | undefined) => void

/** What the clients need from the world around them. Each request goes to any member that runs, and is answered once. */
export interface LeasedWorld {
  readonly random: RandomState
  now(): Milliseconds
  after(delay: Milliseconds, run: () => void): void
  grant(id: bigint, ttlSeconds: number, promised: Promised): void
  renew(id: bigint, promised: Promised): void
  /** Clients have no further requests. */
  isOver(): boolean
  violation(message: string): void
}

const ttlSeconds = 3
/** The longest pause between two renewals: some come just in time, and some too late. */
const pauseMax = 3300

/**
 * Clients that keep a lease each, and take a new one when they hear that it is lost. A client counts the time of a promise
 * from its request. No lease may end before that time is over, whichever member leads meanwhile.
 */
export class LeaseHolders {
  private readonly world: LeasedWorld
  private readonly held = new Map<string, bigint>()
  private readonly promisedUntil = new Map<bigint, Milliseconds>()
  private readonly endedAt = new Map<bigint, Milliseconds>()
  private lastId = 0n

  constructor(clients: readonly string[], world: LeasedWorld) {
    this.world = world
    for (const client of clients) this.keepLater(client)
  }

  /** The lease that the client believes to have. */
  leaseOf(client: string): bigint | undefined {
    return this.held.get(client)
  }

  private keepLater(client: string): void {
    const { world } = this
    world.after(1 + choose(world.random, pauseMax), () => {
      if (!world.isOver()) this.keep(client)
    })
  }

  private keep(client: string): void {
    const { world } = this
    const held = this.held.get(client)
    const id = held ?? ++this.lastId
    const askedAt = world.now()
    const promised: Promised = (seconds) => {
      if (seconds === lostLease) this.held.delete(client)
      else if (seconds !== undefined) {
        this.held.set(client, id)
        this.promisedUntil.set(id, askedAt + seconds * 1000)
        this.check(id)
      }
      this.keepLater(client)
    }
    if (held === undefined) world.grant(id, ttlSeconds, promised)
    else world.renew(id, promised)
  }

  /** A member has applied the end of a lease. */
  ended(id: bigint): void {
    if (this.endedAt.has(id)) return
    this.endedAt.set(id, this.world.now())
    this.check(id)
  }

  private check(id: bigint): void {
    const [until = 0, end = Infinity] = [this.promisedUntil.get(id), this.endedAt.get(id)]
    if (end < until)
      this.world.violation(`lease ${id} ended at ${Math.floor(end)} ms, and was promised until ${Math.ceil(until)} ms`)
  }
}
