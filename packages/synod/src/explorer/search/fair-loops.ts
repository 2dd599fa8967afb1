import { components, type Graph } from './components.ts'
import type { WaitingStates } from './waiting-states.ts'

// Finds a way for a fair run to go on forever without satisfying an `eventually` property.
//
// An event is _due_ in a state if it must not be postponed forever, like the delivery of a message. A run is _fair_ if
// no event stays due forever without happening. A _component_ is a group of states that can all reach each other, and
// in none of which the property holds. A fair run can stay in a component, unless some event is due in all of its
// states and none of the transitions among them takes it. States, edges and events are all represented by numbers.
//
// For example, a timer switches between the states 1 and 2, which form a component. A delivery would leave it.
//
// - If the delivery is due in both states, a run that stays _neglects_ it. That run is unfair, and proves nothing.
// - If the delivery is due only in state 1, the loop 1, 2, 1, … is fair, and is a counterexample.

/** The state that the search found first. After a breadth-first search, it has the shortest path. */
export function earliest(states: readonly number[]): number {
  return states.reduce((a, b) => Math.min(a, b))
}

interface FairComponent {
  /** The states of the earliest component in which a fair run can stay, or undefined if there is no such component. */
  readonly fairStates: readonly number[] | undefined
  /** Whether some run ends only because the search's bounds exclude its next events. Its outcome is then unknown. */
  readonly isCutShort: boolean
}

/** Looks for a component in which a fair run can stay forever while the property does not hold. */
export function fairComponent(graph: WaitingStates, property: number): FairComponent {
  let fairStates: readonly number[] | undefined
  let earliestFairState = Infinity
  let isCutShort = false

  for (const component of components(graph, (state) => graph.awaits(state, property))) {
    const { neglected, possible } = eventsOf(graph, component)
    if (neglected.length > 0) {
      // A fair run cannot stay here: it has to leave by a neglected event. But an event can be due and still have no
      // edge, such as a retry after the bounds have allowed the last timeout. If no neglected event has an edge, the
      // search has not seen how the run goes on.
      isCutShort ||= !neglected.some((event) => possible.has(event))
    } else if (earliest(component) < earliestFairState) {
      fairStates = component
      earliestFairState = earliest(component)
    }
  }
  return { fairStates, isCutShort }
}

interface ComponentEvents {
  /** The events that are due in every state of the component, but that a run which stays in it never takes. */
  readonly neglected: readonly number[]
  /** The events of all edges that start in the component, wherever they lead. */
  readonly possible: ReadonlySet<number>
}

function eventsOf(graph: WaitingStates, component: readonly number[]): ComponentEvents {
  const members = new Set(component)
  const takenInside = new Set<number>()
  const possible = new Set<number>()
  // The intersection of the states' due events so far. It is undefined before the first state.
  let alwaysDue: readonly number[] | undefined

  for (const state of component) {
    const due = graph.due(state)
    alwaysDue = alwaysDue?.filter((event) => due.includes(event)) ?? due
    for (let edge = graph.firstEdge(state); edge < graph.endEdge(state); edge++) {
      possible.add(graph.event(edge))
      if (members.has(graph.target(edge))) takenInside.add(graph.event(edge))
    }
  }

  const neglected = (alwaysDue ?? []).filter((event) => !takenInside.has(event))
  return { neglected, possible }
}

/**
 * Returns the edges of a cycle through `entry` that is fair if repeated forever. Only an event that is due at `entry`
 * can be due all along the cycle. So for each such event, the cycle must take it, or pass a state in which it is not
 * due.
 */
export function fairLoop(graph: WaitingStates, members: ReadonlySet<number>, entry: number): number[] {
  const loop: number[] = []
  // An edge relieves the run of its duty to an event if it takes that event, or leads to a state where it is not due.
  const relieves = (edge: number, event: number): boolean =>
    graph.event(edge) === event || !graph.due(graph.target(edge)).includes(event)
  let current = entry
  const extend = (isLast: (edge: number) => boolean): void => {
    for (const edge of shortestWalk(graph, members, current, isLast)) {
      loop.push(edge)
      current = graph.target(edge)
    }
  }

  for (const event of graph.due(entry)) {
    const isRelieved = loop.some((edge) => relieves(edge, event))
    if (!isRelieved) extend((edge) => relieves(edge, event))
  }
  if (current !== entry) extend((edge) => graph.target(edge) === entry)
  return loop
}

/** Returns the edges of the shortest walk within a component that ends with a wanted edge. */
function shortestWalk(
  graph: Graph,
  members: ReadonlySet<number>,
  from: number,
  isLast: (edge: number) => boolean,
): number[] {
  // A walk is a linked list of edges, from the last to the first. The empty walk is undefined.
  type Walk = { readonly edge: number; readonly before: Walk } | undefined
  const walks = new Map<number, Walk>([[from, undefined]])
  // This is a breadth-first search: the iteration includes the entries that are added during it.
  for (const [state, before] of walks) {
    for (let edge = graph.firstEdge(state); edge < graph.endEdge(state); edge++) {
      const target = graph.target(edge)
      if (!members.has(target)) continue
      if (!walks.has(target)) walks.set(target, { edge, before })

      if (!isLast(edge)) continue
      const edges = [edge]
      for (let walk = before; walk !== undefined; walk = walk.before) edges.push(walk.edge)
      return edges.toReversed()
    }
  }
  throw new TypeError('a fair component lacks an edge that its fairness requires')
}
