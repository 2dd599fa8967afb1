import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: an isolated member does not raise its term, and does not depose the leader when it returns (Ongaro §9.6).
// Method: isolate a follower for five minutes. The second test checks that simultaneous elections still produce a
// leader.
test('a member that was cut off for minutes comes back without an election', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  const { currentTerm } = world.state('a')

  world.partition(['a', 'b'], ['c'])
  world.run(300_000)
  expect(world.state('c').currentTerm).toBe(currentTerm)

  world.heal()
  world.run(5000)
  expect(world.state('a')).toMatchObject({ role: 'leader', currentTerm })
  expect(world.state('c').leader).toBe('a')
})

test('simultaneous elections end with a leader', () => {
  for (let seed = 1; seed <= 20; seed++) {
    const world = new World({ members: ['a', 'b', 'c', 'd', 'e'], seed, delay: [1, 5], sync: [1, 5] })
    world.startAll()

    for (const id of ['a', 'b', 'c', 'd', 'e']) world.fire(id, 'election')
    world.run(10_000)

    expect(world.leader()).toBeDefined()
  }
})
