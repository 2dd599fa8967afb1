import { inspect } from 'node:util'
import { startTimeout, withResolvers } from 'synod/internal/grpc'
import { readLeaseAnswer, writeLeaseId } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { isLeaseGone } from '../cluster/member-errors.ts'
import { LeaseLost, Rejected } from '../errors.ts'
import type { LeaseClock } from './lease-clock.ts'

/**
 * A lease that the client renews in the background until it is released. Keys attached to the lease are deleted when it
 * is released or expires. Create one with `Client.lease`. `await using` releases it automatically.
 */
export class Lease implements AsyncDisposable {
  /** The lease ID, as it appears in the `lease` field of an attached entry. */
  readonly id: bigint
  private readonly cluster: Cluster
  /** Tells how long the lease is still certainly valid. Each renewal extends that time. */
  private readonly clock: LeaseClock
  /** Called once, when the lease is lost or released. */
  private readonly onOver: () => void
  private readonly loss = new AbortController()
  private isLost = false
  private timer: NodeJS.Timeout | undefined
  /** The revocation that is in progress or has succeeded. */
  private revocation: Promise<void> | undefined

  /** `over` is called once, when the lease is lost or released, and so should no longer be renewed. */
  constructor(cluster: Cluster, id: bigint, clock: LeaseClock, over: () => void) {
    this.cluster = cluster
    this.id = id
    this.clock = clock
    this.onOver = over
    this.readClockOnAccess(this.loss.signal)
  }

  /**
   * A signal that is aborted with `LeaseLost` when the lease is released or may have expired. No member expires the
   * lease before then. It is also aborted when the client finds that the cluster was recovered or replaced.
   *
   * The `abort` event is driven by a timer, so it can be late after a long computation or a process pause. `aborted`
   * and `throwIfAborted()` read the clock, so they are never late. A signal from `AbortSignal.any` follows the event.
   */
  get signal(): AbortSignal {
    this.checkClock()
    return this.loss.signal
  }

  /**
   * Overrides the signal's `aborted` and `throwIfAborted`, so that they check the clock first. When a paused process
   * resumes, it handles pending I/O before its timers. Code that runs then must already see that the lease is lost.
   */
  private readClockOnAccess(signal: AbortSignal): void {
    const aborted = (): boolean => {
      this.checkClock()
      // Read the built-in property that this getter hides. `isLost` would not do, because it is set before `abort()` is
      // called, and Deno's `abort()` does nothing if `aborted` is already true.
      return Reflect.get(AbortSignal.prototype, 'aborted', signal)
    }
    Object.defineProperties(signal, {
      aborted: { get: aborted },
      throwIfAborted: {
        value: (): void => {
          if (aborted()) throw signal.reason
        },
      },
    })
  }

  private checkClock(): void {
    if (this.clock.left <= 0) this.lose('it was not renewed within its TTL')
  }

  /**
   * Sets a timer that aborts `signal` on time, even if nothing polls it. If the lease has been renewed by the time that
   * the timer fires, it is set again.
   */
  watchClock(): void {
    const { left } = this.clock
    if (left <= 0) this.lose('it was not renewed within its TTL')
    else this.timer = startTimeout(() => this.watchClock(), left)
  }

  /** Stops renewing the lease, and aborts `signal` with this reason. It does not revoke the lease. */
  lose(why: string): void {
    if (this.isLost) return

    this.isLost = true
    clearTimeout(this.timer)
    this.onOver()
    this.loss.abort(new LeaseLost(why))
  }

  /**
   * Aborts `signal`, then revokes the lease, which deletes its keys. Rejects with `Rejected` if no member could revoke
   * it. The lease then expires after its TTL, unless a later call succeeds.
   */
  async release(): Promise<void> {
    this.revocation ??= this.revoke().catch((error: unknown) => {
      // Forget the failure, so that a later call tries again.
      this.revocation = undefined
      throw error
    })
    return this.revocation
  }

  private async revoke(): Promise<void> {
    this.lose('it was released')
    try {
      await this.cluster.ask('/etcdserverpb.Lease/LeaseRevoke', (out) => writeLeaseId(out, this.id), readLeaseAnswer)
    } catch (error) {
      if (!(error instanceof Rejected)) throw error

      // Two failures are harmless: the lease is gone already, perhaps revoked by an earlier attempt, or its time has
      // run out, so that it expires anyway. Only a lease that may live on is an error for the caller.
      const mayLiveOn = !isLeaseGone(error) && this.clock.left > 0
      if (mayLiveOn) throw error
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }
}

/** Returns the ID of a lease that a caller has passed. JavaScript callers may pass a value of any type. */
export function leaseIdOf(lease: Lease | bigint): bigint {
  if (typeof lease === 'bigint') return lease
  if (lease instanceof Lease) return lease.id
  throw new TypeError(`lease must be a Lease or its bigint ID, but got ${inspect(lease, { depth: 0 })}`)
}

/** Releases the lease. If no member can revoke it, it expires after its TTL, which is not an error for the caller. */
export async function releaseOrExpire(lease: Lease): Promise<void> {
  try {
    await lease.release()
  } catch (error) {
    if (!(error instanceof Rejected)) throw error
  }
}

/** How long `releaseWithShortWait` waits for a lease to be revoked. This is enough for a responsive member. */
const revokeWaitMs = 100

/** Like `releaseOrExpire`, but waits only briefly, so that an outage does not hold up the caller. */
export async function releaseWithShortWait(lease: Lease): Promise<void> {
  const timedOut = withResolvers<void>()
  const timer = startTimeout(timedOut.resolve, revokeWaitMs)
  try {
    await Promise.race([releaseOrExpire(lease), timedOut.promise])
  } finally {
    clearTimeout(timer)
  }
}
