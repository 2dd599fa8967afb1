import { describe, expect, test } from 'vitest'
import { election } from '../../../test/fixtures/explorer/election.ts'
import { ActorSpace } from './actor-space.ts'
import { NamesMatter } from './names.ts'
import { paxosRegister } from '../models/register/paxos-register.ts'
import type { SearchReport } from '../search/search-run.ts'
import { search } from '../search/search.ts'
import type { Space } from '../space.ts'

// Goal: symmetry reduction, which merges states that differ only in node names, hides no finding, and is refused where
// it would be unsound. Method: search an election among three nodes, with and without the reduction.

function pathLengths({ findings }: SearchReport): unknown {
  return findings.map(({ property, path }) => [property, path.length])
}

describe('symmetry', () => {
  // Three nodes have six permutations.
  test.each([{}, { crashes: 1 }, { losses: 2 }])(
    'merges up to six states into one, with the same findings: %j',
    (bounds) => {
      const symmetricSpace = (): Space => new ActorSpace(election({ bounds, symmetric: true }))

      const full = search(new ActorSpace(election({ bounds })), { stop: 'never' })
      const reduced = search(symmetricSpace(), { stop: 'never' })
      const depthFirst = search(symmetricSpace(), { stop: 'never', order: 'depth' })

      // A state that some permutations leave unchanged is merged with fewer than five others.
      expect(reduced.states).toBeLessThan(full.states / 4)
      expect(reduced.states).toBeGreaterThanOrEqual(full.states / 6)
      expect(reduced.depth).toBe(full.depth)
      expect(pathLengths(reduced)).toEqual(pathLengths(full))
      expect(depthFirst.states).toBe(reduced.states)
    },
  )

  test('is refused if a handler compares node names', () => {
    const system = election({ comparesNames: true, symmetric: true })

    expect(() => search(new ActorSpace(system))).toThrow(NamesMatter)
  })

  test('is refused for Paxos, whose ballots contain server names', () => {
    const system = { ...paxosRegister({ clients: 1, servers: 3 }), symmetric: true }

    expect(() => search(new ActorSpace(system))).toThrow(NamesMatter)
  })
})
