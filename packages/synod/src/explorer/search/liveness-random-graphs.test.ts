import { expect, test } from 'vitest'
import { expectReplay } from '../../../test/fixtures/explorer/scripted-nodes.ts'
import { choose, seeded, type RandomState } from '../../core/index.ts'
import type { Space } from '../space.ts'
import { search } from './search.ts'

// Compares the check of `eventually` properties with brute force, on small random graphs. Such a property is violated
// exactly if a fair run can loop forever without satisfying it. An event is _due_ in a state if it must not be
// postponed forever, and a run is _fair_ if every event that stays due does happen.

interface Edge {
  readonly from: number
  readonly event: number
  readonly to: number
}

/** The states are the numbers from 0 to 5. The property holds only in state 0. */
const stateCount = 6
const waitingStates = [1, 2, 3, 4, 5]

/** The events are the numbers from 0 to 3. Event 3 is never due, like a loss. The others are due wherever possible. */
const eventCount = 4
const dueEvents = [0, 1, 2]

/** Presents a graph to the model checker, which begins at all of its states. A state is an array of one integer. */
function graphSpace(edges: readonly Edge[]): Required<Pick<Space, 'due'>> & Space {
  const edgesFrom = (state: Int32Array) => edges.filter(({ from }) => from === state[0])
  return {
    properties: [{ kind: 'eventually', name: 'zero' }],
    width: 1,
    starts: (visit) => Array.from({ length: stateCount }, (_, state) => visit(Int32Array.of(state))),
    successors: (state, visit) => edgesFrom(state).forEach(({ event, to }) => visit(Int32Array.of(to), event)),
    due: (state) =>
      edgesFrom(state)
        .map(({ event }) => event)
        .filter((event) => dueEvents.includes(event)),
    // Returns a bit mask of the properties that hold, out of those that are asked for.
    judge: (state, asked) => (state[0] === 0 ? asked : 0),
    eventText: String,
    finding: () => '',
    stateText: (state) => String(state[0]),
    leftOut: () => [],
    statistics: () => ({}),
  }
}

/**
 * Whether a run that forever visits these states and takes these events is fair: no event stays due without happening.
 */
function isFair(space: Required<Pick<Space, 'due'>>, visited: readonly number[], taken: readonly number[]): boolean {
  const isAlwaysDue = (event: number): boolean =>
    visited.every((state) => space.due(Int32Array.of(state)).includes(event))
  return dueEvents.every((event) => taken.includes(event) || !isAlwaysDue(event))
}

/** Whether each state of a set can reach all others by these edges. */
function isStronglyConnected(set: readonly number[], edges: readonly Edge[]): boolean {
  return set.every((start) => {
    const reached = new Set([start])
    for (const state of reached) {
      for (const { from, to } of edges) if (from === state) reached.add(to)
    }
    return reached.size === set.length
  })
}

/** The slow but obvious check: tries every set of states in which the property does not hold as the loop. */
function hasFairLoop(edges: readonly Edge[]): boolean {
  const space = graphSpace(edges)
  return nonEmptySubsets(waitingStates).some((set) => {
    const inside = edges.filter(({ from, to }) => set.includes(from) && set.includes(to))
    const events = inside.map(({ event }) => event)
    return isStronglyConnected(set, inside) && isFair(space, set, events)
  })
}

function nonEmptySubsets(all: readonly number[]): number[][] {
  // Each mask selects a subset, with one bit for each element.
  const masks = Array.from({ length: 2 ** all.length - 1 }, (_, i) => i + 1)
  return masks.map((mask) => all.filter((_, i) => (mask & (1 << i)) !== 0))
}

/** Each state gets an edge to a lower one, with the due event 0 or 1, so state 0 can always be reached. */
function randomEdges(stream: RandomState): Edge[] {
  const towardZero = waitingStates.map((from) => ({ from, event: choose(stream, 2), to: choose(stream, from) }))
  const arbitrary = Array.from({ length: 5 }, () => ({
    from: choose(stream, stateCount),
    event: choose(stream, eventCount),
    to: choose(stream, stateCount),
  }))
  return [...towardZero, ...arbitrary]
}

test('on random graphs, the search agrees with a check of every set of states, and its loops are fair', () => {
  const stream = seeded(1)
  let violated = 0

  for (let graph = 0; graph < 300; graph++) {
    const edges = randomEdges(stream)
    const space = graphSpace(edges)

    const [finding] = search(space).findings

    expect(finding !== undefined).toBe(hasFairLoop(edges))
    if (finding === undefined) continue

    violated++
    expectReplay(space, finding)
    const visited = [finding.start, ...finding.path].map(({ state }) => Number(state))
    const taken = finding.path.map(({ event }) => Number(event))
    expect(visited).not.toContain(0)
    expect(isFair(space, visited, taken)).toBe(true)
  }

  // Both outcomes must be common.
  expect(violated).toBeGreaterThan(50)
  expect(violated).toBeLessThan(250)
})
