import { describe, expect, test } from 'vitest'
import {
  canonicalText,
  reachableStates,
  sortedByState,
  type World,
} from '../../test/fixtures/explorer/two-phase-commit-states.ts'
import { encode } from './encoding.ts'
import { ModelSpace } from './model-space.ts'
import { lamportVoting } from './models/lamport-voting.ts'
import { twoPhaseCommit } from './models/two-phase-commit.ts'
import { search } from './search/search.ts'
import { permutations } from './symmetry.ts'

// Goal: states that differ only in node names are merged, regardless of the search order. Each group of such states is
// an _orbit_. Method: compare the orbit counts of breadth-first search, depth-first search and `reachableStates`, an
// independent enumeration. `canonicalText` is the same for all states of an orbit.

test('permutations returns every order, starting with the identity', () => {
  expect(permutations(3)[0]).toEqual([0, 1, 2])
  expect(new Set(permutations(4).map(String)).size).toBe(24)
})

describe('two-phase commit', () => {
  test.each([
    { managers: 1, orbits: 12 },
    { managers: 2, orbits: 34 },
    { managers: 3, orbits: 80 },
    { managers: 4, orbits: 166 },
    { managers: 5, orbits: 314 },
  ])('with $managers managers has $orbits orbits, breadth first and depth first', ({ managers, orbits }) => {
    const isSymmetric = true
    for (const order of ['breadth', 'depth'] as const) {
      const report = search(new ModelSpace(twoPhaseCommit(managers, isSymmetric)), { order, stop: 'never' })
      expect(report.states, order).toBe(orbits)
    }
  })

  test('has the same number of orbits when they are counted in the full graph', () => {
    // With `encode` as the key, no states are merged.
    const allStates = reachableStates({ managers: 4, order: 'breadth', key: encode })

    const orbits = new Set(allStates.map(canonicalText))

    expect(orbits.size).toBe(166)
  })

  // 665 is a published checker's count. That checker merges states after it has sorted them by only one field.
  test('has 665 or 508 states, depending on the search order, if states are sorted by only one field', () => {
    const key = (world: World): string => encode(sortedByState(world))

    expect(reachableStates({ managers: 5, order: 'depth', key }).length).toBe(665)
    expect(reachableStates({ managers: 5, order: 'breadth', key }).length).toBe(508)
  })
})

test('the Voting specification has the same orbits depth first', () => {
  const model = lamportVoting({ acceptors: 3, values: 2, maxBallot: 1, symmetric: true })
  // 77 is the published count, which comes from a breadth-first search.
  expect(search(new ModelSpace(model), { order: 'depth', stop: 'never' }).states).toBe(77)
})
