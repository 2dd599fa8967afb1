import { Holder, MemoryPool, Share, type Transfer } from './memory-pool.ts'

const mebibyte = 1024 * 1024
/** A response of up to this size never waits. */
const smallResponseBytes = 4096
/** Responses above this size have a memory pool of their own, so that reading one key does not wait behind them. */
const mediumResponseBytes = 2 * mebibyte

/**
 * Limits on the memory for messages in transit. Four classes of messages are counted separately, each against its own
 * limits: responses above 2 MiB, smaller responses, the messages of streams, and large requests.
 */
export interface MemoryBudgetOptions {
  /** The limit of each class on one connection. Default: 64 MiB. Requests get only half of this. */
  readonly connectionBytesMax?: number
  /** The limit of each class on all connections together. Default: 512 MiB. Requests get only an eighth of this. */
  readonly totalBytesMax?: number
  /**
   * How long a request or response may make no progress while other calls on its connection wait for its memory. It is
   * then aborted. If it blocks other connections, it gets only a twelfth of this time. Default: 60 seconds.
   */
  readonly stallTimeoutMs?: number
}

/**
 * A transfer is one direction of a call. Each class of transfers has a pool of its own, so that one class cannot starve
 * another. 'medium' and 'large' are unary responses up to and above `mediumResponseBytes`.
 */
type TransferClass = 'request' | 'medium' | 'large' | 'stream'

/**
 * Bounds the memory for messages in transit by back-pressure: a call waits until its message fits. Several servers of
 * one process may share a budget.
 *
 * The budget's parts, from the largest to the smallest:
 *
 * - A `MemoryPool` has the memory for one class of transfers.
 * - A `MemoryAccount` belongs to one connection. It has a `Share` in each pool, which counts the connection's bytes.
 * - A `MemoryClaim` belongs to one transfer. It has a `Holder` in one share, which counts the transfer's bytes.
 */
export class MemoryBudget {
  private readonly pools: Readonly<Record<TransferClass, MemoryPool>>

  constructor(options: MemoryBudgetOptions = {}) {
    const { connectionBytesMax = 64 * mebibyte, totalBytesMax = 512 * mebibyte, stallTimeoutMs = 60_000 } = options
    const createPool = (): MemoryPool => new MemoryPool(connectionBytesMax, totalBytesMax, stallTimeoutMs)
    const request = new MemoryPool(connectionBytesMax / 2, totalBytesMax / 8, stallTimeoutMs)
    this.pools = { request, medium: createPool(), large: createPool(), stream: createPool() }
  }

  /** Bytes that are held or reserved now. */
  get usedBytes(): number {
    return Object.values(this.pools).reduce((sum, pool) => sum + pool.usedBytes, 0)
  }

  /** Opens the account of a new connection. */
  account(): MemoryAccount {
    // A share is created when the connection first uses its pool.
    const shares: Partial<Record<TransferClass, Share>> = {}
    const shareOf = (transferClass: TransferClass): Share => {
      shares[transferClass] ??= new Share(this.pools[transferClass])
      return shares[transferClass]
    }
    return { claim: (transfer) => new MemoryClaim(shareOf, transfer) }
  }
}

/** One connection's use of a budget. */
export interface MemoryAccount {
  claim(transfer: Transfer): MemoryClaim
}

/** Whether a response is large enough to be charged to the budget. */
export function needsReservation(bytes: number): boolean {
  return bytes > smallResponseBytes
}

/**
 * The memory of one transfer. Which methods are used depends on the transfer, and every claim ends with `release`:
 *
 * - A request calls `reserveRequest` before it is read.
 * - A response calls `reserveResponse` with an estimate before it is built, and `holdResponse` with its actual size.
 * - A stream asks `admitsMessage` before it builds a message, and reports its unsent bytes with `holdMessages`.
 */
export class MemoryClaim {
  private readonly shareOf: (transferClass: TransferClass) => Share
  private readonly transfer: Transfer
  /** This claim's entry in a pool, created when it first needs memory. */
  private holder: Holder | undefined = undefined
  private isReleased = false

  constructor(shareOf: (transferClass: TransferClass) => Share, transfer: Transfer) {
    this.shareOf = shareOf
    this.transfer = transfer
  }

  /** Returns false if the request must not be read yet. `granted` is then called once the memory is reserved. */
  reserveRequest(bytes: number, granted: () => void): boolean {
    return this.reserve('request', bytes, granted)
  }

  /** Returns false if the response must not be built yet. `granted` is then called once the memory is reserved. */
  reserveResponse(bytes: number, granted: () => void): boolean {
    return !needsReservation(bytes) || this.reserve(classOf(bytes), bytes, granted)
  }

  /**
   * Replaces the reservation with the actual size of the response, and returns true if the response may be sent.
   *
   * The response has already been built, so it is normally accepted even if that exceeds the limits. The exception is a
   * response that is more than twice as large as its reservation, at a time when the pool already holds twice its
   * limit. Such a response is aborted.
   */
  holdResponse(bytes: number): boolean {
    // There is nothing to charge if the call has ended, or if the response is small and has reserved nothing.
    if (this.isReleased || (this.holder === undefined && !needsReservation(bytes))) return true

    const holder = this.holderIn(classOf(bytes))
    const { pool } = holder.share
    const farExceedsReservation = bytes > 2 * holder.bytes
    const isPoolFarOverLimit = pool.usedBytes >= 2 * pool.totalBytesMax
    if (farExceedsReservation && isPoolFarOverLimit) {
      this.release()
      this.transfer.abort()
      return false
    }

    pool.resize(holder, bytes)
    return true
  }

  /** Returns true if a stream may send another message. Otherwise it queues `ready`, which tells it to ask again. */
  admitsMessage(ready: () => void): boolean {
    // The stream has ended, so it has nothing to wait for.
    if (this.isReleased) return true

    const holder = this.holderIn('stream')
    const { share } = holder
    if (!share.isFull && !share.pool.isFull) return true

    share.pool.wait(holder, ready)
    return false
  }

  /** Sets the size of a stream's unsent messages. */
  holdMessages(bytes: number): void {
    if (this.isReleased) return
    const holder = this.holderIn('stream')
    holder.share.pool.resize(holder, bytes)
  }

  /** Frees the memory when the transfer has ended. */
  release(): void {
    this.isReleased = true
    this.holder?.share.pool.release(this.holder)
  }

  /** Returns true if the memory is reserved now. Otherwise `granted` is called later, unless the claim is released. */
  private reserve(transferClass: TransferClass, bytes: number, granted: () => void): boolean {
    if (this.isReleased) return false

    const holder = this.holderIn(transferClass)
    const { pool } = holder.share
    // Only a claim's first reservation may have to wait. A later one changes the size of the first at once.
    const hasReservation = holder.bytes > 0
    if (hasReservation || pool.admits(holder.share)) {
      pool.resize(holder, bytes)
      return true
    }

    pool.wait(holder, () => {
      pool.resize(holder, bytes)
      granted()
    })
    return false
  }

  /**
   * Returns the claim's holder, which the first call creates in the pool of the given class. The claim then stays in
   * that pool, even if a response turns out to be of another class than its estimate.
   */
  private holderIn(transferClass: TransferClass): Holder {
    this.holder ??= new Holder(this.shareOf(transferClass), this.transfer)
    return this.holder
  }
}

function classOf(responseBytes: number): TransferClass {
  return responseBytes > mediumResponseBytes ? 'large' : 'medium'
}
