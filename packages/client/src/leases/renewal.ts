import { Code, GrpcError, startTimeout } from 'synod/internal/grpc'
import { readLeaseAnswer, writeLeaseId } from 'synod/internal/wire'
import type { LeaseAnswer, ProtoReader, ProtoWriter } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { keepAlivePath } from '../cluster/first-response.ts'
import { isFromLaterGeneration, isFromOtherCluster } from '../cluster/timeline.ts'
import { Rejected } from '../errors.ts'
import type { LeaseClock } from './lease-clock.ts'

/** A lease is renewed this many times per TTL, which leaves time for a failover. */
export const renewalsPerTime = 3
/** The pause after a failed renewal. */
const pauseMs = 300

/** Renews a lease once. Any member can serve this, and repeating it is harmless. */
export async function renewLease(
  cluster: Cluster,
  id: bigint,
  timeout?: number,
  signal?: AbortSignal,
): Promise<LeaseAnswer> {
  return cluster.ask(keepAlivePath, (out) => writeLeaseId(out, id), readLeaseAnswer, timeout, signal)
}

/** A lease to renew. */
export interface Kept {
  readonly seconds: number
  readonly clock: LeaseClock
  /** The cluster that granted the lease. */
  readonly clusterId: bigint
  /** The cluster's generation at the grant, if it is known. */
  readonly generation?: number | undefined
  /** Called when the lease or its cluster no longer exists. */
  readonly ended: (why: string) => void
}

/** Renews leases on the current thread's event loop. */
export class Renewals {
  private readonly cluster: Cluster
  private readonly renewals = new Map<bigint, Renewal>()

  constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  keep(id: bigint, kept: Kept): void {
    this.drop(id)
    this.renewals.set(id, new Renewal(this.cluster, id, kept))
  }

  drop(id: bigint): void {
    this.renewals.get(id)?.stop()
    this.renewals.delete(id)
  }

  close(): void {
    for (const id of this.renewals.keys()) this.drop(id)
  }
}

/** Renews one lease until `stop` is called or the lease expires. */
class Renewal {
  private readonly cluster: Cluster
  private readonly id: bigint
  private readonly clock: LeaseClock
  private readonly clusterId: bigint
  private readonly generation: number | undefined
  private readonly ended: Kept['ended']
  private timer: NodeJS.Timeout
  private readonly stopped = new AbortController()

  constructor(cluster: Cluster, id: bigint, { seconds, clock, clusterId, generation, ended }: Kept) {
    this.cluster = cluster
    this.id = id
    this.clock = clock
    this.clusterId = clusterId
    this.generation = generation
    this.ended = ended
    this.timer = this.scheduleRenewal(this.interval(seconds))
  }

  stop(): void {
    this.stopped.abort()
    clearTimeout(this.timer)
  }

  /**
   * Returns the delay until the next renewal. A slow response has used part of the TTL, so it may have to be shorter.
   */
  private interval(seconds: number): number {
    return Math.max(0, Math.min((seconds * 1000) / renewalsPerTime, this.clock.left / 2))
  }

  private scheduleRenewal(ms: number): NodeJS.Timeout {
    return startTimeout(() => void this.renew(), ms)
  }

  private async renew(): Promise<void> {
    const { left } = this.clock
    if (left <= 0) {
      // The holder already considers the lease lost.
      this.stop()
      return
    }

    const sentAt = this.clock.now()
    const { signal } = this.stopped
    let pause = pauseMs
    let hasMetOtherCluster = false

    // A renewal in another cluster does not extend this lease, so the remaining endpoints are tried.
    const read = (input: ProtoReader): LeaseAnswer => {
      const answer = readLeaseAnswer(input)
      if (!isFromOtherCluster(answer.header, this.clusterId)) return answer
      hasMetOtherCluster = true
      throw new GrpcError(Code.unavailable, 'the member belongs to another cluster', true)
    }

    try {
      const write = (out: ProtoWriter): void => writeLeaseId(out, this.id)
      const { ttl, header } = await this.cluster.ask(keepAlivePath, write, read, left, signal)
      if (signal.aborted) return
      if (ttl <= 0) return this.end('the cluster reports that it expired or was revoked')
      // The recovered cluster may have the lease, but not all of its keys.
      if (isFromLaterGeneration(header, this.generation))
        return this.end('the cluster was recovered from reverted volumes')

      this.clock.renewed(sentAt, ttl)
      pause = this.interval(ttl)
    } catch (error) {
      if (!(error instanceof Rejected)) throw error
      if (signal.aborted) return
      if (hasMetOtherCluster) return this.end('the cluster was recovered or replaced: its ID has changed')
    }

    this.timer = this.scheduleRenewal(pause)
  }

  private end(why: string): void {
    this.stop()
    this.ended(why)
  }
}
