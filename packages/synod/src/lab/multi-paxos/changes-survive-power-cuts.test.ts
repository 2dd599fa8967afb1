import { describe, expect, test } from 'vitest'
import { electionTimeout, EngineWorld } from '../../../test/engine-suite/engine-world.ts'
import { multiPaxosParts } from '../../../test/fixtures/multi-paxos/multi-paxos-parts.ts'

// Goal: once any member treats the old voters as removed, the remaining members can recover without them. Method:
// change the membership while disks are slow. As soon as a removed member leaves the joint phase, cut the power of all
// members, and restart only the remaining ones. If their disks did not yet show that the change is complete, they would
// wait for the removed voters forever.
//
// `world.until(condition)` runs until the condition holds, and returns false on timeout. `world.change` returns an
// `index` if the change was accepted. During the "joint phase" of a change, the old voters are still needed.
const parts = multiPaxosParts({
  electionTimeoutMin: electionTimeout,
  heartbeatInterval: electionTimeout / 5,
  // A change takes effect this many slots after it is chosen.
  alpha: 2,
})

// Each letter is one node. The learners are promoted in the same change, and `deaf` gets no messages from the leader.
const changes = [
  { what: 'one of two is removed', members: 'ab', learners: '', remove: 'b', deaf: '' },
  {
    what: 'two of three are replaced, and one of the new ones is cut off',
    members: 'abc',
    learners: 'de',
    remove: 'bc',
    deaf: 'e',
  },
]

describe.each(changes)('$what', ({ members, learners, remove, deaf }) => {
  test.each([1, 2, 3, 4, 5, 6])('the cluster recovers from a total power failure, seed %i', (seed) => {
    // Messages take 1 to 2 ms. a's election timer fires first, so a leads, and adds the learners.
    const world = new EngineWorld(parts, { members: members.split(''), seed, delay: [1, 2] })
    world.startAll()
    world.fire('a', 'election')
    expect(world.until(() => world.leader() === 'a')).toBe(true)
    for (const id of learners) {
      world.add(id)
      world.start(id)
      expect(world.until(() => 'index' in world.change('a', { type: 'addLearner', id, contact: id }))).toBe(true)
      world.run(electionTimeout)
    }

    // Change the voters, and run until a removed member has left the joint phase.
    for (const id of deaf) world.cut.add(`a>${id}`)
    // From here on, a sync takes 1 to 30 ms.
    world.options = { ...world.options, sync: [1, 30] }
    const promoted = learners.split('').map((id) => ({ type: 'promote', id }) as const)
    const removed = remove.split('').map((id) => ({ type: 'remove', id }) as const)
    expect(world.until(() => 'index' in world.change('a', ...promoted, ...removed))).toBe(true)
    const isRemoved = (id: string): boolean => {
      const { voters, outgoing } = world.engine(id).status.membership
      return outgoing.length === 0 && !voters.includes(id)
    }
    expect(world.until(() => removed.some(({ id }) => isRemoved(id)))).toBe(true)

    // All lose power, and only the remaining members restart.
    for (const id of world.members.keys()) world.crash(id)
    world.heal()
    for (const id of world.members.keys()) if (!remove.includes(id)) world.start(id)

    expect(world.until(() => world.leader() !== undefined)).toBe(true)
    // The leader may change again, so keep trying. While there is none, try a, which is never removed.
    expect(world.until(() => world.propose(world.leader() ?? 'a', 1))).toBe(true)
  })
})
