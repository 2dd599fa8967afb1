import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a candidate that is cut off after its pre-vote does not keep raising its term (canonical/raft#196). Method: its
// links are cut as soon as it has won the pre-vote. Two minutes later, it must still be in term 1.
test('a candidate that gets no votes returns to the pre-vote', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.startAll()
  world.fire('a', 'election')
  world.reach(() => world.state('a').role === 'candidate')

  world.partition(['a'], ['b', 'c'])
  world.run(120_000)

  expect(world.state('a')).toMatchObject({ role: 'preCandidate', currentTerm: 1 })
})
