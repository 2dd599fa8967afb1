import { isError } from 'synod/internal/core'
import { startTimeout } from 'synod/internal/grpc'
import type { Cluster } from '../cluster/cluster.ts'
import { LeaseLost } from '../errors.ts'
import { giveUp, releaseOrExpire } from '../leases/lease.ts'
import type { Lease, Leases } from '../leases/lease.ts'
import { Lock } from './lock.ts'
import type { Namespace } from '../namespace.ts'
import { isOutage, pause, untilStopped } from '../cluster/retry.ts'
import { takeFreeTurn, takeTurn } from './turn.ts'
import type { Turn } from './turn.ts'

/** A caller's request for a lock, or for leadership in an election. */
export interface Claim {
  /** The name in the store, including the namespace. */
  readonly name: string
  /** The value of the holder's key. In an election, it identifies the leader. */
  readonly value: Uint8Array
  /** The TTL of the lock's lease, in seconds. */
  readonly seconds: number
  /** Cancels the wait. */
  readonly stop: AbortSignal
}

interface Held {
  readonly lease: Lease
  readonly lock: Lock
}

/**
 * Implements the lock and election methods of one `Client`. Each attempt to acquire a lock gets its own lease, and then
 * takes its turn in the lock's queue (see turn.ts). This class adds the retries, and releases the unused leases.
 */
export class Locks {
  private readonly cluster: Cluster
  private readonly leases: Leases
  private readonly namespace: Namespace

  constructor(cluster: Cluster, leases: Leases, namespace: Namespace) {
    this.cluster = cluster
    this.leases = leases
    this.namespace = namespace
  }

  /** Waits for the lock. With `retry`, it also waits through an outage at the start, instead of failing. */
  async acquire(claim: Claim, retry: boolean): Promise<Lock> {
    const held = await this.queue(claim, retry)
    if (held === undefined) throw claim.stop.reason
    return held.lock
  }

  /** Returns undefined if another client held the lock, and it did not pass to this one within `waitMs`. */
  async tryAcquire(claim: Claim, waitMs: number): Promise<Lock | undefined> {
    const { stop } = claim
    const timedOut = new AbortController()
    const timer = startTimeout(() => timedOut.abort(), waitMs)

    try {
      // First take the lock if it is free. Only then join the queue, with retries, for the rest of `waitMs`.
      let held = await this.attempt(claim, takeFreeTurn)
      if (held === undefined && waitMs > 0)
        held = await this.queue({ ...claim, stop: AbortSignal.any([stop, timedOut.signal]) }, true)
      if (held === undefined) stop.throwIfAborted()
      return held?.lock
    } finally {
      clearTimeout(timer)
    }
  }

  /**
   * Runs `work` each time that this client becomes the leader, until `work` ends while it still leads, or `stop` is
   * aborted. `retry` applies to the first campaign, as in `acquire`. Later ones are always retried.
   */
  async lead(claim: Claim, retry: boolean, work: (lock: Lock) => unknown): Promise<void> {
    const { stop } = claim
    for (let held = await this.queue(claim, retry); held !== undefined; held = await this.queue(claim, true)) {
      const { lease, lock } = held
      // Resigning only aborts the lock's signal. The key stays until the work has ended, so that the next leader does
      // not overlap with it.
      const resign = (): void => lease.lose('the leader was asked to stop')
      stop.addEventListener('abort', resign)
      if (stop.aborted) resign()

      try {
        lock.signal.throwIfAborted()
        await work(lock)
        if (!lock.signal.aborted) return
      } catch (error) {
        if (!isCausedBy(lock.signal, error)) throw error
      } finally {
        stop.removeEventListener('abort', resign)
        await releaseOrExpire(lease)
      }
    }
  }

  /**
   * Waits in the queue, and joins it again whenever the lease expires. Returns undefined if `stop` is aborted first.
   * Without `retry`, rejects if the first attempt cannot reach the queue.
   */
  private async queue(claim: Claim, retry: boolean): Promise<Held | undefined> {
    let retries = retry
    const take: typeof takeTurn = async (cluster, lease, options) => {
      try {
        return await takeTurn(cluster, lease, options)
      } catch (error) {
        // An attempt that lost its lease had reached the cluster, so later failures are retried too.
        if (error instanceof LeaseLost) retries = true
        throw error
      }
    }

    while (!claim.stop.aborted) {
      try {
        return await this.attempt(claim, take)
      } catch (error) {
        const isRetriable = error instanceof LeaseLost || isOutage(error)
        if (!retries || this.leases.isClosed || !isRetriable) throw error
        if (isOutage(error)) await pause(claim.stop)
      }
    }
    return undefined
  }

  /**
   * Makes one attempt with a new lease, which is released unless it gets the lock. Returns undefined if `stop` is
   * aborted, or if `take` did not get the lock.
   */
  private async attempt({ name, value, seconds, stop }: Claim, take: typeof takeTurn): Promise<Held | undefined> {
    if (stop.aborted) return undefined

    const lease = await untilStopped(stop, async () => this.leases.grant(seconds, stop))
    if (lease === undefined) return undefined

    let turn: Turn | undefined
    try {
      // If the lease has already expired when it arrives, its TTL is too short for this cluster.
      lease.signal.throwIfAborted()
      turn = await take(this.cluster, lease, { name, value, patience: this.cluster.options.timeout, stop })
    } finally {
      if (turn === undefined) await giveUp(lease)
    }
    if (turn === undefined) return undefined

    const lock = new Lock(lease, { ...turn, key: this.namespace.strip(turn.key) })
    return { lease, lock }
  }
}

/** Whether the error is how a call reports that `signal` was aborted. */
function isCausedBy(signal: AbortSignal, error: unknown): boolean {
  if (!signal.aborted || !isError(error)) return false
  return error === signal.reason || error.cause === signal.reason || error.name === 'AbortError'
}
