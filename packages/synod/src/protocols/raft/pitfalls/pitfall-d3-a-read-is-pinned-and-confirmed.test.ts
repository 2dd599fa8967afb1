import { expect, test } from 'vitest'
import { present } from '../../../core/index.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: nothing can go wrong between the check that a member leads and its answer (hashicorp/raft#603). The index of a
// read is fixed when it arrives, leadership is confirmed for a round that begins after that, and a member that was
// deposed meanwhile does not answer.
test('a leader that does not know that it was deposed never answers a read', () => {
  const world = new World({ members: ['a', 'b', 'c'], raft: { checkQuorum: false } })
  world.elect('a')
  world.propose('a', 1)
  world.deliver()

  world.partition(['a'], ['b', 'c'])
  world.run(5000)
  const next = present(world.leader(), 'there is a leader')
  expect(next).not.toBe('a')

  world.propose(next, 2)
  world.deliver()
  expect(world.state('a').role).toBe('leader')

  expect(world.read('a', 1)).toBe(true)

  world.heal()
  world.run(1000)

  const outcomes = world.happenings.filter(({ type }) => type === 'readable' || type === 'unreadable')
  expect(outcomes).toEqual([{ type: 'unreadable', node: 'a', id: 1 }])
})

test("a commit after a read's arrival does not move its read index", () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.propose('a', 1)
  world.deliver()
  const { commitIndex } = world.state('a')

  world.read('a', 1)
  world.propose('a', 2)
  world.deliver()

  expect(world.state('a').commitIndex).toBe(commitIndex + 1)
  expect(world.happenings.filter(({ type }) => type === 'readable')).toMatchObject([{ id: 1, index: commitIndex }])
})
