import type { Command, Invariant, NodeId } from '../../core/index.ts'
import type { HistoryFold, Situation, SituationNode, StepProperty } from '../../explorer/index.ts'

// Helpers with which a protocol's model reuses the invariants that were written for the simulator.
//
// In the simulator, an invariant follows a whole run. Its `watch()` returns a function that is called with a node after
// each event, may remember earlier calls, and describes a violation if it finds one. The model checker has no runs. It
// tests a property on one global state (a `Situation`), or on one step. So the adapters below call `watch()` afresh
// for each test.

/** A node as the invariants of a protocol see it. */
export interface WatchedNode<State> {
  readonly id: NodeId
  /** The state in memory. */
  readonly state: State
  /** The state that would survive a power failure. */
  readonly durable: State
  /** Increases at each restart of the node. */
  readonly incarnation: number
}

/** The nodes of a global state, as invariants see them. A single state shows no restart, so each incarnation is 1. */
export function watchedNodes<State, History>({ nodes }: Situation<State, History>): readonly WatchedNode<State>[] {
  return nodes.map((node) => toWatchedNode(node, 1))
}

/**
 * Converts an invariant to a property that must hold in every global state. The invariant sees each node of that state
 * once, and no earlier state. Pass `nodesOf` to control which nodes it sees, and in what order.
 */
export function inOneSituation<State, History>(
  { name, watch }: Invariant<WatchedNode<State>>,
  nodesOf: (situation: Situation<State, History>) => readonly WatchedNode<State>[] = watchedNodes,
): {
  readonly kind: 'always'
  readonly name: string
  readonly broken: (situation: Situation<State, History>) => string | undefined
} {
  return {
    kind: 'always',
    name,
    broken(situation) {
      const checkNode = watch()
      const nodes = nodesOf(situation)
      for (const node of nodes) {
        const violation = checkNode(node, nodes)
        if (violation !== undefined) return violation
      }
      return undefined
    },
  }
}

/** Converts an invariant on one node to a step property. The invariant sees the node before and after an event. */
export function betweenTwo<State>({ name, watch }: Invariant<WatchedNode<State>>): StepProperty<State> {
  return {
    name,
    broken(before, after) {
      const checkNode = watch()
      // If the node was down before the event, give it different incarnations, so that the invariant sees a restart.
      const nodeBefore = toWatchedNode(before, before.up ? 1 : 0)
      const nodeAfter = toWatchedNode(after, 1)
      return checkNode(nodeBefore, [nodeBefore]) ?? checkNode(nodeAfter, [nodeAfter])
    },
  }
}

function toWatchedNode<State>({ id, state, durable }: SituationNode<State>, incarnation: number): WatchedNode<State> {
  return { id, state, durable, incarnation }
}

/** Returns a test for whether any node's state satisfies the predicate. */
export function anyNode<State>(
  predicate: (state: State) => boolean,
): (situation: Situation<State, unknown>) => boolean {
  return ({ nodes }) => nodes.some(({ state }) => predicate(state))
}

/** The position of the command among the arguments of `decide(index, term, command)`. */
const commandArgument = 2

/** All values that any node has ever decided, sorted. */
export interface DecidedValues {
  readonly decided: readonly string[]
}

/**
 * Tells the model checker to keep the decided values with each state, each as the text that `textOf` gives it.
 *
 * The checker calls `record` for each "output", which is a call that a node makes to its environment. `record` takes
 * every output for a call of `decide`, so the model must have no others.
 */
export function decidedValues(textOf: (value: Command) => string): HistoryFold<DecidedValues> {
  return {
    initial: { decided: [] },
    record: ({ decided }, output) => {
      const command = output.arguments[commandArgument]
      const distinct = new Set([...decided, textOf(command as Command)])
      return { decided: [...distinct].toSorted() }
    },
  }
}
