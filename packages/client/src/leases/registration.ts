import { once } from 'node:events'
import { putOf, rangeOf } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { LeaseLost } from '../errors.ts'
import { isOutage, pause, tryOnceUnlessStopped } from '../cluster/retry.ts'
import { guard } from '../locks/guard.ts'
import { firstEntryOf, transact } from '../locks/key-requests.ts'
import { releaseWithShortWait } from './lease.ts'
import type { Lease } from './lease.ts'
import type { Leases } from './leases.ts'

/** The key to keep in the store. */
export interface Registered {
  readonly key: Uint8Array
  readonly value: Uint8Array
  /** The TTL of the key's lease. */
  readonly seconds: number
}

/**
 * A key that exists for as long as this process runs and can reach the cluster. If its lease is lost or the key is
 * deleted, the client writes it again with a new lease. Create one with `Client.register`. `await using` releases it
 * automatically.
 */
export class Registration implements AsyncDisposable {
  private readonly cluster: Cluster
  private readonly leases: Leases
  private readonly registered: Registered
  private readonly ended = new AbortController()
  /**
   * Every lease that the key may be attached to, oldest first. A lease that this client has lost, for example in an
   * outage, may still exist in the cluster. It stays here until the key has been written with a newer one.
   */
  private readonly leasesToRevoke: Lease[] = []
  /** The background task that writes the key again whenever its lease is lost. */
  private maintenance: Promise<void> | undefined

  /** @internal Use `Client.register`. */
  constructor(cluster: Cluster, leases: Leases, registered: Registered) {
    this.cluster = cluster
    this.leases = leases
    this.registered = registered
  }

  /**
   * A signal that is aborted when the client stops maintaining the key: after `release`, when the client is closed, or
   * when the cluster refuses to write the key again, for example because a permission was revoked. Its `reason` is the
   * error. An outage does not abort it.
   */
  get signal(): AbortSignal {
    return this.ended.signal
  }

  /** @internal Writes the key for the first time, and starts maintaining it. With `retry`, it waits out an outage. */
  async start(retry: boolean, stop: AbortSignal): Promise<void> {
    try {
      const lease = await this.writeUntilStopped(retry, stop)
      if (lease === undefined) throw stop.reason
      this.maintenance = this.keep(lease).catch((error: unknown) => this.ended.abort(error))
    } catch (error) {
      await Promise.all(this.leasesToRevoke.map(releaseWithShortWait))
      throw error
    }
  }

  /** Writes the key again each time that its lease is lost, until the registration ends. */
  private async keep(first: Lease): Promise<void> {
    const stop = this.ended.signal
    const retry = true

    let lease: Lease | undefined = first
    while (lease !== undefined) {
      // Wait until the lease is lost or the registration ends. In the second case `once` rejects, which
      // `tryOnceUnlessStopped` ignores, and `writeUntilStopped` then returns undefined.
      const { signal } = lease
      if (!signal.aborted) await tryOnceUnlessStopped(stop, async () => once(signal, 'abort', { signal: stop }))
      lease = await this.writeUntilStopped(retry, stop)
    }
  }

  /**
   * Writes the key, and returns its new lease, or undefined if `stop` is aborted first. With `retry`, it tries again
   * after an outage or the loss of that lease.
   */
  private async writeUntilStopped(retry: boolean, stop: AbortSignal): Promise<Lease | undefined> {
    while (!stop.aborted) {
      try {
        return await tryOnceUnlessStopped(stop, async () => this.writeOnce(stop))
      } catch (error) {
        const isRetriable = error instanceof LeaseLost || isOutage(error)
        if (!retry || !isRetriable) throw error
      }
      await pause(stop)
    }
    return undefined
  }

  private async writeOnce(stop: AbortSignal): Promise<Lease> {
    const { key, value, seconds } = this.registered
    const lease = await this.leases.grant(seconds, stop)
    this.leasesToRevoke.push(lease)

    try {
      // One transaction puts the key, and then reads its create revision, which is older than the put if the key
      // existed already.
      const put = putOf(key, value, { lease: lease.id })
      const read = rangeOf(key, { keysOnly: true })
      const { responses } = await transact(this.cluster, { success: [put, read] }, stop)
      const [_putResponse, readResponse] = responses
      const createRevision = firstEntryOf(readResponse)?.createRevision ?? 0

      // In the background, `guard` marks the lease as lost if another client deletes the key with this create revision.
      void guard(this.cluster, lease, key, createRevision)
    } catch (error) {
      lease.lose('its key could not be written')
      throw error
    }

    // Revoking a lease deletes its keys. So the earlier leases are revoked only now that the key has moved to the new
    // one. Otherwise a key that has outlasted an outage would disappear for a moment.
    const earlier = this.leasesToRevoke.splice(0, this.leasesToRevoke.length - 1)
    await Promise.all(earlier.map(releaseWithShortWait))
    return lease
  }

  /**
   * Aborts `signal` and deletes the key, unless another client has written it since. Rejects with `Rejected` if no
   * member could delete it. The key then expires after its TTL, unless a later call succeeds.
   */
  async release(): Promise<void> {
    this.ended.abort(new LeaseLost('it was released'))
    await this.maintenance
    await Promise.all(this.leasesToRevoke.map(async (lease) => lease.release()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }
}
