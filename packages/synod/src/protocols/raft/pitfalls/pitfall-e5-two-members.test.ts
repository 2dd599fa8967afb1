import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a cluster of two survives the removal of its leader, whenever that leader stops (etcd#10563, qdrant#10691).
// Method: a removes itself, and loses power before, during or after the replication of that change.

function removingLeader(): World {
  const world = new World({ members: ['a', 'b'] })
  world.elect('a')
  expect(world.change('a', { type: 'remove', id: 'a' })).toEqual({ index: 2 })
  return world
}

function expectBToLeadAlone(world: World): void {
  world.run(10_000)
  expect(world.leader()).toBe('b')
  expect(world.raft('b').status.committedMembership.voters).toEqual(['b'])
  expect(world.propose('b', 1)).toBe(true)

  world.run(100)
  expect(world.member('b').machine.commands).toEqual(['b1'])
}

test('the remaining member leads if the old leader crashes as soon as it has sent the change', () => {
  const world = removingLeader()

  world.reach(() => world.raft('b').status.lastIndex === 2)
  world.crash('a')

  expectBToLeadAlone(world)
})

test('the remaining member leads if the old leader stops after the change is committed', () => {
  const world = removingLeader()

  world.deliver()
  world.crash('a')

  expectBToLeadAlone(world)
})

test('if only the removed leader has the change, it is elected once more to replicate it, and then stays silent', () => {
  const world = removingLeader()
  world.cut.add('a>b')
  world.deliver()
  world.packets = []
  world.crash('a')

  world.heal()
  world.start('a')
  expect(world.raft('a').status.membership.voters).toEqual(['b'])
  expect(world.raft('b').status.membership.voters).toEqual(['a', 'b'])

  expectBToLeadAlone(world)

  const campaigns = world.sent('requestVote').filter(({ from }) => from === 'a')
  world.run(60_000)
  expect(world.sent('requestVote').filter(({ from }) => from === 'a')).toEqual(campaigns)
})
