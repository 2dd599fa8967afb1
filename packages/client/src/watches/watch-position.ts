import { rangeOf, writeRange, readRangeResponse } from 'synod/internal/wire'
import type { ProtoWriter, RangeRequest, RangeResponse, ResponseHeader, WatchedEvent } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { isTemporary } from '../cluster/retry.ts'
import { isFromOtherCluster } from '../cluster/timeline.ts'
import type { Timeline } from '../cluster/timeline.ts'
import { ClusterReplaced, isCompactedRead, isFutureRead } from '../errors.ts'
import type { Followed } from './watch-stream.ts'

/**
 * How far a watch has come, and whether a member can continue from there. `follow`, which runs the watch, asks before
 * it uses a new member, because the cluster may have been recovered or replaced in the meantime. A timeline is one
 * unbroken history of revisions. It ends with such an event: the same revision numbers then stand for other changes.
 */
export class WatchPosition {
  /** The first revision that has not been reported. 0 means from now on. */
  nextRevision: number
  timeline: Timeline
  private lastEvent: WatchedEvent | undefined
  private readonly cluster: Cluster
  /** A key that the watch's user may read, for the reads that check the cluster's revision. */
  private readonly key: Uint8Array

  constructor(cluster: Cluster, { key, startRevision }: Followed, timeline: Timeline) {
    this.cluster = cluster
    // A read needs a key that is not empty, so use the lowest one instead.
    this.key = key.length === 0 ? Uint8Array.of(0) : key
    this.nextRevision = startRevision
    this.timeline = timeline
  }

  /** Keeps a copy of the last event, because the consumer may modify its bytes. */
  remember(events: readonly WatchedEvent[]): void {
    const last = events.at(-1)
    if (last === undefined) return

    const { kv, isDeletion } = last
    const copy = { ...kv, key: Buffer.from(kv.key), value: Buffer.from(kv.value) }
    this.lastEvent = { isDeletion, kv: copy, prevKv: undefined }
  }

  /**
   * Throws `ClusterReplaced` if the timeline has ended. A watch from now on (0) or from the very first revision (1)
   * depends on no history, so it moves to the new timeline instead.
   */
  checkTimeline(): void {
    if (this.timeline.end === undefined) return
    if (this.nextRevision > 1) throw this.timeline.end
    this.timeline = this.cluster.timelines.current
  }

  /**
   * Whether the watch can continue at the member that has created it with `header`. If not, the caller tries again.
   * Throws `ClusterReplaced` if no member can continue it. `isResumed` is false when the watch is first created.
   */
  async continuesAt(header: ResponseHeader, isResumed: boolean, signal: AbortSignal | undefined): Promise<boolean> {
    const { timeline } = this
    // The last revision that the watch relies on. A watch may start at a revision that does not exist yet, so this is
    // at most the highest one that the client has seen.
    const reached = Math.min(this.nextRevision - 1, this.cluster.timelines.highestRevision)
    const isInDoubt = reached > 0 && (isResumed || header.revision < reached)

    try {
      if (isInDoubt || isFromOtherCluster(header, timeline.clusterId)) await this.verifyHistory(reached, signal)
    } catch (error) {
      if (isTemporary(error) || isFutureRead(error)) return false
      throw error
    }

    this.checkTimeline()
    return !isFromOtherCluster(header, this.timeline.clusterId)
  }

  /**
   * Checks that the cluster still has the history that the watch has seen up to `reached`. One member may lag, or be
   * left over from an earlier cluster, so this uses linearizable reads.
   */
  private async verifyHistory(reached: number, signal: AbortSignal | undefined): Promise<void> {
    const { header } = await this.read(rangeOf(this.key, { countOnly: true }), signal)
    this.checkTimeline()
    if (header.revision < reached)
      throw new ClusterReplaced(`its revision went back from ${reached} to ${header.revision}`, header.revision)

    // A cluster with the same ID may have gone back and then passed the old revision.
    const { lastEvent } = this
    if (lastEvent !== undefined && (await this.isMissing(lastEvent, signal)))
      this.cluster.timelines.replace(this.timeline, header, `its revision ${lastEvent.kv.modRevision} has changed`)
  }

  /** Whether the cluster's history contradicts the event. False if that revision is compacted and cannot be checked. */
  private async isMissing({ isDeletion, kv }: WatchedEvent, signal: AbortSignal | undefined): Promise<boolean> {
    try {
      const { kvs } = await this.read(rangeOf(kv.key, { revision: kv.modRevision }), signal)
      const [found] = kvs
      if (found === undefined) return !isDeletion
      return isDeletion || found.modRevision !== kv.modRevision || Buffer.compare(found.value, kv.value) !== 0
    } catch (error) {
      if (isCompactedRead(error)) return false
      throw error
    }
  }

  private async read(request: RangeRequest, signal: AbortSignal | undefined): Promise<RangeResponse> {
    const { cluster } = this
    const read = cluster.timelines.checking(readRangeResponse)
    const write = (out: ProtoWriter): void => writeRange(out, request)
    return cluster.ask('/etcdserverpb.KV/Range', write, read, cluster.options.timeout, signal)
  }
}
