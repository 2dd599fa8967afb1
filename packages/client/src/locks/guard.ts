import { setTimeout as sleep } from 'node:timers/promises'
import { rangeOf } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { Rejected } from '../errors.ts'
import type { Lease } from '../leases/lease.ts'
import { isCreatedAt, transact, waitForDeletion } from './key-requests.ts'

// Notices when another client deletes the key of a lock or a registration.

/** A key is watched only after this delay, so a lock that is held briefly needs no watch. */
const guardDelayMs = 1000

/**
 * Runs in the background for as long as the lease lives, and marks the lease as lost if another client deletes the key.
 * Renewals would never notice that, because the lease itself still exists. `createRevision` tells our key from a later
 * one with the same name.
 */
export async function guard(cluster: Cluster, lease: Lease, key: Uint8Array, createRevision: number): Promise<void> {
  // This signal aborts when the lease ends.
  const stop = lease.signal
  while (!stop.aborted) {
    try {
      await sleep(guardDelayMs, undefined, { signal: stop })
      // Check that the key still exists, and then watch for its deletion from that revision on.
      //
      // The transaction contains a read only to make it linearizable. etcd treats one without operations as
      // serializable, so a lagging member that does not have the key yet could answer.
      const read = rangeOf(key, { countOnly: true })
      const compare = [isCreatedAt(key, createRevision)]
      const { succeeded: exists, header } = await transact(cluster, { compare, success: [read] }, stop)

      // `waitForDeletion` returns false if its watch ends early, as after a lost connection. The loop then starts over.
      let isGone = !exists
      if (exists) isGone = await waitForDeletion(cluster, key, header.revision + 1, cluster.options.timeout, stop)
      if (isGone) lease.lose('its key was deleted')
    } catch (error) {
      // `Rejected` means an outage, for example, and the loop tries again. That is safe, because a lease that cannot be
      // renewed during a long outage counts as lost anyway.
      if (error instanceof Rejected) continue

      // If the error only says that `stop` has interrupted the sleep, the lease is lost already, and this does nothing.
      lease.lose(`its key cannot be read: ${String(error)}`)
    }
  }
}
