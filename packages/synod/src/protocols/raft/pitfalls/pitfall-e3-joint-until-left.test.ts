import { describe, expect, test } from 'vitest'
import { isJoint } from '../../../core/index.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: in a joint phase, elections and commits need both majorities, and the leader ends the phase even if an earlier
// one began it (Ongaro §4.3). Method: change the voters from {a, b, c} to {a, d, e}, and stop in the joint phase.

/** A cluster in which all members have the joint membership, C_old,new, but it is not committed. */
function inJointPhase(): World {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  for (const id of ['d', 'e']) {
    world.add(id)
    world.start(id)
    world.change('a', { type: 'addLearner', id, contact: '' })
    world.run(300)
  }

  const outcome = world.change(
    'a',
    { type: 'promote', id: 'd' },
    { type: 'promote', id: 'e' },
    { type: 'remove', id: 'b' },
    { type: 'remove', id: 'c' },
  )
  expect(outcome).toEqual({ index: 4 })
  expect(world.raft('a').status.membership).toMatchObject({
    voters: ['a', 'd', 'e'],
    outgoing: ['a', 'b', 'c'],
    autoLeave: true,
  })

  // The followers get the entry, but their acknowledgements are lost.
  world.cut.add('b>a').add('c>a').add('d>a').add('e>a')
  world.deliver()
  for (const id of ['b', 'c', 'd', 'e']) expect(isJoint(world.raft(id).status.membership)).toBe(true)
  expect(world.raft('a').status.decided).toBe(3)

  world.heal()
  return world
}

describe('C_old,new', () => {
  test.each([
    ['the new', ['a', 'd', 'e']],
    ['the old', ['a', 'b', 'c']],
  ])('is not committed by a majority of %s voters alone', (_, reachable) => {
    const world = inJointPhase()

    world.partition(reachable)
    world.run(900)

    expect(world.raft('a').status.decided).toBe(3)
  })

  test.each([
    ['the new', 'd', ['a', 'd', 'e'], false],
    ['the old', 'b', ['a', 'b', 'c'], false],
    ['both the old and the new', 'd', ['b', 'c', 'd', 'e'], true],
  ])('needs both majorities for an election: with %s voters', (_, candidate, reachable, elected) => {
    const world = inJointPhase()
    world.crash('a')
    if (reachable.includes('a')) world.start('a')
    world.partition(reachable)

    for (const id of reachable) world.fire(id, 'lease')
    world.fire(candidate, 'election')
    world.deliver()

    expect(world.state(candidate).role === 'leader').toBe(elected)
  })

  test('is ended by the next leader, even an outgoing voter, which then steps down', () => {
    const world = inJointPhase()
    world.crash('a')

    world.fire('b', 'lease')
    for (const id of ['c', 'd', 'e']) world.fire(id, 'lease')
    world.fire('b', 'election')
    world.reach(() => world.state('b').role === 'leader')
    world.run(5000)

    for (const id of ['b', 'c', 'd', 'e']) {
      expect(world.raft(id).status.committedMembership).toMatchObject({ voters: ['a', 'd', 'e'], outgoing: [] })
    }
    expect(['d', 'e']).toContain(world.leader())
  })
})
