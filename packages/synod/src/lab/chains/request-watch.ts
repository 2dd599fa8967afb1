import type { Ask } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'

/** The name of the check. */
export const noRequestLoop = 'no request loop'

/** Duplicated and reordered responses can cause a few identical requests. */
const repeatsMax = 4

/**
 * Checks that a simulated blockchain node does not request the same blocks in an endless loop.
 *
 * A peer announces its head (its newest block) from time to time, and the node then asks for the blocks that it lacks.
 * The node may repeat a request after each new announcement. It must not repeat the request after each response.
 */
export class RequestWatch {
  /** How often each request was sent to each peer since that peer's last announcement. */
  private readonly counts = new Map<NodeId, Map<string, number>>()

  /** Called when a peer announces its head. */
  announced(peer: NodeId): void {
    this.counts.delete(peer)
  }

  /**
   * Called when the node asks a peer for the block `wanted`, naming the blocks that it has as `known`. Returns a
   * description of the violation if it has repeated this request too often, and otherwise undefined.
   */
  requested(peer: NodeId, { wanted, known }: Ask): string | undefined {
    const counts = this.counts.get(peer) ?? new Map<string, number>()
    this.counts.set(peer, counts)

    const key = `${wanted} ${known.join(' ')}`
    const count = (counts.get(key) ?? 0) + 1
    counts.set(key, count)

    if (count <= repeatsMax) return undefined
    return `has sent ${peer} the same request for block ${wanted.slice(0, 8)} ${count} times`
  }
}
