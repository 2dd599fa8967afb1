import { rangeOf, writeRange, readRangeResponse } from 'synod/internal/wire'
import type { ProtoWriter, RangeRequest, RangeResponse, ResponseHeader, WatchedEvent } from 'synod/internal/wire'
import type { Cluster } from '../cluster/cluster.ts'
import { isTemporary } from '../cluster/retry.ts'
import { isFromOtherCluster } from '../cluster/timeline.ts'
import type { Timeline } from '../cluster/timeline.ts'
import { isCompactedRead, isFutureRead } from '../cluster/member-errors.ts'
import { ClusterReplaced } from '../errors.ts'
import type { Followed } from './watch-stream.ts'

/**
 * Remembers how far a watch has come, and decides whether it can continue from there at another member.
 *
 * It cannot if the cluster has been recovered or replaced in the meantime, because the same revision numbers then stand
 * for other changes. The client models that with timelines: a timeline is one unbroken history of revisions, and it
 * ends when the client notices a recovery.
 *
 * Suppose that a watch has reported `a=1` at revision 100, and then loses its connection. Before it continues at 101,
 * it reads from the cluster:
 *
 *     the cluster has another ID                     it was replaced
 *     the cluster is at revision 80                  it was recovered from a backup
 *     it is at 120, but `a` was not 1 at 100         it was recovered, and has had other writes since
 *     it is at 120, and `a` was 1 at 100             the history is intact, and the watch continues
 */
export class WatchPosition {
  /** The first revision that has not been reported. 0 means from now on. */
  nextRevision: number
  timeline: Timeline
  /** The last event that was reported. It serves as a sample with which to test the cluster's history. */
  private lastEvent: WatchedEvent | undefined
  private readonly cluster: Cluster
  /** A key that the watch's user may read, for the reads that check the cluster's revision. */
  private readonly key: Uint8Array

  constructor(cluster: Cluster, { key, startRevision }: Followed, timeline: Timeline) {
    this.cluster = cluster
    // A watch may start at the empty key, but a read may not, so use the lowest valid key instead.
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
   * Called when a member has confirmed the watch, with the `header` of that confirmation. `isResumed` says that the
   * watch has run before and was interrupted.
   *
   * Returns true if the watch can continue at this member, and false if the caller should try again, perhaps at another
   * member. Throws `ClusterReplaced` if no member can continue the watch.
   */
  async continuesAt(header: ResponseHeader, isResumed: boolean, signal: AbortSignal | undefined): Promise<boolean> {
    const { timeline } = this
    // The watch relies on the history before `nextRevision`, but only as far as the client has seen it. If a watch
    // starts in the future, at 500, and the client has seen revision 120, the cluster needs to have only 120.
    const requiredRevision = Math.min(this.nextRevision - 1, this.cluster.timelines.highestRevision)
    // That history may be gone if the watch was interrupted, or if this member has not reached the revision.
    const mayHaveLostHistory = requiredRevision > 0 && (isResumed || header.revision < requiredRevision)
    const hasClusterIdChanged = isFromOtherCluster(header, timeline.clusterId)

    try {
      if (mayHaveLostHistory || hasClusterIdChanged) await this.verifyHistory(requiredRevision, signal)
    } catch (error) {
      // The check could not be completed, because of an outage, or because the cluster was replaced between the check's
      // two reads. The second read then asks for a revision that is in the new cluster's future.
      if (isTemporary(error) || isFutureRead(error)) return false
      throw error
    }

    // `checkTimeline` may move the watch to a new timeline, so the member's cluster is compared again. If it still
    // differs, the member is left over from an earlier cluster.
    this.checkTimeline()
    return !isFromOtherCluster(header, this.timeline.clusterId)
  }

  /**
   * Checks that the cluster still has the history that the watch has seen up to `requiredRevision`. One member may lag,
   * or be left over from an earlier cluster, so this uses linearizable reads.
   */
  private async verifyHistory(requiredRevision: number, signal: AbortSignal | undefined): Promise<void> {
    // The first read is only for its header. If that reveals a recovery, `read` ends the timeline.
    const { header } = await this.read(rangeOf(this.key, { countOnly: true }), signal)
    this.checkTimeline()
    if (header.revision < requiredRevision)
      throw new ClusterReplaced(
        `its revision went back from ${requiredRevision} to ${header.revision}`,
        header.revision,
      )

    // The revision is high enough, but the cluster may have gone back and then passed it again with other writes. If
    // so, the last event will not match. `replace` ends the timeline, which the caller's `checkTimeline` then notices.
    const { lastEvent } = this
    if (lastEvent !== undefined && (await this.isContradicted(lastEvent, signal)))
      this.cluster.timelines.replace(this.timeline, header, `its revision ${lastEvent.kv.modRevision} has changed`)
  }

  /** Whether the cluster's history contradicts the event. False if that revision is compacted and cannot be checked. */
  private async isContradicted({ isDeletion, kv }: WatchedEvent, signal: AbortSignal | undefined): Promise<boolean> {
    try {
      const { kvs } = await this.read(rangeOf(kv.key, { revision: kv.modRevision }), signal)
      const [found] = kvs
      // At the event's revision, a deleted key must be absent, and a written key must have exactly the event's value.
      if (found === undefined) return !isDeletion
      return isDeletion || found.modRevision !== kv.modRevision || Buffer.compare(found.value, kv.value) !== 0
    } catch (error) {
      if (isCompactedRead(error)) return false
      throw error
    }
  }

  /** Sends a linearizable read. `checking` ends the timeline if the response's header reveals a recovery. */
  private async read(request: RangeRequest, signal: AbortSignal | undefined): Promise<RangeResponse> {
    const { cluster } = this
    const read = cluster.timelines.checking(readRangeResponse)
    const write = (out: ProtoWriter): void => writeRange(out, request)
    return cluster.ask('/etcdserverpb.KV/Range', write, read, cluster.options.timeout, signal)
  }
}
