import { Rejected } from '../../../core/index.ts'
import type { Link } from './link.ts'

/** Keeps a client with one cluster and one history, by closing its connections (links) to members of any other. */
export class ClusterIdentity {
  /**
   * Set if the client's addresses lead to several clusters. It is never cleared. Otherwise a later call could pick the
   * wrong cluster while the right one is down.
   */
  conflict: Rejected | undefined
  /** The cluster's ID, from the client's options or else from the first members to respond. */
  private id: string | undefined
  /** The cluster's generation when this client first reached a ready member. See `refuseIfRecovered`. */
  private generation: number | undefined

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
   * After a majority has lost data, a cluster can recover with what is left, and then has a higher `generation`. That
   * may undo results that this client has already returned, as a restore from a backup does. So this closes the link if
   * the generation has risen since the client first used the cluster, and returns whether it did.
   */
  refuseIfRecovered(link: Link): boolean {
    // Only a ready member's generation counts. `problem` says why a member cannot serve commands yet.
    const { problem, generation } = link.status
    if (problem !== undefined || generation === undefined) return false

    this.generation ??= generation
    if (generation <= this.generation) return false

    link.close('its cluster has recovered from reverted volumes (a restored cluster needs a new client)', 'denied')
    return true
  }
}
