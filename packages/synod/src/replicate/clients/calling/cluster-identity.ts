import { Rejected } from '../../../core/index.ts'
import type { Link } from './link.ts'

/** What a client has first seen of a cluster. `MemberStatus` describes the fields. */
interface History {
  readonly lineage: string | undefined
  generation: number | undefined
}

/** Keeps a client with one cluster and one history, by closing its connections (links) to members of any other. */
export class ClusterIdentity {
  /**
   * Set if the client's addresses lead to several clusters. It is never cleared. Otherwise a later call could pick the
   * wrong cluster while the right one is down.
   */
  conflict: Rejected | undefined
  /** The cluster's ID, from the client's options or else from the first members to respond. */
  private id: string | undefined
  /** By cluster ID, because a member of another cluster may respond first, and must not decide for this one. */
  private readonly histories = new Map<string, History>()

  constructor(id: string | undefined) {
    this.id = id
  }

  get isKnown(): boolean {
    return this.id !== undefined
  }

  /** Takes the cluster's ID from the first members to respond. If they disagree, returns the `conflict` instead. */
  learnFrom(links: readonly Link[]): Rejected | undefined {
    if (links.some(({ cluster }) => cluster !== links[0]?.cluster)) {
      const found = links.map(({ address, cluster }) => `${address}: ${cluster}`).join('; ')
      this.conflict = new Rejected(`the addresses belong to different clusters (${found})`, { code: 'denied' })
      return this.conflict
    }

    this.id = links[0]?.cluster
    return undefined
  }

  /** Closes the link if its member belongs to another cluster, and returns whether it did. */
  refuseIfForeign(link: Link): boolean {
    const isForeign = link.cluster !== this.id
    if (isForeign)
      link.close(
        `it belongs to cluster ${link.cluster}, not to ${this.id} (a restored cluster needs a new client)`,
        'denied',
      )
    return isForeign
  }

  /**
   * A cluster can lose results that this client has already returned, and still have the same ID:
   *
   * - After all members have lost their disks, they form a new cluster, which has another `lineage`.
   * - After a majority has lost data, the cluster can recover with what is left, and then has a higher `generation`.
   *
   * This closes the link if either has happened since the client first used the cluster, and returns whether it did.
   */
  refuseIfOtherHistory(link: Link): boolean {
    if (!knowsLineage(link)) return false

    const { problem, lineage, generation } = link.status
    const history = this.histories.get(link.cluster) ?? { lineage, generation: undefined }
    this.histories.set(link.cluster, history)
    if (refuseIfOtherLineage(link, history.lineage)) return true

    // Only a ready member's generation counts.
    if (problem !== undefined || generation === undefined) return false

    history.generation ??= generation
    if (generation <= history.generation) return false

    link.close('its cluster has recovered from reverted volumes (a restored cluster needs a new client)', 'denied')
    return true
  }
}

/**
 * Closes the link if its member is known to have another lineage, and returns whether it did. `expected` is undefined
 * for a cluster that has none. Such a cluster never gets one, so a member with a lineage belongs to a newer cluster.
 */
export function refuseIfOtherLineage(link: Link, expected: string | undefined): boolean {
  if (!knowsLineage(link) || link.status.lineage === expected) return false

  const reason = 'its cluster has started again with empty directories, and lacks the data that this client has used'
  link.close(`${reason} (bring the data back, or create a new client)`, 'denied')
  return true
}

/** A member that reports no lineage may just be catching up. If it is ready, its cluster has none. */
function knowsLineage({ status }: Link): boolean {
  return status.lineage !== undefined || status.problem === undefined
}
