import { Code, GrpcError, startTimeout } from 'synod/internal/grpc'
import { readLeaseAnswer, writeLeaseId } from 'synod/internal/wire'
import type { LeaseAnswer, ProtoReader, ProtoWriter } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { keepAlivePath } from '../cluster/first-response.ts'
import { isFromLaterGeneration, isFromOtherCluster } from '../cluster/timeline.ts'
import { Rejected } from '../errors.ts'
import type { LeaseClock } from './lease-clock.ts'

/** A lease is renewed this many times within its TTL, which leaves time for a failover. */
export const renewalsPerTime = 3
/**
 * The first renewal follows the grant this soon. A later one would have to wait until the leader has recorded it in the
 * log, which can take most of a short TTL under heavy load. A lock that is held only briefly is never renewed.
 */
const firstRenewalMs = 100
/** A lease with at least this TTL has enough time to wait for the log, so it needs no early renewal. */
const longTtlSeconds = 60
/** The pause after a failed renewal. */
const retryPauseMs = 300
/** The gRPC status code with which a member refuses a caller that lacks a permission. */
const permissionDenied = 7

/** Renews a lease once. Any member can serve this, and repeating it is harmless. */
export async function renewLease(
  cluster: Cluster,
  id: bigint,
  timeout?: number,
  signal?: AbortSignal,
): Promise<LeaseAnswer> {
  return cluster.ask(keepAlivePath, (out) => writeLeaseId(out, id), readLeaseAnswer, timeout, signal)
}

/** What must be known about a lease to renew it. */
export interface LeaseToRenew {
  /** The lease's TTL. */
  readonly seconds: number
  /** Tells how long the lease is still certainly valid. Each renewal extends that time. */
  readonly clock: LeaseClock
  /** The cluster that granted the lease. */
  readonly clusterId: bigint
  /**
   * The cluster's generation at the grant, if it is known. The generation rises when the cluster is recovered after its
   * members' disks were set back to an older state, which loses writes.
   */
  readonly generation?: number | undefined
  /** Called when the lease turns out to be lost, because the lease or its cluster no longer exists. */
  readonly ended: (why: string) => void
}

/** Renews leases on the current thread's event loop. */
export class Renewals {
  private readonly cluster: Cluster
  private readonly renewals = new Map<bigint, Renewal>()

  constructor(cluster: Cluster) {
    this.cluster = cluster
  }

  /** Renews the lease periodically, until `drop` is called. */
  keep(id: bigint, lease: LeaseToRenew): void {
    this.drop(id)
    this.renewals.set(id, new Renewal(this.cluster, id, lease))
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
  private readonly ended: LeaseToRenew['ended']
  private timer: NodeJS.Timeout
  private readonly stopped = new AbortController()

  constructor(cluster: Cluster, id: bigint, { seconds, clock, clusterId, generation, ended }: LeaseToRenew) {
    this.cluster = cluster
    this.id = id
    this.clock = clock
    this.clusterId = clusterId
    this.generation = generation
    this.ended = ended

    const interval = this.interval(seconds)
    this.timer = this.scheduleRenewal(seconds < longTtlSeconds ? Math.min(firstRenewalMs, interval) : interval)
  }

  stop(): void {
    this.stopped.abort()
    clearTimeout(this.timer)
  }

  /**
   * Returns the milliseconds until the next renewal, which is normally a third of the TTL. If a slow response has used
   * up much of the TTL, that could be too late, so it is at most half of the time for which the lease is still valid.
   */
  private interval(seconds: number): number {
    return Math.max(0, Math.min((seconds * 1000) / renewalsPerTime, this.clock.left / 2))
  }

  private scheduleRenewal(ms: number): NodeJS.Timeout {
    return startTimeout(() => void this.renew(), ms)
  }

  /** Renews the lease once, and schedules the next renewal, unless the lease turns out to be lost. */
  private async renew(): Promise<void> {
    const { left } = this.clock
    if (left <= 0) {
      // The holder already considers the lease lost.
      this.stop()
      return
    }

    const sentAt = this.clock.now()
    const { signal } = this.stopped
    const response = await this.sendRenewal(left, signal)
    if (signal.aborted) return

    // A permission may be granted again, so a denial is final only when there is no time for another attempt.
    if (response === 'denied' && this.clock.left <= 2 * retryPauseMs)
      return this.reportLost('it was not renewed within its TTL: permission denied')

    if (response === 'no response' || response === 'denied') {
      this.timer = this.scheduleRenewal(retryPauseMs)
      return
    }
    if (response === 'other cluster')
      return this.reportLost('the cluster was recovered or replaced: its ID has changed')

    const { ttl, header } = response
    if (ttl <= 0) return this.reportLost('the cluster reports that it expired or was revoked')
    // A cluster that was recovered from reverted disks may still have the lease, but not all of its keys.
    if (isFromLaterGeneration(header, this.generation))
      return this.reportLost('the cluster was recovered from reverted volumes')

    this.clock.renewed(sentAt, ttl)
    this.timer = this.scheduleRenewal(this.interval(ttl))
  }

  /**
   * Sends a renewal to the cluster that granted the lease. If none of its members serves it, the result is
   * 'other cluster' if an endpoint has responded with another cluster's ID, and otherwise 'no response'.
   */
  private async sendRenewal(
    timeout: number,
    signal: AbortSignal,
  ): Promise<LeaseAnswer | 'other cluster' | 'denied' | 'no response'> {
    let hasMetOtherCluster = false
    // Another cluster's response says nothing about this lease. The decoder reports such a member as unavailable, so
    // that `ask` moves on to the other endpoints.
    const read = (input: ProtoReader): LeaseAnswer => {
      const answer = readLeaseAnswer(input)
      if (!isFromOtherCluster(answer.header, this.clusterId)) return answer
      hasMetOtherCluster = true
      const mayHaveBeenSent = true
      throw new GrpcError(Code.unavailable, 'the member belongs to another cluster', mayHaveBeenSent)
    }

    try {
      const write = (out: ProtoWriter): void => writeLeaseId(out, this.id)
      return await this.cluster.ask(keepAlivePath, write, read, timeout, signal)
    } catch (error) {
      if (!(error instanceof Rejected)) throw error
      if (error.code === permissionDenied) return 'denied'
      return hasMetOtherCluster ? 'other cluster' : 'no response'
    }
  }

  private reportLost(why: string): void {
    this.stop()
    this.ended(why)
  }
}
