import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A `World` is a simulated cluster with an election timeout of 1000 ms. `change` returns the index of the new
// membership. `run(ms)` lets time pass, and `deliver()` only delivers messages. `cut.add('a>b')` drops those from a to
// b. An answered read appears in `happenings` as `readable`. Pitfalls are listed by number in verify/pitfalls.md.

// Goal: a learner votes when asked, since it may not know yet that it is a voter (etcd's campaign_learner_must_vote);
// and a learner never campaigns (redpanda#8495, NuRaft#553). Method: c is a learner, either because it has missed its
// promotion or because it was demoted.
describe('pitfall E7: learners vote when asked', () => {
  describe('a learner', () => {
    test('votes when it is asked, because otherwise no leader could be elected', () => {
      const world = new World({ members: ['a', 'b'] })
      world.elect('a')
      world.add('c')
      world.start('c')
      world.change('a', { type: 'addLearner', id: 'c', contact: '' })
      world.run(300)

      world.cut.add('a>c')
      expect(world.change('a', { type: 'promote', id: 'c' })).toEqual({ index: 3 })

      world.deliver()
      // b knows three voters; a is down, and c still uses a membership in which it is a learner.
      world.crash('a')
      expect(world.raft('c').status.membership).toMatchObject({ voters: ['a', 'b'], learners: ['c'] })

      world.run(10_000)
      expect(world.leader()).toBe('b')
    })

    test('never campaigns, cannot be handed the leadership, and notices when there is no leader', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')
      world.change('a', { type: 'demote', id: 'c' })
      world.run(300)

      // The leader refuses c as a target. Left to choose, it takes the voter b.
      expect(world.raft('a').transfer('c')).toBe(false)
      expect(world.raft('a').transfer()).toBe(true)

      world.run(300)
      expect(world.leader()).toBe('b')

      // Without any voter running, c only forgets its leader.
      world.crash('a')
      world.crash('b')
      world.run(60_000)
      expect(world.sent('requestVote').filter(({ from }) => from === 'c')).toEqual([])
      expect(world.raft('c').status).toMatchObject({ leader: undefined, term: 2 })

      // c does not campaign even if a late message from its former leader tells it to.
      world.raft('c').receive({ type: 'timeoutNow', term: 2 }, 'b')
      expect(world.sent('requestVote').filter(({ from }) => from === 'c')).toEqual([])
    })

    test('does not count for commits, reads or CheckQuorum', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')
      world.change('a', { type: 'demote', id: 'c' })
      world.run(300)

      world.partition(['a', 'c'], ['b'])
      const { decided } = world.raft('a').status
      world.propose('a', 1)
      world.read('a', 1)
      world.run(500)

      expect(world.raft('a').status.decided).toBe(decided)
      expect(world.happenings.some(({ type }) => type === 'readable')).toBe(false)
      expect(world.raft('c').status.lastIndex).toBe(decided + 1)

      // The leader hears only from the learner, so it steps down.
      world.run(2000)
      expect(world.raft('a').status.leading).toBe(false)
    })
  })
})
