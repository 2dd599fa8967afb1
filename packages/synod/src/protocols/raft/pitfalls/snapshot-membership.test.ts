import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { present, simpleMembership } from '../../../core/index.ts'

// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `change` returns
// the index of the new membership. `compact(id)` takes a snapshot and drops the entries that it covers. `run(ms)` lets
// time pass, and `deliver()` only delivers messages. `reach(condition)` runs one event at a time until the condition
// holds. Pitfalls are listed by number in verify/pitfalls.md.
//
// A change of several voters has a _joint phase_, in which `voters` has the new voters and `outgoing` the old ones.
// `learnersNext` lists those that become learners afterward, and `autoLeave` makes the leader end the phase by itself.

// Goal: a snapshot has the membership that was committed at its index, and that replaces any membership in the
// receiver's log (openraft#1808, etcd#10864). Method: take snapshots while a change is uncommitted, or in its joint
// phase.
describe('pitfall E8: snapshots carry their membership', () => {
  describe('a snapshot', () => {
    test('replaces an undecided membership', () => {
      const world = new World({ members: ['a', 'b', 'c', 'd', 'e'] })
      world.elect('a')

      // The isolated leader appends a change that is never committed.
      world.partition(['a'], ['b', 'c', 'd', 'e'])
      for (let i = 1; i <= 5; i++) world.propose('a', i)
      expect(world.change('a', { type: 'remove', id: 'b' }, { type: 'remove', id: 'c' })).toEqual({ index: 7 })
      expect(world.raft('a').status.membership.outgoing).toEqual(['a', 'b', 'c', 'd', 'e'])

      // The others elect a leader, demote a, and compact their log.
      world.run(5000)
      const leader = present(world.leader(), 'there is a leader')
      expect(world.change(leader, { type: 'demote', id: 'a' })).toHaveProperty('index')

      world.run(500)
      world.compact(leader)

      world.heal()
      world.run(5000)
      expect(world.happenings.some((event) => event.type === 'installed' && event.node === 'a')).toBe(true)
      const { membership, committedMembership } = world.raft('a').status
      expect(membership).toEqual({ ...simpleMembership(['b', 'c', 'd', 'e']), learners: ['a'] })
      expect(committedMembership).toEqual(membership)

      // The membership survives a restart. a is a learner now, so it does not campaign.
      world.crash('a')
      world.start('a')
      expect(world.raft('a').status.membership).toEqual(membership)

      world.run(20_000)
      expect(world.state('a').role).toBe('follower')
    })

    test('does not contain a membership that is not decided at its index', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')
      world.partition(['a'], ['b', 'c'])
      world.change('a', { type: 'remove', id: 'c' })
      world.deliver()

      // The isolated leader already uses the new membership, but cannot commit it. Its snapshot must have the old one.
      world.compact('a')
      expect(world.state('a').snapshot).toMatchObject({ index: 1, membership: simpleMembership(['a', 'b', 'c']) })
      expect(world.raft('a').status.membership).toEqual(simpleMembership(['a', 'b']))

      world.crash('a')
      world.start('a')
      expect(world.raft('a').status).toMatchObject({
        membership: simpleMembership(['a', 'b']),
        committedMembership: simpleMembership(['a', 'b', 'c']),
      })
    })

    test('that is taken in a joint phase has the whole joint membership, and the receiver continues from there', () => {
      // The size limit allows one entry per append, so that entries are committed one at a time.
      const world = new World({ members: ['a', 'b', 'c'], raft: { maxMessageBytes: 64 } })
      world.elect('a')
      // Add two learners, at the indexes 2 and 3. e starts only later, and will need the snapshot.
      for (const id of ['d', 'e']) {
        world.add(id)
        world.change('a', { type: 'addLearner', id, contact: id })
        world.deliver()
      }
      world.start('d')
      world.run(500)

      expect(world.change('a', { type: 'promote', id: 'd' }, { type: 'demote', id: 'b' })).toEqual({ index: 4 })

      // Take the snapshot when the joint membership is committed, but the entry that ends the joint phase is not.
      world.reach(() => world.raft('a').status.decided === 4)
      world.compact('a')
      const joint = world.state('a').snapshot?.membership
      expect(joint).toMatchObject({
        outgoing: ['a', 'b', 'c'],
        learnersNext: ['b'],
        autoLeave: true,
        contacts: { e: 'e' },
      })

      world.start('e')
      const withTimers = true
      world.reach(() => world.state('e').snapshot !== undefined, withTimers)
      expect(world.state('e').snapshot?.membership).toEqual(joint)

      world.run(2000)
      for (const id of world.members.keys()) {
        expect(world.raft(id).status.committedMembership).toMatchObject({
          voters: ['a', 'c', 'd'],
          outgoing: [],
          learners: ['b', 'e'],
        })
      }
    })
  })
})
