import { startInterval } from '../../platform/index.ts'

// The queues behind `MemoryBudget`, which bounds the memory for messages in transit.
//
// A `MemoryPool` has a `Share` for each connection, and a share has a `Holder` for each transfer, that is, for each
// request or response. A holder has to wait if its share or the whole pool is full.
//
// A client that stops reading or sending would keep its memory forever. A timer therefore checks the holders regularly,
// and aborts the "stalled" ones if others need their memory. Time is counted in these checks and not by the clock, so
// that a pause of this process does not look like a stall.

/** At most this many waiters are served in one tick of the event loop. */
const grantsPerTick = 256
/** A transfer has made progress once its client has read or sent this many more bytes. */
const progressBytes = 16 * 1024
/** The timer runs this many checks in one stall timeout. With the default timeout, that is one check a second. */
const checksPerStallTimeout = 60
/** A transfer is stalled once it has made no progress in this many checks in a row. */
const stalledChecksMin = 5
/**
 * A pool is "blocked" while it is full and serves none of its waiters. After this many checks in that state, it aborts
 * stalled transfers without waiting for the full stall timeout.
 */
const blockedChecksMax = 5

/** One direction of a call, as seen by the pool that holds its memory. */
export interface Transfer {
  /** Total bytes that the client has read or sent. */
  readonly movedBytes: number
  /** Whether the next move is the client's. If it is the server's, a lack of progress is not a stall. */
  readonly waitsForClient: boolean
  /** Called when the transfer has to wait for memory, if it is the first of its connection in the queue. */
  delayed(): void
  /** Ends the transfer because other calls need its memory. */
  abort(): void
}

/** One connection's part of a pool. */
export class Share {
  readonly pool: MemoryPool
  usedBytes = 0
  /** The holders that wait for memory, in order of arrival. Each has the function to call when its turn has come. */
  readonly waiters: Map<Holder, () => void> = new Map()

  constructor(pool: MemoryPool) {
    this.pool = pool
  }

  get isFull(): boolean {
    return this.usedBytes >= this.pool.connectionBytesMax
  }
}

/** The memory that one transfer holds or waits for. */
export class Holder {
  readonly share: Share
  readonly transfer: Transfer
  bytes = 0
  /** The transfer's `movedBytes` when it last made progress. */
  progressMark = 0
  /** The number of checks since the transfer last made progress. */
  stalledChecks = 0

  constructor(share: Share, transfer: Transfer) {
    this.share = share
    this.transfer = transfer
  }
}

/**
 * Memory for one class of transfers, limited per connection and in total. A transfer may start while usage is below
 * both limits, so usage exceeds a limit by at most one message, and a message larger than the limit is still served.
 * Connections take turns; within a connection, waiters are served in order of arrival.
 */
export class MemoryPool {
  readonly connectionBytesMax: number
  readonly totalBytesMax: number
  usedBytes = 0
  private readonly stallTimeoutMs: number
  /** The holders that have memory now. */
  private readonly holders = new Set<Holder>()
  /** Shares that have waiters and are below their own limit. */
  private readonly readyShares = new Set<Share>()
  /** The number of checks in a row that found the pool blocked. */
  private blockedChecks = 0
  /** Whether `serveWaiters` is about to run. */
  private isScheduled = false
  private timer: NodeJS.Timeout | undefined = undefined

  constructor(connectionBytesMax: number, totalBytesMax: number, stallTimeoutMs: number) {
    this.connectionBytesMax = connectionBytesMax
    this.totalBytesMax = totalBytesMax
    this.stallTimeoutMs = stallTimeoutMs
  }

  get isFull(): boolean {
    return this.usedBytes >= this.totalBytesMax
  }

  /** Whether a new transfer may start without overtaking one that waits. */
  admits(share: Share): boolean {
    return !this.isFull && !share.isFull && this.readyShares.size === 0
  }

  /** Calls `granted` in a later tick, when there is free capacity. */
  wait(holder: Holder, granted: () => void): void {
    const { share } = holder
    if (share.waiters.size === 0) holder.transfer.delayed()
    share.waiters.set(holder, granted)
    this.updateReadiness(share)
  }

  /** Sets the bytes that a holder uses, regardless of the limits. */
  resize(holder: Holder, bytes: number): void {
    const growth = bytes - holder.bytes
    if (growth === 0) return

    if (bytes === 0) this.holders.delete(holder)
    else if (holder.bytes === 0) this.watchForStalls(holder)

    holder.bytes = bytes
    holder.share.usedBytes += growth
    this.usedBytes += growth
    this.updateReadiness(holder.share)
  }

  /** Frees a holder's memory, and removes it from the queue. */
  release(holder: Holder): void {
    if (holder.share.waiters.delete(holder)) this.updateReadiness(holder.share)
    this.resize(holder, 0)
  }

  /** Starts to watch a holder for stalls. */
  private watchForStalls(holder: Holder): void {
    holder.progressMark = holder.transfer.movedBytes
    holder.stalledChecks = 0
    this.holders.add(holder)
    this.timer ??= startInterval(() => this.checkStalls(), this.stallTimeoutMs / checksPerStallTimeout).unref()
  }

  /** Adds a share to `readyShares` or removes it, and schedules `serveWaiters` if a waiter can be served. */
  private updateReadiness(share: Share): void {
    if (share.waiters.size > 0 && !share.isFull) this.readyShares.add(share)
    else this.readyShares.delete(share)

    if (this.isScheduled || this.readyShares.size === 0 || this.isFull) return
    this.isScheduled = true
    setImmediate(() => this.serveWaiters())
  }

  /**
   * Serves one waiter of each share in turn. A share with more waiters is added to the end of `readyShares` again,
   * where this loop reaches it once more.
   */
  private serveWaiters(): void {
    this.isScheduled = false
    let grantsLeft = grantsPerTick
    for (const share of this.readyShares) {
      if (this.isFull) return
      if (grantsLeft === 0) {
        // Leave the rest to the next tick, which `updateReadiness` schedules.
        this.updateReadiness(share)
        return
      }
      grantsLeft--

      const [first] = share.waiters
      this.readyShares.delete(share)
      if (first === undefined) continue

      const [holder, granted] = first
      share.waiters.delete(holder)
      this.blockedChecks = 0
      granted()
      this.updateReadiness(share)
    }
  }

  /** One check of the timer. A stalled transfer is left alone as long as no other call needs its memory. */
  private checkStalls(): void {
    const isBlocked = this.isFull && this.readyShares.size > 0
    this.blockedChecks = isBlocked ? this.blockedChecks + 1 : 0

    const stalled = this.updateStalls()
    const largestFirst = stalled.toSorted((a, b) => b.bytes - a.bytes)
    for (const holder of largestFirst) {
      if (!this.blocksOthers(holder)) continue
      this.release(holder)
      holder.transfer.abort()
    }

    if (this.holders.size > 0) return
    clearInterval(this.timer)
    this.timer = undefined
  }

  /** Updates every holder's `stalledChecks`, and returns the holders that are stalled. */
  private updateStalls(): Holder[] {
    const stalled: Holder[] = []
    for (const holder of this.holders) {
      const { movedBytes, waitsForClient } = holder.transfer
      if (!waitsForClient || movedBytes - holder.progressMark >= progressBytes) {
        holder.progressMark = movedBytes
        holder.stalledChecks = 0
      } else {
        holder.stalledChecks++
        if (holder.stalledChecks >= stalledChecksMin) stalled.push(holder)
      }
    }
    return stalled
  }

  /** Whether a stalled holder must be aborted, because other transfers have waited too long for its memory. */
  private blocksOthers({ share, stalledChecks }: Holder): boolean {
    // Once the whole pool is blocked, stalled transfers are aborted until less than half of it is used.
    if (this.blockedChecks >= blockedChecksMax && this.usedBytes * 2 >= this.totalBytesMax) return true

    // A transfer that blocks only its own connection gets the full stall timeout.
    return stalledChecks >= checksPerStallTimeout && share.isFull && share.waiters.size > 0
  }
}
