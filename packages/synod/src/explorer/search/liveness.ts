// Checks `eventually` properties, which say that every fair run reaches a state in which they hold.
//
// An event is _due_ in a state if it must not be postponed forever, like the delivery of a message. A run is _fair_ if
// no event stays due forever without happening (weak fairness).
//
// There are finitely many states, so a run that never satisfies the property ends up staying in one _component_: a
// group of states that can all reach each other, and in none of which the property holds. A fair run can stay there,
// unless some event is due in all of those states and none of the transitions among them takes it. A deadlock is the
// simplest case: a single state in which nothing is due.

import type { Fingerprints } from '../fingerprints.ts'
import type { Numbers } from '../numbers.ts'
import type { Space } from '../space.ts'
import { earliest, fairComponent, fairLoop } from './fair-loops.ts'
import { pathTo, stepTo, type Finding, type Step } from './path.ts'
import { WaitingStates } from './waiting-states.ts'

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

    // The search has kept no transitions, so the graph must visit all states again. That is expensive, and so is done
    // only if there is such a property, and only once.
    graph ??= new WaitingStates(space, known)

    // `fairStates` is a component in which a fair run can stay forever, if there is one.
    const { fairStates, isCutShort } = fairComponent(graph, property)
    if (fairStates === undefined) {
      // That there is none proves the property, unless the search's bounds have ended some run before its outcome.
      if (isCutShort) unproven.push(name)
      continue
    }

    // The counterexample is a path to the component's first-found state, followed by a loop within the component.
    const entry = earliest(fairStates)
    const { start, steps, state } = pathTo(space, entry, parents, known)
    const loop = fairLoop(graph, new Set(fairStates), entry)
    const path = [...steps, ...describeEdges(space, known, graph, state, loop)]

    const ending = loop.length === 0 ? 'nothing more has to happen' : 'the remaining events can repeat forever'
    const text = `it never holds after event ${steps.length}, and ${ending}`
    findings.push({ property: name, kind, text, start, path, loopStart: steps.length })
  }
  return { findings, unproven }
}

/**
 * Describes a walk along these edges from the state `from`. An edge stores only the numbers of its event and its target
 * state, so `stepTo` generates the current state's successors again, and picks the one that matches.
 */
function describeEdges(
  space: Space,
  known: Fingerprints,
  graph: WaitingStates,
  from: Int32Array,
  edges: readonly number[],
): Step[] {
  const steps: Step[] = []
  let current = from
  for (const edge of edges) {
    const wanted = graph.event(edge)
    const target = graph.target(edge)
    const step = stepTo(space, current, (next, event) => event === wanted && known.find(next) === target)
    steps.push(step.described)
    current = step.next
  }
  return steps
}
