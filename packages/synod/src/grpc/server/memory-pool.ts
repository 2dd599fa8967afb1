import { startInterval } from '../../platform/index.ts'

/** At most this many waiters are served in one tick of the event loop. */
const grantsPerTick = 256
/** A transfer has made progress once its client has read or sent this many more bytes. */
const progressBytes = 16 * 1024
/** The stall timeout is counted in timer checks and not by the clock, so a pause of this process is not a stall. */
const checksPerStallTimeout = 60
/**
 * A pool that has been full and served no waiter for this many checks aborts the transfers that have been stalled for
 * at least as many.
 */
const blockedChecksMax = 5

/*
 * The queues behind `MemoryBudget`. A `MemoryPool` has a `Share` for each connection, and a share has a `Holder` for
 * each message in transit. A holder waits if its share or the pool is full. A timer looks for holders whose client has
 * stopped reading or sending ("stalled"), and aborts them if others need their memory.
 */

/** One direction of a call, as seen by the pool that holds its memory. */
export interface Transfer {
  /** Total bytes that the client has read or sent. */
  readonly movedBytes: number
  /** False while the server is the one that has to act. */
  readonly waitsForClient: boolean
  /** Called when the transfer has to wait for memory. */
  delayed(): void
  /** Ends the transfer because other calls need its memory. */
  abort(): void
}

/** One connection's part of a pool. */
export class Share {
  readonly pool: MemoryPool
  usedBytes = 0
  /** In order of arrival, each with the function to call when it is served. */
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
  /** The transfer's `movedBytes` when it last made progress, and the number of checks since. */
  progressMark = 0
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
  private readonly holders = new Set<Holder>()
  /** Shares that have waiters and are below their own limit. */
  private readonly ready = new Set<Share>()
  /** The number of stall checks in a row at which the pool was full and no waiter had been served. */
  private blockedChecks = 0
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
    return !this.isFull && !share.isFull && this.ready.size === 0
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
    else if (holder.bytes === 0) this.track(holder)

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
  private track(holder: Holder): void {
    holder.progressMark = holder.transfer.movedBytes
    holder.stalledChecks = 0
    this.holders.add(holder)
    this.timer ??= startInterval(() => this.checkStalls(), this.stallTimeoutMs / checksPerStallTimeout).unref()
  }

  /** Adds a share to `ready` or removes it, and schedules `serveWaiters` if a waiter can be served. */
  private updateReadiness(share: Share): void {
    if (share.waiters.size > 0 && !share.isFull) this.ready.add(share)
    else this.ready.delete(share)

    if (this.isScheduled || this.ready.size === 0 || this.isFull) return
    this.isScheduled = true
    setImmediate(() => this.serveWaiters())
  }

  /** Serves one waiter of each share in turn. A share with more waiters goes back to the end of `ready`. */
  private serveWaiters(): void {
    this.isScheduled = false
    let grantsLeft = grantsPerTick
    for (const share of this.ready) {
      if (this.isFull) return
      if (grantsLeft === 0) {
        // This schedules the rest for the next tick.
        this.updateReadiness(share)
        return
      }
      grantsLeft--

      const [first] = share.waiters
      this.ready.delete(share)
      if (first === undefined) continue

      const [holder, granted] = first
      share.waiters.delete(holder)
      this.blockedChecks = 0
      granted()
      this.updateReadiness(share)
    }
  }

  /** A stalled transfer is left alone as long as no other call needs its memory. */
  private checkStalls(): void {
    const isBlocked = this.isFull && this.ready.size > 0
    this.blockedChecks = isBlocked ? this.blockedChecks + 1 : 0

    const stalled: Holder[] = []
    for (const holder of this.holders) {
      const { movedBytes, waitsForClient } = holder.transfer
      if (!waitsForClient || movedBytes - holder.progressMark >= progressBytes) {
        holder.progressMark = movedBytes
        holder.stalledChecks = 0
      } else {
        holder.stalledChecks++
        if (holder.stalledChecks >= blockedChecksMax) stalled.push(holder)
      }
    }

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

  /** Whether a stalled holder must be aborted, because other transfers have waited too long for its memory. */
  private blocksOthers({ share, stalledChecks }: Holder): boolean {
    // Once the whole pool is blocked, stalled transfers are aborted until less than half of it is used.
    if (this.blockedChecks >= blockedChecksMax && this.usedBytes * 2 >= this.totalBytesMax) return true

    // A transfer that blocks only its own connection gets the full stall timeout.
    return stalledChecks >= checksPerStallTimeout && share.isFull && share.waiters.size > 0
  }
}
