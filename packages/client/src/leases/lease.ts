import { inspect } from 'node:util'
import { Code, startTimeout, withResolvers } from 'synod/internal/grpc'
import { readLeaseAnswer, writeLeaseGrant, writeLeaseId } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { generationIn } from '../cluster/timeline.ts'
import { isLeaseGone, LeaseLost, Rejected } from '../errors.ts'
import { unlessAborted } from '../cluster/unless-aborted.ts'
import { LeaseClock } from './lease-clock.ts'
import { Renewals } from './renewal.ts'
import { renewalProgram, RenewalThread } from './renewal-thread.ts'

/**
 * Grants the leases of one client, and keeps them alive. Normally a worker thread renews them (`RenewalThread`), so
 * that they survive a blocked event loop. If a bundler has left out that thread's file, this thread does (`Renewals`).
 */
export class Leases {
  private readonly cluster: Cluster
  private readonly renewer: RenewalThread | Renewals
  private readonly held = new Set<Lease>()
  isClosed = false

  constructor(cluster: Cluster) {
    this.cluster = cluster
    const program = renewalProgram.find()
    this.renewer = program === undefined ? new Renewals(cluster) : new RenewalThread(cluster.options, program)
  }

  /**
   * Creates a lease with a TTL in seconds, and renews it until it is released. A retry after a lost response, or an
   * abort by `signal`, may leave an unused lease behind, which expires by itself.
   */
  async grant(seconds: number, signal?: AbortSignal): Promise<Lease> {
    if (this.isClosed) throw new Rejected('the client is closed', Code.cancelled)
    if (this.renewer instanceof RenewalThread) await unlessAborted(this.renewer.start(), signal)

    // The TTL is counted from before the request, because the members start counting at some later time.
    const clock = new LeaseClock()
    const sentAt = clock.now()

    // The ID 0 lets the cluster choose one.
    const write = (out: Parameters<typeof writeLeaseGrant>[0]): void => writeLeaseGrant(out, { ttl: seconds, id: 0n })
    const path = '/etcdserverpb.Lease/LeaseGrant'

    // A _timeline_ is one unbroken history of the cluster. It ends when a response shows that the cluster was recovered
    // from older data, or replaced by another. `checking` wraps the decoder so that this response is examined too.
    const { timelines } = this.cluster
    const read = timelines.checking(readLeaseAnswer)
    const defaultTimeout = undefined
    const { id, ttl, header } = await this.cluster.ask(path, write, read, defaultTimeout, signal)
    clock.renewed(sentAt, ttl)

    // A recovered cluster may have the lease but not all of its keys. So the lease counts as lost as soon as the
    // current timeline ends, which is when the timeline calls its listeners.
    const { listeners } = timelines.current
    const loseOnRecovery = ({ message }: Error): void => lease.lose(message)
    listeners.add(loseOnRecovery)

    // The callback cleans up when the lease is lost or released.
    const lease = new Lease(this.cluster, id, clock, () => {
      listeners.delete(loseOnRecovery)
      this.renewer.drop(id)
      this.held.delete(lease)
    })

    this.held.add(lease)
    this.renewer.keep(id, {
      seconds: ttl,
      clock,
      // Each renewal checks that it has reached the cluster that granted the lease. Another cluster has another ID, and
      // one that was recovered from reverted disks has a higher _generation_.
      clusterId: header.clusterId,
      generation: generationIn(header),
      ended: (why) => lease.lose(why),
    })
    lease.watchClock()
    return lease
  }

  /** Stops renewing. Leases that were not released expire after their TTL. */
  close(): void {
    this.isClosed = true
    for (const lease of this.held) lease.lose('its client was closed')
    this.renewer.close()
  }
}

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
