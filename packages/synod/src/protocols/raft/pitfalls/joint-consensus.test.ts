import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { isJoint } from '../../../core/index.ts'

// Mistakes in joint consensus. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `change` returns
// the index of the new membership, and `status.decided` is the commit index. `run(ms)` lets time pass, and `deliver()`
// fires no timer. A member ignores candidates after hearing from a leader, until `fire(id, 'lease')` ends that.

// Goal: in a joint phase, elections and commits need both majorities, and the leader ends the phase even if an earlier
// one began it (Ongaro §4.3). Method: change the voters from {a, b, c} to {a, d, e}, and stop in the joint phase.
describe('pitfall E3: the joint phase', () => {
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
    // The two learners were added at indexes 2 and 3. `outgoing` has the old voters, and `autoLeave` makes the leader
    // end the joint phase by itself.
    expect(outcome).toEqual({ index: 4 })
    expect(world.raft('a').status.membership).toMatchObject({
      voters: ['a', 'd', 'e'],
      outgoing: ['a', 'b', 'c'],
      autoLeave: true,
    })

    // The followers get the entry, but their acknowledgements are lost: `cut` holds broken links as "from>to".
    world.cut.add('b>a').add('c>a').add('d>a').add('e>a')
    world.deliver()
    for (const id of ['b', 'c', 'd', 'e']) expect(isJoint(world.raft(id).status.membership)).toBe(true)
    expect(world.raft('a').status.decided).toBe(3)

    world.heal()
    return world
  }

  describe('C_old,new', () => {
    test.each([
      { group: 'new', reachable: ['a', 'd', 'e'] },
      { group: 'old', reachable: ['a', 'b', 'c'] },
    ])('is not committed by a majority of the $group voters alone', ({ reachable }) => {
      const world = inJointPhase()

      world.partition(reachable)
      // Just under an election timeout, so that a still leads.
      world.run(900)

      expect(world.raft('a').status.decided).toBe(3)
    })

    test.each([
      { group: 'new', candidate: 'd', reachable: ['a', 'd', 'e'], elected: false },
      { group: 'old', candidate: 'b', reachable: ['a', 'b', 'c'], elected: false },
      { group: 'old and new', candidate: 'd', reachable: ['b', 'c', 'd', 'e'], elected: true },
    ])('needs both majorities for an election: with the $group voters', ({ candidate, reachable, elected }) => {
      const world = inJointPhase()
      // a loses its leadership, and takes part again only as a voter.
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

      for (const id of ['b', 'c', 'd', 'e']) world.fire(id, 'lease')
      world.fire('b', 'election')
      world.reach(() => world.state('b').role === 'leader')
      world.run(5000)

      for (const id of ['b', 'c', 'd', 'e']) {
        expect(world.raft(id).status.committedMembership).toMatchObject({ voters: ['a', 'd', 'e'], outgoing: [] })
      }
      expect(['d', 'e']).toContain(world.leader())
    })
  })
})

// Goal: a voter that becomes a learner in a joint change counts as an outgoing voter until the phase is over (etcd's
// learners_next). Method: promote d and demote b in one change, which can only be committed with b's acknowledgement.
describe('pitfall E9: demotion is staged', () => {
  test('a voter that is demoted in a joint phase counts until the phase ends', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.add('d')
    world.start('d')
    world.change('a', { type: 'addLearner', id: 'd', contact: '' })
    world.run(300)

    expect(world.change('a', { type: 'promote', id: 'd' }, { type: 'demote', id: 'b' })).toEqual({ index: 3 })
    expect(world.raft('a').status.membership).toMatchObject({
      voters: ['a', 'c', 'd'],
      outgoing: ['a', 'b', 'c'],
      learners: [],
      learnersNext: ['b'],
    })

    // Without c, the old voters' majority is a and b, and the new voters' majority is a and d.
    world.partition(['a', 'b', 'd'], ['c'])
    world.deliver()
    expect(world.raft('a').status.committedMembership).toMatchObject({
      voters: ['a', 'c', 'd'],
      outgoing: [],
      learners: ['b'],
      learnersNext: [],
    })

    // After the joint phase, b no longer counts.
    world.partition(['a', 'b'], ['c', 'd'])
    const { decided } = world.raft('a').status
    world.propose('a', 1)
    world.run(500)
    expect(world.raft('a').status.decided).toBe(decided)
  })
})
