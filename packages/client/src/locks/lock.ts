import type { Lease } from '../leases/lease.ts'
import type { Turn } from './turn.ts'

/**
 * A lock from `Client.lock`, or leadership from `Client.campaign`. The client holds it until it is released or lost.
 * `await using` releases it automatically.
 */
export class Lock implements AsyncDisposable {
  /** The key that represents this holder in the store. */
  readonly key: string
  /**
   * The fencing token, which is greater than that of every earlier holder. Send it with each write to an external
   * resource, and have the resource reject any token lower than the highest that it has seen.
   */
  readonly token: number
  private readonly lease: Lease

  constructor(lease: Lease, { key, revision }: Turn) {
    this.lease = lease
    this.key = new TextDecoder().decode(key)
    this.token = revision
  }

  /**
   * A signal that is aborted before another client can acquire the lock: when the lease could not be renewed in time,
   * when the lease or the lock's key is gone, or when the lock is released. `aborted` reads the clock, so it is correct
   * even if timers are late.
   *
   * If another client revokes the lease or deletes the key, or if the cluster is recovered or replaced, the signal is
   * aborted only once this client notices.
   */
  get signal(): AbortSignal {
    return this.lease.signal
  }

  /**
   * Aborts `signal` and releases the lock, so that the next client can acquire it. Rejects with `Rejected` if no member
   * could release it. The lock then expires after its TTL, unless a later call succeeds.
   */
  async release(): Promise<void> {
    return this.lease.release()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release()
  }
}
