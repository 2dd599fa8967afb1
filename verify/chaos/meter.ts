/** A span of the run, in milliseconds since it began. */
export interface Gap {
  readonly from: number
  readonly to: number
}

/**
 * Measures gaps between acknowledged writes. After the leader is killed, only a write that began later ends the
 * failover, because the response to an earlier one may already have been in flight.
 */
export class Meter {
  /** The longest time without an acknowledged write. */
  longest: Gap = { from: 0, to: 0 }
  /** For each leader that died while the network was healthy: the time until the next write was acknowledged. */
  readonly afterLeaderDeath: number[] = []
  private lastServed: number
  private diedAt: number | undefined
  private recovered: (() => void) | undefined
  private readonly now: () => number

  constructor(now: () => number) {
    this.now = now
    this.lastServed = now()
  }

  /** A write that was invoked at `invokedAt` has been acknowledged. */
  served(invokedAt: number): void {
    const now = this.now()
    if (now - this.lastServed > this.longest.to - this.longest.from) this.longest = { from: this.lastServed, to: now }
    this.lastServed = now

    if (this.diedAt === undefined || invokedAt < this.diedAt) return
    this.afterLeaderDeath.push(now - this.diedAt)
    this.diedAt = undefined
    this.recovered?.()
  }

  /** Ends the measurement when the clients stop writing. */
  pause(): void {
    const now = this.now()
    if (now - this.lastServed > this.longest.to - this.longest.from) this.longest = { from: this.lastServed, to: now }
    this.lastServed = Infinity
  }

  /** Starts timing a failover. Resolves when the next write is acknowledged, or with `false` after `timeoutMs`. */
  async leaderDies(timeoutMs: number): Promise<boolean> {
    this.diedAt = this.now()
    const { promise, resolve } = Promise.withResolvers<boolean>()
    this.recovered = () => resolve(true)
    const timer = setTimeout(() => resolve(false), timeoutMs)

    const recovered = await promise
    clearTimeout(timer)
    this.recovered = undefined
    this.diedAt = undefined
    return recovered
  }
}
