import { expect, test } from 'vitest'
import type { Model } from '../model.ts'
import { ModelSpace } from '../model-space.ts'
import { replay } from './path.ts'
import { randomWalk } from './random-walk.ts'
import { search } from './search.ts'

// Goal: every counterexample can be replayed. Method: models whose violation is reachable from only one of several
// initial states, or is found under symmetry reduction. `replay(space, start, path)` begins at the initial state with
// the number `start`. Its result's `at` is the first step that is impossible, or undefined on success.
//
// In these models, the state of each process is one number. `take(name, { process: [i, value] })` declares a possible
// step, which sets process i to that value. A property's `broken` describes a violation, or returns undefined.

/** Counts up to 3 from each initial value. Negative values never change. */
function counting(...from: readonly number[]): Model<number, null, never> {
  return {
    initial: from.map((start) => ({ processes: [start], shared: null, messages: [] })),
    actions: ({ processes: [count = 0] }, take) => {
      if (count >= 0 && count < 3) take('count', { process: [0, count + 1] })
    },
    properties: [
      { kind: 'always', name: 'never 3', broken: ({ processes: [count] }) => (count === 3 ? 'it is 3' : undefined) },
    ],
  }
}

test.each([
  ['searched', search],
  ['walked at random', (space: ModelSpace<number, null, never>) => randomWalk(space, { walks: 20 })],
] as const)('a path records its initial state: %s', (_, explore) => {
  // Initial state 0 has the value -1. Only initial state 1, with the value 1, can reach 3.
  const space = new ModelSpace(counting(-1, 1))

  const [finding] = explore(space).findings

  const path = finding?.path ?? []
  expect(finding?.start.number).toBe(1)
  expect(path.map(({ event }) => event)).toEqual(['count', 'count'])

  // From its own initial state, the whole path replays and violates the property.
  // `judge` takes a bit mask of the properties to check, and returns the mask of those that are violated.
  const propertyBit = 1
  const { state, at } = replay(space, 1, path)
  expect(at).toBe(undefined)
  expect(space.judge(state ?? new Int32Array(0), propertyBit)).toBe(propertyBit)

  // From the other initial state its first step is impossible, and there is no third initial state.
  expect(replay(space, 0, path).at).toBe(0)
  expect(replay(space, 2, []).at).toBe('start')
})

// With symmetry reduction, the search stores only one of two states that differ just in the order of the processes,
// such as [1, 0] and [0, 1]. A path that was read straight from the stored states could thus switch between the two.
test('a path that is found under symmetry reduction uses consistent node names', () => {
  const exchanged = (process: number): number => 1 - process
  const race: Model<number, null, never> = {
    initial: [{ processes: [0, 0], shared: null, messages: [] }],
    actions: ({ processes }, take) => {
      for (const [i, count] of processes.entries()) if (count < 3) take(`${i} counts`, { process: [i, count + 1] })
    },
    properties: [
      {
        kind: 'always',
        name: 'no process is three behind',
        broken: ({ processes: [a = 0, b = 0] }) => (Math.abs(a - b) === 3 ? `${a} and ${b}` : undefined),
      },
    ],
    // The two processes are interchangeable. This renaming exchanges their numbers, and leaves all values alone.
    symmetry: [{ number: exchanged, process: (count) => count, shared: () => null, message: (message) => message }],
  }
  const space = new ModelSpace(race)

  const [finding] = search(space).findings

  // One process takes all steps, although the search stores some states with the names exchanged.
  const events = new Set(finding?.path.map(({ event }) => event))
  expect(events.size).toBe(1)
  expect(replay(space, 0, finding?.path ?? []).at).toBe(undefined)

  // Either process may be the one that is ahead, but the finding's text and the last state must agree on it.
  const countsInText = finding?.text === '0 and 3' ? '[0,3]' : '[3,0]'
  expect(finding?.path.at(-1)?.state).toContain(countsInText)
})
