import { parentPort, workerData } from 'node:worker_threads'
import { Cluster } from '../cluster/cluster.ts'
import type { ClusterOptions } from '../cluster/cluster.ts'
import { HolderTime } from './holder-time.ts'
import { LeaseClock } from './lease-clock.ts'
import { Renewals } from './renewal.ts'
import type { RenewalOrder, RenewalReport } from './renewal-orders.ts'

// The thread that renews a client's leases, over its own connections. A program therefore keeps its leases even if it
// blocks its event loop for longer than their TTL.

const renewals = new Renewals(new Cluster(workerData as ClusterOptions))
/**
 * Estimates the clock of the thread that holds the leases, whose origin may differ from that of this thread's clock.
 */
const holderTime = new HolderTime()

function report(message: RenewalReport): void {
  parentPort?.postMessage(message, [])
}

parentPort?.on('message', (order: RenewalOrder) => {
  if (order.type === 'time') {
    holderTime.observe(order.now)
  } else if (order.type === 'drop') {
    renewals.drop(order.id)
  } else {
    // The order is `keep`. `memory` is shared with the holder's thread, which reads there how long the lease is valid.
    // `clusterId` and `generation` identify the cluster that granted the lease.
    const { id, seconds, clusterId, generation, memory } = order
    const clock = new LeaseClock(memory, () => holderTime.now())
    const ended = (why: string): void => report({ type: 'ended', id, why })
    renewals.keep(id, { seconds, clusterId, generation, clock, ended })
  }
})
report({ type: 'ready' })
