import { Code } from 'synod/internal/grpc'
import { readLeaseAnswer, writeLeaseGrant } from 'synod/internal/wire'
import type { ProtoWriter } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { generationIn } from '../cluster/timeline.ts'
import { Rejected } from '../errors.ts'
import { unlessAborted } from '../cluster/unless-aborted.ts'
import { LeaseClock } from './lease-clock.ts'
import { Lease } from './lease.ts'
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
    const write = (out: ProtoWriter): void => writeLeaseGrant(out, { ttl: seconds, id: 0n })
    const path = '/etcdserverpb.Lease/LeaseGrant'

    // A _timeline_ is one unbroken history of the cluster. It ends when a response shows that the cluster was recovered
    // from older data, or replaced by another. `checking` wraps the decoder so that this response is examined too.
    const { timelines } = this.cluster
    const read = timelines.checking(readLeaseAnswer)
    const defaultTimeout = undefined
    const { id, ttl, header } = await this.cluster.ask(path, write, read, defaultTimeout, signal)
    clock.renewed(sentAt, ttl)

    // A recovered cluster may have the lease but not all of its keys. So the lease counts as lost as soon as the
    // current timeline ends, which is when the timeline calls its listeners. That cannot happen before `lease` is
    // assigned below, because there is no `await` in between.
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
