import { parentPort, workerData } from 'node:worker_threads'
import { Cluster } from '../cluster/cluster.ts'
import type { ClusterOptions } from '../cluster/cluster.ts'
import { LeaseClock } from './lease-clock.ts'
import { Renewals } from './renewal.ts'
import type { RenewalOrder, RenewalReport } from './renewal-orders.ts'

// The thread that renews a client's leases, over its own connections. A program therefore keeps its leases even if it
// blocks its event loop for longer than their TTL.

const renewals = new Renewals(new Cluster(workerData as ClusterOptions))

function report(said: RenewalReport): void {
  parentPort?.postMessage(said, [])
}

parentPort?.on('message', (order: RenewalOrder) => {
  const { id } = order
  if (order.type === 'drop') return renewals.drop(id)
  const ended = (why: string): void => report({ type: 'ended', id, why })
  renewals.keep(id, { seconds: order.seconds, clusterId: order.clusterId, clock: new LeaseClock(order.memory), ended })
})
report({ type: 'ready' })
