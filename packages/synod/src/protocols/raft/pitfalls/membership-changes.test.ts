import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { simpleMembership } from '../../../core/index.ts'

// When a membership change may begin, and when it takes effect. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `change` returns
// the index of the new membership, or a refusal. `run(ms)` lets time pass. `deliver()` delivers messages and syncs
// disks, but fires no timer, and `reach(condition)` does the same until the condition holds. `crash` loses whatever is
// not synced. A member ignores candidates after hearing from a leader, until `fire(id, 'lease')` ends that.

// Goal: two leaders never change one membership into two with disjoint quorums (Ongaro's correction of his §4.1,
// raft-dev, July 2015). Method: play his counterexample step by step.
describe("pitfall E1: no change before an entry of the leader's term", () => {
  test('a leader changes nothing before it has committed an entry of its term', () => {
    const world = new World({ members: ['s1', 's2', 's3', 's4'] })
    world.elect('s1')
    world.add('s5')
    world.start('s5')
    expect(world.change('s1', { type: 'addLearner', id: 's5', contact: '' })).toEqual({ index: 2 })

    // The learner catches up.
    world.run(300)

    // s1 makes s5 a voter, and only s5 learns of it.
    world.partition(['s1', 's5'], ['s2', 's3', 's4'])
    expect(world.change('s1', { type: 'promote', id: 's5' })).toEqual({ index: 3 })

    world.deliver()
    expect(world.raft('s5').status.membership.voters).toEqual(['s1', 's2', 's3', 's4', 's5'])

    // s2 is elected by s3 and s4, and from then on reaches s3 alone. The two would be a majority of {s2, s3, s4}, so
    // they could decide the removal of s1 if s2 accepted it.
    world.fire('s2', 'lease')
    world.fire('s3', 'lease')
    world.fire('s4', 'lease')
    world.fire('s2', 'election')
    world.reach(() => world.state('s2').role === 'leader')
    world.partition(['s1', 's5', 's4'], ['s2', 's3'])
    const removal = world.change('s2', { type: 'remove', id: 's1' })
    world.deliver()
    expect(removal).toMatchObject({
      code: 'too-early',
      message: 'the leader of term 2 has not committed its first entry (3) yet',
    })

    // s1, s4 and s5 are a majority of the five voters that s1 knows, so s1 leads again. Had s2 and s3 decided the
    // removal, the two leaders would have decided different entries.
    world.run(10_000)
    expect(world.leader()).toBe('s1')

    world.heal()
    world.run(5000)
    for (const id of world.members.keys()) {
      expect(world.raft(id).status.committedMembership.voters).toEqual(['s1', 's2', 's3', 's4', 's5'])
    }
  })
})

// Goal: a membership takes effect as soon as it is appended, so no member campaigns with an outdated one while a change
// is "not applied yet" (etcd#7625, raft#456). Only one change is in progress at a time. Method: check the members'
// status after each step of a change.
describe('pitfall E2: a change takes effect when it is appended', () => {
  describe('a membership', () => {
    test('takes effect when it is appended, and is undone if its entry is lost', () => {
      const world = new World({ members: ['a', 'b', 'c', 'd'] })
      world.elect('a')
      world.partition(['a', 'b'], ['c', 'd'])

      expect(world.change('a', { type: 'remove', id: 'd' })).toEqual({ index: 2 })
      expect(world.raft('a').status.membership.voters).toEqual(['a', 'b', 'c'])

      // a and b are a majority only of the three new voters, and that is enough to decide the change.
      world.deliver()
      expect(world.raft('b').status).toMatchObject({ decided: 2, membership: { voters: ['a', 'b', 'c'] } })

      // The next change is neither sent nor synced. a uses it anyway, until it loses the entry in a power failure.
      world.partition(['a'], ['b', 'c', 'd'])
      expect(world.change('a', { type: 'remove', id: 'c' })).toEqual({ index: 3 })
      expect(world.raft('a').status).toMatchObject({
        membership: simpleMembership(['a', 'b']),
        committedMembership: simpleMembership(['a', 'b', 'c']),
      })

      world.crash('a')
      world.start('a')
      expect(world.raft('a').status.membership.voters).toEqual(['a', 'b', 'c'])

      world.run(5000)
      world.heal()
      world.run(5000)
      expect(world.raft('a').status).toMatchObject({ membership: simpleMembership(['a', 'b', 'c']), leading: false })
    })

    test('is kept over a restart, decided or not', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')
      world.partition(['a'], ['b', 'c'])
      world.change('a', { type: 'remove', id: 'c' })
      // The change reaches a's disk, but no other member.
      world.deliver()

      world.crash('a')
      world.start('a')
      expect(world.raft('a').status).toMatchObject({
        membership: simpleMembership(['a', 'b']),
        committedMembership: simpleMembership(['a', 'b', 'c']),
      })

      // b becomes the leader, and truncates the change on a, also on its disk.
      world.heal()
      world.fire('c', 'lease')
      world.elect('b')
      expect(world.raft('a').status.membership).toEqual(simpleMembership(['a', 'b', 'c']))

      world.crash('a')
      world.start('a')
      expect(world.raft('a').status.membership).toEqual(simpleMembership(['a', 'b', 'c']))
    })
  })

  test('a second change waits until the first one is decided', () => {
    const world = new World({ members: ['a', 'b', 'c', 'd', 'e'] })
    world.elect('a')

    expect(world.change('a', { type: 'remove', id: 'e' })).toEqual({ index: 2 })
    expect(world.change('a', { type: 'remove', id: 'd' })).toMatchObject({
      code: 'pending',
      message: 'the membership change at index 2 is not committed yet',
    })

    world.deliver()
    expect(world.change('a', { type: 'remove', id: 'd' })).toEqual({ index: 3 })
  })
})
