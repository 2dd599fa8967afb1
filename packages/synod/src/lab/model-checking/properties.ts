import type { Command, Invariant, NodeId } from '../../core/index.ts'
import type { HistoryFold, Situation, SituationNode, StepProperty } from '../../explorer/index.ts'

/** A node as the invariants of a protocol see it. */
export interface WatchedNode<State> {
  readonly id: NodeId
  readonly state: State
  readonly durable: State
  readonly incarnation: number
}

/** The nodes of a global state, as invariants see them. */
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
      const look = watch()
      const all = nodesOf(situation)
      for (const node of all) {
        const broken = look(node, all)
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
      const look = watch()
      const [was, is] = [watched(before, before.up ? 1 : 0), watched(after, 1)]
      return look(was, [was]) ?? look(is, [is])
    },
  }
}

function watched<State>({ id, state, durable }: SituationNode<State>, incarnation: number): WatchedNode<State> {
  return { id, state, durable, incarnation }
}

/** Returns a test for whether any node's state satisfies the predicate. */
export function anyNode<State>(is: (state: State) => boolean): (situation: Situation<State, unknown>) => boolean {
  return ({ nodes }) => nodes.some(({ state }) => is(state))
}

/** All values that any node has ever decided, sorted. */
export interface DecidedValues {
  readonly decided: readonly string[]
}

/** The history variable for a model whose only output is `decide`. */
export function decidedValues(textOf: (value: Command) => string): HistoryFold<DecidedValues> {
  return {
    initial: { decided: [] },
    record: ({ decided }, { arguments: [, , value] }) => ({
      decided: [...new Set([...decided, textOf(value as Command)])].toSorted(),
    }),
  }
}
