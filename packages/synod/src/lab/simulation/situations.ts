import type { NodeId } from '../../core/index.ts'
import type { Situation } from '../../simulator/index.ts'

// A situation is a coverage goal: a state that a campaign of runs should reach at least once.

/** A coverage goal that tests the current state. `node` is the one that has just handled an event. */
export function whenever<Node>(name: string, holds: (node: Node, nodes: readonly Node[]) => boolean): Situation<Node> {
  return { name, watch: () => holds }
}

/**
 * A coverage goal that tests how an event changes a node. `select` picks the value that is compared before and after.
 */
export function onChange<Node extends { readonly id: NodeId }, Seen>(
  name: string,
  select: (node: Node) => Seen,
  happened: (before: Seen, after: Seen, node: Node) => boolean,
): Situation<Node> {
  return {
    name,
    watch: () => {
      const seen = new Map<NodeId, Seen>()
      return (node) => {
        const before = seen.get(node.id)
        const after = select(node)
        seen.set(node.id, after)
        return before !== undefined && happened(before, after, node)
      }
    },
  }
}
