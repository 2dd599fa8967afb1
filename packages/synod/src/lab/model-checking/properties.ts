import type { Command, Invariant, NodeId } from '../../core/index.ts'
import type { HistoryFold, Situation, SituationNode, StepProperty } from '../../explorer/index.ts'

// Helpers with which a protocol's model reuses the invariants that were written for the simulator. There, an invariant
// watches a whole run. The model checker instead tests a property on one global state (a `Situation`), or on one step.

/** A node as the invariants of a protocol see it. */
export interface WatchedNode<State> {
  readonly id: NodeId
  readonly state: State
  readonly durable: State
  readonly incarnation: number
}

/** The nodes of a global state, as invariants see them. A single state shows no restart, so each incarnation is 1. */
export function watchedNodes<State, History>({ nodes }: Situation<State, History>): readonly WatchedNode<State>[] {
  return nodes.map((node) => watched(node, 1))
}

/**
 * Converts a simulator invariant to a state property. The invariant sees each node once, in the order of `nodesOf`, and
 * no earlier states.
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
      const all = nodesOf(situation)
      for (const node of all) {
        const broken = checkNode(node, all)
        if (broken !== undefined) return broken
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
      // A node that was down gets a new incarnation, so that the invariant sees the restart.
      const nodeBefore = watched(before, before.up ? 1 : 0)
      const nodeAfter = watched(after, 1)
      return checkNode(nodeBefore, [nodeBefore]) ?? checkNode(nodeAfter, [nodeAfter])
    },
  }
}

function watched<State>({ id, state, durable }: SituationNode<State>, incarnation: number): WatchedNode<State> {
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

/** The history of a search, for a model whose only output is `decide`. `textOf` names a decided command. */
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
