import { expect, test } from 'vitest'
import { electionTimeout, EngineWorld } from '../../../test/engine-suite/engine-world.ts'
import { multiPaxosParts } from '../../../test/fixtures/multi-paxos/multi-paxos-parts.ts'

// A change of voters takes effect α slots after it is chosen, and α is 32 here. So the first α slots are always
// decided by a quorum of the initial members. A member that joins later starts with an empty disk, which names no
// members. If it took that empty membership for the voters of the first slots, it could decide them alone.
//
// Method: d becomes a voter in slot 3, and is the only follower to accept slot 4. It is then elected, and isolated.
// `world.until(condition)` runs until the condition holds, and returns false on timeout.
test('a newly added member cannot decide alone', () => {
  const parts = multiPaxosParts({ electionTimeoutMin: electionTimeout, heartbeatInterval: electionTimeout / 5 })
  const world = new EngineWorld(parts, { members: ['a', 'b', 'c'], seed: 1, delay: [1, 2] })
  const statusOf = (id: string): ReturnType<typeof world.engine>['status'] => world.engine(id).status
  world.startAll()
  world.fire('a', 'election')
  expect(world.until(() => world.leader() === 'a' && statusOf('a').decided >= 1)).toBe(true)

  // d joins, and becomes a voter in slot 3.
  world.add('d')
  world.start('d')
  expect(world.change('a', { type: 'addLearner', id: 'd', contact: 'd' })).toHaveProperty('index')
  world.run(electionTimeout)
  expect(world.change('a', { type: 'promote', id: 'd' })).toEqual({ index: 3 })
  expect(world.until(() => ['b', 'c'].every((id) => statusOf(id).lastIndex === 3))).toBe(true)

  // Cut the leader's links to b and c, so that only d accepts slot 4. That is no quorum of the initial members.
  world.cut.add('a>b').add('a>c')
  expect(world.propose('a', 42)).toBe(true)
  expect(world.until(() => statusOf('d').membership.voters.includes('d') && statusOf('d').lastIndex >= 4)).toBe(true)

  // d is elected, and is isolated before b and c can accept slot 4 from it. With the bug, d would count its own
  // acceptance as a quorum, and decide that slot within the next few milliseconds.
  world.crash('a')
  world.run(electionTimeout)
  world.fire('d', 'election')
  expect(world.until(() => world.leader() === 'd')).toBe(true)
  world.partition(['b', 'c'], ['d'])
  world.run(5)
  expect(statusOf('d').decided).toBe(3)

  // The initial members can go on without it.
  const hasNewLeader = (): boolean => ['b', 'c'].some((id) => statusOf(id).leading)
  expect(world.until(hasNewLeader)).toBe(true)
  world.run(2 * electionTimeout)
  expect(statusOf('b').decided).toBeGreaterThan(3)
})
