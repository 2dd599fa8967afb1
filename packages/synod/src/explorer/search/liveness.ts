// Checks `eventually` properties, which say that every fair run reaches a state in which they hold.
//
// An event is _due_ in a state if it must not be postponed forever, like the delivery of a message. A run is _fair_ if
// no event stays due forever without happening (weak fairness).
//
// There are finitely many states, so a run that never satisfies the property ends up staying in one _component_: a
// group of states that can all reach each other, and in none of which the property holds. A fair run can stay there,
// unless some event is due in all of those states and none of the transitions among them takes it. A deadlock is the
// simplest case: a single state in which nothing is due.

import { present } from '../../core/index.ts'
import type { Fingerprints } from '../fingerprints.ts'
import { Interner } from '../interner.ts'
import { zeros } from '../memory.ts'
import { Numbers } from '../numbers.ts'
import { bitsOf, type Space } from '../space.ts'
import { components, type Graph } from './components.ts'
import { pathTo, stepTo, type Finding } from './path.ts'
import { Pending } from './pending.ts'

/** The results for a space's `eventually` properties. A property in neither list holds. */
export interface Liveness {
  /** The violated properties, each with a counterexample. */
  readonly findings: readonly Finding[]
  /** The names of the properties that were neither proven nor refuted. */
  readonly unproven: readonly string[]
}

/** The result if the properties could not be checked. */
export function unchecked({ properties }: Space): Liveness {
  return { findings: [], unproven: properties.filter(({ kind }) => kind === 'eventually').map(({ name }) => name) }
}

/**
 * Checks the `eventually` properties after a complete search. Throws `OutOfMemory`.
 *
 * `known` assigns an index to each state that the search visited, and `parents` holds the index of the state from which
 * each was first reached.
 */
export function checkLiveness(space: Space, known: Fingerprints, parents: Numbers): Liveness {
  const findings: Finding[] = []
  const unproven: string[] = []
  let graph: WaitingStates | undefined
  for (const [property, { name, kind }] of space.properties.entries()) {
    if (kind !== 'eventually') continue

    // The graph is expensive, so it is built only if there is such a property, and only once.
    graph ??= new WaitingStates(space, known)
    const { fairStates, isCutShort } = fairComponent(graph, property)
    if (fairStates === undefined) {
      // No fair run avoids the property forever. That proves the property, unless the bounds have cut a run short.
      if (isCutShort) unproven.push(name)
      continue
    }

    // The counterexample is a path to the component, followed by a loop within it. The graph has only indexes, so the
    // loop's events are run again to describe them.
    const entry = earliest(fairStates)
    const { start, steps, state } = pathTo(space, entry, parents, known)
    const loop = fairLoop(graph, new Set(fairStates), entry)
    const path = [...steps]
    let current = state
    for (const edge of loop) {
      const wanted = graph.event(edge)
      const target = graph.target(edge)
      const step = stepTo(space, current, (next, event) => event === wanted && known.find(next) === target)
      path.push(step.described)
      current = step.next
    }

    const ending = loop.length === 0 ? 'nothing more has to happen' : 'the remaining events can repeat forever'
    const text = `it never holds after event ${steps.length}, and ${ending}`
    findings.push({ property: name, kind, text, start, path, loopStart: steps.length })
  }
  return { findings, unproven }
}

/**
 * The graph of the states that are still waiting for some `eventually` property to hold. A state is its index in the
 * search, and an edge is a transition. The other states are vertices too, but have no edges.
 */
class WaitingStates implements Graph {
  readonly size: number
  /** For each state, a bit mask of the properties that do not hold. */
  private readonly unsatisfied: Int32Array
  /** A state's edges have consecutive numbers, from its entry in `firstEdges` up to its entry in `endEdges`. */
  private readonly firstEdges: Int32Array
  private readonly endEdges: Int32Array
  /** Stores each distinct list of due events once, because many states have the same list. */
  private readonly dueLists = new Interner<readonly number[]>()
  /** For each state, the ID of its list in `dueLists`. */
  private readonly dueListIds: Int32Array
  /** For each edge, the state that it leads to. */
  private readonly targets = new Numbers()
  /** For each edge, its event. */
  private readonly events = new Numbers()

  /** Visits all states again, because a search keeps only their fingerprints. */
  constructor(space: Space, known: Fingerprints) {
    this.size = known.size
    this.unsatisfied = zeros(this.size)
    this.firstEdges = zeros(this.size)
    this.endEdges = zeros(this.size)
    this.dueListIds = zeros(this.size)

    const eventuallyMask = bitsOf(space, ({ kind }) => kind === 'eventually')
    const seen = zeros(this.size)
    const pending = new Pending()
    // Returns the state's index.
    const queueIfNew = (state: Int32Array): number => {
      const index = known.find(state)
      if (seen[index] === 0) pending.push(state, index)
      seen[index] = 1
      return index
    }

    space.starts(queueIfNew)
    const state = new Int32Array(space.width)
    while (pending.size > 0) {
      const index = pending.shift(state)
      // `judge` takes a mask of properties, and returns the mask of those among them that hold in the state.
      const unsatisfied = eventuallyMask & ~space.judge(state, eventuallyMask)
      this.unsatisfied[index] = unsatisfied
      this.firstEdges[index] = this.targets.length

      space.successors(state, (next, event) => {
        const target = queueIfNew(next)
        if (unsatisfied === 0) return
        this.targets.push(target)
        this.events.push(event)
      })
      this.endEdges[index] = this.targets.length

      if (unsatisfied === 0) continue
      const due = present(space.due?.(state), 'a space with an `eventually` property defines `due`')
      // `number` returns the list's ID. Lists with the same text get the same one.
      this.dueListIds[index] = this.dueLists.number(due, due.join())
    }
  }

  /** Whether the property with this index does not hold in the state. */
  awaits(state: number, property: number): boolean {
    return ((this.unsatisfied[state] ?? 0) & (1 << property)) !== 0
  }

  due(state: number): readonly number[] {
    return this.dueLists.value(this.dueListIds[state] ?? 0)
  }

  firstEdge(state: number): number {
    return this.firstEdges[state] ?? 0
  }

  endEdge(state: number): number {
    return this.endEdges[state] ?? 0
  }

  target(edge: number): number {
    return this.targets.at(edge)
  }

  event(edge: number): number {
    return this.events.at(edge)
  }
}

/** The state that the search found first. After a breadth-first search, it has the shortest path. */
function earliest(states: readonly number[]): number {
  return states.reduce((a, b) => Math.min(a, b))
}

interface FairComponent {
  /** The states of the earliest component in which a fair run can stay, or undefined if there is no such component. */
  readonly fairStates: readonly number[] | undefined
  /** Whether some run ends only because the search's bounds exclude its next events. Its outcome is then unknown. */
  readonly isCutShort: boolean
}

/** Looks for a component in which a fair run can stay forever while the property does not hold. */
function fairComponent(graph: WaitingStates, property: number): FairComponent {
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
function fairLoop(graph: WaitingStates, members: ReadonlySet<number>, entry: number): number[] {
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
