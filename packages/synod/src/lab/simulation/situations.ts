import type { NodeId } from '../../core/index.ts'
import type { Situation } from '../../simulator/index.ts'

// Helpers that define coverage goals for the simulator. A coverage goal, or `Situation`, is something that should
// happen in at least one of many random runs, such as "a leader steps down". If it never happens, the runs test too
// little.
//
// The simulator calls a goal's `watch` once at the start of each run. `watch` returns a predicate, which the simulator
// calls after every event, with the node that handled the event and with all nodes. The goal is reached when the
// predicate returns true.

/** A goal that is reached when `holds` is true after some event. */
export function whenever<Node>(name: string, holds: (node: Node, nodes: readonly Node[]) => boolean): Situation<Node> {
  return { name, watch: () => holds }
}

/**
 * A goal that is reached when an event changes a node in a certain way. `select` picks a value from the node, and
 * `happened` compares that value before and after the event. For example:
 *
 *     onChange('a term increases', (node) => node.term, (before, after) => after > before)
 */
export function onChange<Node extends { readonly id: NodeId }, Value>(
  name: string,
  select: (node: Node) => Value,
  happened: (before: Value, after: Value, node: Node) => boolean,
): Situation<Node> {
  return {
    name,
    watch: () => {
      const previousValues = new Map<NodeId, Value>()
      return (node) => {
        const before = previousValues.get(node.id)
        const after = select(node)
        previousValues.set(node.id, after)
        // At a node's first event, there is no earlier value to compare with.
        return before !== undefined && happened(before, after, node)
      }
    },
  }
}
