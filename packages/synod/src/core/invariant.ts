/**
 * Checks an invariant after each event of one run. `node` is the node that handled the event; no other node has changed
 * since the last call. Returns a description of the violation, or undefined. It may keep state between calls.
 */
export type Watch<Node> = (node: Node, nodes: readonly Node[]) => string | undefined

/** A property that must hold in every state. `Node` is one participant, as seen by a global observer. */
export interface Invariant<Node> {
  readonly name: string
  /** Creates the checker for one run. */
  readonly watch: () => Watch<Node>
  /**
   * Whether a bug could violate the invariant in this state. `synod simulate` counts the runs in which this was ever
   * true. It takes the same arguments as a `Watch`. Default: always true.
   */
  readonly precondition?: (node: Node, nodes: readonly Node[]) => boolean
}
