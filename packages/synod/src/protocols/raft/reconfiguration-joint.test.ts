import { describe, expect, test } from 'vitest'
import { withLeader, withLearner } from '../../../test/fixtures/raft/led-cluster.ts'
import { present, simpleMembership, type Membership } from '../../core/index.ts'
import { World } from '../../../test/fixtures/raft/world.ts'

// A change of several voters goes through a joint phase, which needs majorities of both the new `voters` and the
// `outgoing` ones (Ongaro §4.3).
//
// A `World` is a simulated cluster, in which `run(ms)` lets time pass. `change(leader, ...changes)` returns the `index`
// of the change's log entry, or the `code` of the refusal.

describe('a cluster that begins in a joint phase', () => {
  /**
   * A cluster, not yet started, that is changing from the `outgoing` voters a, d and e to the voters a, b and c. When
   * that phase ends, d becomes a learner. With `autoLeave`, the leader ends the phase by itself.
   */
  function inJointPhase({ autoLeave }: { autoLeave: boolean }): World {
    const joint: Membership = {
      ...simpleMembership(['a', 'b', 'c']),
      outgoing: ['a', 'd', 'e'],
      learnersNext: ['d'],
      autoLeave,
    }
    const world = new World({ members: ['a', 'b', 'c', 'd', 'e'] })
    // Replace the first record of each journal, which holds the initial membership.
    for (const { engine, journal } of world.members.values()) journal.splice(0, 1, engine.bootstrap(joint))
    return world
  }

  test('needs both majorities, and ends the phase by itself', () => {
    const world = inJointPhase({ autoLeave: true })
    world.startAll()

    // These are all of the new voters, but only one of the three outgoing ones.
    world.partition(['a', 'b', 'c'])
    world.run(20_000)
    expect(world.leader()).toBeUndefined()

    world.heal()
    world.run(20_000)
    const leader = present(world.leader(), 'there is a leader')
    expect(world.raft(leader).status.committedMembership).toEqual({
      ...simpleMembership(['a', 'b', 'c']),
      learners: ['d'],
    })
  })

  test('stays in it until an empty change ends it, if autoLeave is off', () => {
    const world = inJointPhase({ autoLeave: false })

    world.elect('a')
    world.run(5000)
    expect(world.raft('a').status.committedMembership.outgoing).toEqual(['a', 'd', 'e'])

    // Only an empty change is accepted now. Its entry follows the leader's no-op, which has index 1.
    expect(world.change('a', { type: 'remove', id: 'b' })).toMatchObject({ code: 'pending' })
    expect(world.change('a')).toEqual({ index: 2 })

    world.run(500)
    expect(world.raft('a').status.committedMembership).toEqual({
      ...simpleMembership(['a', 'b', 'c']),
      learners: ['d'],
    })
  })
})

test('a change of several voters is joint, and takes two entries', () => {
  // Entry 1 is the no-op of the leader a. Entry 2 adds the learner d, with the address "at d".
  const world = withLearner(withLeader(['a', 'b', 'c']), 'd')

  // Entry 3 begins the joint phase, during which no other change is accepted.
  expect(world.change('a', { type: 'promote', id: 'd' }, { type: 'remove', id: 'c' })).toEqual({ index: 3 })
  expect(world.change('a', { type: 'remove', id: 'b' })).toMatchObject({ code: 'pending' })

  // The leader ends the phase with entry 4.
  world.run(500)
  expect(world.raft('a').status).toMatchObject({
    lastIndex: 4,
    committedMembership: simpleMembership(['a', 'b', 'd'], { d: 'at d' }),
  })
})
