import { isError } from 'synod/internal/core'
import { startTimeout } from 'synod/internal/grpc'
import type { Cluster } from '../cluster/cluster.ts'
import { LeaseLost } from '../errors.ts'
import { releaseWithShortWait, releaseOrExpire } from '../leases/lease.ts'
import type { Lease } from '../leases/lease.ts'
import type { Leases } from '../leases/leases.ts'
import { Lock } from './lock.ts'
import type { Namespace } from '../namespace.ts'
import { isOutage, pause, tryOnceUnlessStopped } from '../cluster/retry.ts'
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
 * Implements the lock and election methods of one `Client`. An election is a lock whose holder is the leader.
 *
 * The clients that want a lock form a queue of keys in the store. `takeTurn` joins that queue and waits to reach its
 * front, while `takeFreeTurn` takes the lock only if the queue is empty. Both need a lease. This class gives each
 * attempt a new lease, releases the leases of failed attempts, and retries.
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

  /** Waits for the lock. With `retryAtStart`, it does not fail if the cluster is unreachable at first. */
  async acquire(claim: Claim, retryAtStart: boolean): Promise<Lock> {
    const held = await this.waitInQueue(claim, retryAtStart)
    if (held === undefined) throw claim.stop.reason
    return held.lock
  }

  /** Returns undefined if another client held the lock, and it did not pass to this one within `waitMs`. */
  async tryAcquire(claim: Claim, waitMs: number): Promise<Lock | undefined> {
    const { stop } = claim
    const timedOut = new AbortController()
    const timer = startTimeout(() => timedOut.abort(), waitMs)

    try {
      // First take the lock if it is free. The timer does not apply to this attempt, so it works with a `waitMs` of 0.
      let held = await this.attempt(claim, takeFreeTurn)

      // Otherwise wait in the queue for the rest of `waitMs`.
      if (held === undefined && waitMs > 0) {
        const retryAtStart = true
        held = await this.waitInQueue({ ...claim, stop: AbortSignal.any([stop, timedOut.signal]) }, retryAtStart)
      }

      // Running out of time is a normal result, but a cancellation by the caller is an error.
      if (held === undefined) stop.throwIfAborted()
      return held?.lock
    } finally {
      clearTimeout(timer)
    }
  }

  /**
   * Campaigns, and runs `work` as the leader. If leadership is lost meanwhile, it campaigns again and runs `work`
   * again. It ends when `work` finishes while this client still leads, or when `stop` is aborted.
   *
   * `retryAtStart` says whether the first campaign waits through an outage. Later campaigns always do.
   */
  async lead(claim: Claim, retryAtStart: boolean, work: (lock: Lock) => unknown): Promise<void> {
    const { stop } = claim
    let held = await this.waitInQueue(claim, retryAtStart)
    while (held !== undefined) {
      const { lease, lock } = held
      // When `stop` is aborted, `lease.lose` aborts the lock's signal, which asks `work` to end. The leader's key stays
      // until the lease is released below, so that the next leader does not overlap with the work.
      const resign = (): void => lease.lose('the leader was asked to stop')
      stop.addEventListener('abort', resign)
      if (stop.aborted) resign()

      try {
        lock.signal.throwIfAborted()
        await work(lock)
        // If this client is still the leader, the work is complete. Otherwise it was cut short.
        if (!lock.signal.aborted) return
      } catch (error) {
        // Work that fails only because leadership was lost leads to the next campaign.
        if (!isCausedBy(lock.signal, error)) throw error
      } finally {
        stop.removeEventListener('abort', resign)
        await releaseOrExpire(lease)
      }

      const alwaysRetry = true
      held = await this.waitInQueue(claim, alwaysRetry)
    }
  }

  /**
   * Waits in the lock's queue. An expired lease costs the client its place, so it then joins again with a new lease.
   * Returns undefined if `stop` is aborted first.
   *
   * Without `retryAtStart`, early errors are thrown, so that the caller notices a wrong address or too short a TTL:
   *
   *                                           at first    once a place in the queue was lost
   *     no member responds to the join        throws      retries after a pause
   *     the lease expires before it is used   throws      retries
   *     the lease expires in the queue        retries     retries
   *
   * With `retryAtStart`, the last column applies from the beginning.
   */
  private async waitInQueue(claim: Claim, retryAtStart: boolean): Promise<Held | undefined> {
    let mayRetry = retryAtStart

    // `attempt` throws the same `LeaseLost` whether the lease expires before it is used or in the queue. To tell these
    // cases apart, this wrapper watches `takeTurn`: if the error comes from there, the client has lost its place.
    const takeTurnAndNoteLostPlace: typeof takeTurn = async (cluster, lease, options) => {
      try {
        return await takeTurn(cluster, lease, options)
      } catch (error) {
        if (error instanceof LeaseLost) mayRetry = true
        throw error
      }
    }

    while (!claim.stop.aborted) {
      try {
        return await this.attempt(claim, takeTurnAndNoteLostPlace)
      } catch (error) {
        const isRetriable = error instanceof LeaseLost || isOutage(error)
        const retries = isRetriable && mayRetry && !this.leases.isClosed
        if (!retries) throw error
        if (isOutage(error)) await pause(claim.stop)
      }
    }
    return undefined
  }

  /**
   * Makes one attempt with a new lease, which is released unless it gets the lock. Returns undefined if `stop` is
   * aborted, or if `tryForLock` did not get the lock.
   */
  private async attempt({ name, value, seconds, stop }: Claim, tryForLock: typeof takeTurn): Promise<Held | undefined> {
    if (stop.aborted) return undefined

    const lease = await tryOnceUnlessStopped(stop, async () => this.leases.grant(seconds, stop))
    if (lease === undefined) return undefined

    let turn: Turn | undefined
    try {
      // The lease may have expired before the grant's response arrived, if its TTL is too short for this cluster.
      lease.signal.throwIfAborted()
      // `patience` is how long the wait may spend on failing over to another member.
      turn = await tryForLock(this.cluster, lease, { name, value, patience: this.cluster.options.timeout, stop })
    } finally {
      if (turn === undefined) await releaseWithShortWait(lease)
    }
    if (turn === undefined) return undefined

    const lock = new Lock(lease, { ...turn, key: this.namespace.strip(turn.key) })
    return { lease, lock }
  }
}

/** Whether `signal` is aborted, and the error is a consequence of that, in any of the forms in which APIs report it. */
function isCausedBy(signal: AbortSignal, error: unknown): boolean {
  if (!signal.aborted || !isError(error)) return false
  return error === signal.reason || error.cause === signal.reason || error.name === 'AbortError'
}
