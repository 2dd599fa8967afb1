import type { Invariant, NodeId } from '../../../core/index.ts'

/**
 * Restricts an invariant to the honest nodes, because the state of a Byzantine node (one of the `liars`) is arbitrary.
 * The invariant is not checked at such a node, and does not see it in its list of all nodes.
 */
export function amongHonest<Node extends { readonly id: NodeId }>(
  invariant: Invariant<Node>,
  liars: ReadonlySet<NodeId>,
): Invariant<Node> {
  return {
    ...invariant,
    watch: () => {
      const checkInvariant = invariant.watch()
      let honest: readonly Node[] = []
      let nodeCount = 0
      return (node, nodes) => {
        if (liars.has(node.id)) return undefined
        // A run only ever adds nodes, so the list needs updating only when their number changes.
        if (nodes.length !== nodeCount) honest = nodes.filter(({ id }) => !liars.has(id))
        nodeCount = nodes.length
        return checkInvariant(node, honest)
      }
    },
  }
}
