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
  readonly findings: readonly Finding[]
  readonly unproven: readonly string[]
}

/** The result if the properties could not be checked. */
export function unchecked({ properties }: Space): Liveness {
  return { findings: [], unproven: properties.filter(({ kind }) => kind === 'eventually').map(({ name }) => name) }
}

/**
 * Checks the `eventually` properties after a complete search. Throws `OutOfMemory`.
 *
 * A run that violates one stays forever in a strongly connected component of the states in which it does not hold.
 * Such a run can be weakly fair unless some event is due in every state of the component, and none of the component's
 * own transitions takes it. A single state in which nothing is due is a deadlock.
 *
 * `known` assigns an index to each state that the search visited, and `parents` holds the index of each one's parent.
 * An event is _due_ in a state if a fair run cannot postpone it forever.
 */
export function checkLiveness(space: Space, known: Fingerprints, parents: Numbers): Liveness {
  const findings: Finding[] = []
  const unproven: string[] = []
  let graph: WaitingStates | undefined
  for (const [property, { name, kind }] of space.properties.entries()) {
    if (kind !== 'eventually') continue

    graph ??= new WaitingStates(space, known)
    // Without a fair component the property holds, unless the bounds have cut a run short before it could hold.
    const { fair, isCutShort } = fairComponent(graph, property)
    if (fair === undefined) {
      if (isCutShort) unproven.push(name)
      continue
    }

    // The counterexample is a path to the component, followed by a loop within it.
    const entry = earliest(fair)
    const { start, steps, state } = pathTo(space, entry, parents, known)
    const loop = fairLoop(graph, new Set(fair), entry)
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

/** The transitions and due events of the states in which some `eventually` property does not hold. */
class WaitingStates implements Graph {
  readonly size: number
  /** For each state, the properties that do not hold. */
  private readonly unsatisfied: Int32Array
  private readonly firstEdges: Int32Array
  private readonly endEdges: Int32Array
  /** For each state, the ID in `lists` of its due events. */
  private readonly dueLists: Int32Array
  private readonly lists = new Interner<readonly number[]>()
  /** For each edge, its target state and its event. */
  private readonly targets = new Numbers()
  private readonly events = new Numbers()

  /** Visits all states again, because a search keeps only their fingerprints. */
  constructor(space: Space, known: Fingerprints) {
    this.size = known.size
    this.unsatisfied = zeros(this.size)
    this.firstEdges = zeros(this.size)
    this.endEdges = zeros(this.size)
    this.dueLists = zeros(this.size)

    const all = bitsOf(space, ({ kind }) => kind === 'eventually')
    const seen = zeros(this.size)
    const pending = new Pending()
    const reach = (state: Int32Array): number => {
      const index = known.find(state)
      if (seen[index] === 0) pending.push(state, index)
      seen[index] = 1
      return index
    }

    space.starts(reach)
    const state = new Int32Array(space.width)
    while (pending.size > 0) {
      const index = pending.shift(state)
      const unsatisfied = all & ~space.judge(state, all)
      this.unsatisfied[index] = unsatisfied
      this.firstEdges[index] = this.targets.length

      space.successors(state, (next, event) => {
        const target = reach(next)
        if (unsatisfied === 0) return
        this.targets.push(target)
        this.events.push(event)
      })
      this.endEdges[index] = this.targets.length

      if (unsatisfied === 0) continue
      const due = present(space.due?.(state), 'a space with an `eventually` property defines `due`')
      this.dueLists[index] = this.lists.number(due, due.join())
    }
  }

  awaits(state: number, property: number): boolean {
    return ((this.unsatisfied[state] ?? 0) & (1 << property)) !== 0
  }

  due(state: number): readonly number[] {
    return this.lists.value(this.dueLists[state] ?? 0)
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

/**
 * Returns as `fair` the earliest component in which a fair run can stay while the property does not hold, or undefined
 * if there is none. `isCutShort` means that a run can leave some component only by events that the bounds exclude.
 */
function fairComponent(
  graph: WaitingStates,
  property: number,
): { readonly fair: readonly number[] | undefined; readonly isCutShort: boolean } {
  let fair: readonly number[] | undefined
  let first = Infinity
  let isCutShort = false
  for (const component of components(graph, (state) => graph.awaits(state, property))) {
    const members = new Set(component)
    const takenInside = new Set<number>()
    const possibleEvents = new Set<number>()
    let alwaysDue: readonly number[] | undefined
    for (const state of component) {
      const due = graph.due(state)
      alwaysDue = alwaysDue?.filter((event) => due.includes(event)) ?? due
      for (let edge = graph.firstEdge(state); edge < graph.endEdge(state); edge++) {
        possibleEvents.add(graph.event(edge))
        if (members.has(graph.target(edge))) takenInside.add(graph.event(edge))
      }
    }

    // A run that stays in the component is unfair to the events that are always due there, but never taken inside it.
    const neglected = (alwaysDue ?? []).filter((event) => !takenInside.has(event))
    if (neglected.length > 0) {
      isCutShort ||= !neglected.some((event) => possibleEvents.has(event))
    } else if (earliest(component) < first) {
      fair = component
      first = earliest(component)
    }
  }
  return { fair, isCutShort }
}

/** Returns the edges of a cycle through `entry`, on which each event that is due at `entry` happens or ceases to be due. */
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
