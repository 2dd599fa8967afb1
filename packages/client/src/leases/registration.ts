import { once } from 'node:events'
import { putOf, rangeOf } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { LeaseLost } from '../errors.ts'
import { isOutage, pause, untilStopped } from '../cluster/retry.ts'
import { guard, rangeIn, transact } from '../locks/turn.ts'
import { giveUp } from './lease.ts'
import type { Lease, Leases } from './lease.ts'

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
  /** The leases that the key may be attached to, oldest first. The cluster may still have one that was lost. */
  private readonly used: Lease[] = []
  /** The background task that writes the key again whenever its lease is lost. */
  private keeping: Promise<void> | undefined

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

  /** @internal Writes the key for the first time. */
  async start(retry: boolean, stop: AbortSignal): Promise<void> {
    try {
      const lease = await this.write(retry, stop)
      if (lease === undefined) throw stop.reason
      this.keeping = this.keep(lease).catch((error: unknown) => this.ended.abort(error))
    } catch (error) {
      await Promise.all(this.used.map(giveUp))
      throw error
    }
  }

  /** Waits until the lease is lost and writes the key with a new one, over and over until the registration ends. */
  private async keep(first: Lease): Promise<void> {
    const stop = this.ended.signal
    const retry = true
    for (let lease: Lease | undefined = first; lease !== undefined; lease = await this.write(retry, stop)) {
      const { signal } = lease
      if (!signal.aborted) await untilStopped(stop, async () => once(signal, 'abort', { signal: stop }))
    }
  }

  /**
   * Writes the key, and returns its new lease, or undefined if `stop` is aborted first. With `retry`, it tries again
   * after an outage or the loss of that lease.
   */
  private async write(retry: boolean, stop: AbortSignal): Promise<Lease | undefined> {
    while (!stop.aborted) {
      try {
        return await untilStopped(stop, async () => this.writeOnce(stop))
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
    this.used.push(lease)

    try {
      // One transaction, without conditions, writes the key and reads back the revision at which it was created.
      const put = putOf(key, value, { lease: lease.id })
      const { responses } = await transact(this.cluster, [], [put, rangeOf(key, { keysOnly: true })], [], stop)
      const createRevision = rangeIn(responses.slice(1))?.kvs[0]?.createRevision ?? 0
      // In the background, `guard` marks the lease as lost if another client deletes the key.
      void guard(this.cluster, lease, key, createRevision)
    } catch (error) {
      lease.lose('its key could not be written')
      throw error
    }

    // The earlier leases are revoked only now, so that a key that has outlasted an outage is never deleted.
    const earlier = this.used.splice(0, this.used.length - 1)
    await Promise.all(earlier.map(giveUp))
    return lease
  }

  /**
   * Aborts `signal` and deletes the key, unless another client has written it since. Rejects with `Rejected` if no
   * member could delete it. The key then expires after its TTL, unless a later call succeeds.
   */
  async release(): Promise<void> {
    this.ended.abort(new LeaseLost('it was released'))
    await this.keeping
    await Promise.all(this.used.map(async (lease) => lease.release()))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }
}
