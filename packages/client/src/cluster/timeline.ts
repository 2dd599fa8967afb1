import { generationOf } from 'synod/internal/core'
import type { ResponseHeader, ProtoReader } from 'synod/internal/wire'
import { ClusterReplaced } from '../errors.ts'

/**
 * One unbroken history of revisions, as far as this client has seen it.
 *
 * Normally a cluster has only one. But suppose that it is restored from a backup of revision 80 after it had reached
 * 100. Revisions 81 to 100 are then used again for other changes, and what the client knows about them, and about its
 * leases, is wrong. When the client notices such a recovery or replacement, the timeline ends and a new one begins.
 */
export class Timeline {
  /** 0 until a member has responded. */
  clusterId = 0n
  /** The highest revision that a member has reported. */
  revision = 0
  /**
   * The cluster's generation, as of the first response that revealed one. It rises when the members' disks were
   * reverted to an earlier state, and the cluster continues from there under the same ID. It is encoded in the term.
   */
  generation: number | undefined
  /** Why the timeline has ended, if it has. */
  end: ClusterReplaced | undefined
  /** Called when the timeline ends. */
  readonly listeners: Set<(end: ClusterReplaced) => void> = new Set()

  /** Records a response, unless it is from another cluster or has no cluster ID (0). */
  record(header: ResponseHeader): void {
    if (header.clusterId === 0n || isFromOtherCluster(header, this.clusterId)) return

    this.clusterId = header.clusterId
    this.generation ??= generationIn(header)
    this.revision = Math.max(this.revision, header.revision)
  }
}

/** Tracks which timeline a client's endpoints serve. */
export class Timelines {
  current: Timeline = new Timeline()
  /** The highest revision in the timelines that have ended. */
  private highestEnded = 0

  /** The highest revision that the client has seen in any timeline. */
  get highestRevision(): number {
    return Math.max(this.highestEnded, this.current.revision)
  }

  /**
   * Wraps the decoder of a request that is about to be sent. The wrapper ends the current timeline if the response
   * contradicts it, and otherwise records the response.
   *
   * The request must be a write or a linearizable read. An old revision in any other response proves nothing, because
   * it may come from a lagging member, or from a survivor of an earlier cluster.
   */
  checking<Answer extends { readonly header: ResponseHeader }>(
    decode: (input: ProtoReader) => Answer,
  ): (input: ProtoReader) => Answer {
    const timeline = this.current
    // The response must show at least the revision that was known before the request. It need not reach revisions that
    // the client learns later, because concurrent responses arrive in any order.
    const { revision } = timeline

    return (input) => {
      const answer = decode(input)
      const { header } = answer
      // A response without a cluster ID (0) does not count here, just as it does not in `record`.
      const hasGoneBack = header.clusterId !== 0n && header.revision < revision

      if (isFromOtherCluster(header, timeline.clusterId))
        this.replace(timeline, header, `its ID changed from ${hex(timeline.clusterId)} to ${hex(header.clusterId)}`)
      else if (hasGoneBack)
        this.replace(timeline, header, `its revision went back from ${revision} to ${header.revision}`)
      else if (isFromLaterGeneration(header, timeline.generation))
        this.replace(timeline, header, 'it has continued from reverted volumes')
      else timeline.record(header)
      return answer
    }
  }

  /** Ends `timeline`, unless it has already ended, and begins the next one with `header`. */
  replace(timeline: Timeline, header: ResponseHeader, why: string): void {
    if (timeline !== this.current) return

    this.highestEnded = this.highestRevision
    this.current = new Timeline()
    this.current.record(header)

    timeline.end = new ClusterReplaced(why, header.revision)
    for (const listener of timeline.listeners) listener(timeline.end)
  }
}

/** Whether the cluster IDs are both known and differ. An ID of 0 is unknown: a proxy may leave it out. */
export function isFromOtherCluster(header: ResponseHeader, clusterId: bigint): boolean {
  return header.clusterId !== clusterId && header.clusterId !== 0n && clusterId !== 0n
}

/** The response's generation. It is unknown if the term is 0: a proxy may omit the term, and a new member has none. */
export function generationIn({ raftTerm }: ResponseHeader): number | undefined {
  return raftTerm === 0 ? undefined : generationOf(raftTerm)
}

/** Whether the response shows that the members' disks were reverted since the cluster was in `generation`. */
export function isFromLaterGeneration(header: ResponseHeader, generation: number | undefined): boolean {
  return generation !== undefined && generationOf(header.raftTerm) > generation
}

function hex(id: bigint): string {
  return BigInt.asUintN(64, id).toString(16).padStart(16, '0')
}
