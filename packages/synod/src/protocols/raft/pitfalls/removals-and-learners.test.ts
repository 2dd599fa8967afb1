import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A `World` is a simulated cluster with an election timeout of 1000 ms. `elect` starts it with the given leader, whose
// no-op has index 1. `change` returns the index of the new membership. `run(ms)` lets time pass, and `deliver()` only
// delivers messages. `cut.add('a>b')` drops those from a to b. `propose('b', 1)` proposes the command `b1` at member b.
// `read('a', 1)` begins a read with the ID 1, and `reach(condition)` runs until the condition holds. `happenings` lists
// all events so far. A leader's `removedPeers` are the removed members that it still tries to inform.

// Goal: a leader that is removed or demoted leads until that change is committed, without counting itself. It then
// steps down, and never campaigns again (Ongaro §4.2.2; logcabin#205, raft#79).
describe('pitfall E4: a leader outside the new membership', () => {
  test('a leader leads until its removal is committed, without counting itself', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a', 'b'], ['c'])

    expect(world.change('a', { type: 'remove', id: 'a' })).toEqual({ index: 2 })

    world.deliver()
    // Of the new voters b and c, only b has the entry.
    expect(world.raft('a').status).toMatchObject({ leading: true, decided: 1 })
    expect(world.propose('a', 1)).toBe(true)

    world.heal()
    world.run(300)
    // The removal and the command after it are both committed.
    expect(world.raft('a').status).toMatchObject({ leading: false, decided: 3 })
    expect(world.state('b').commitIndex).toBeGreaterThanOrEqual(2)
  })

  test.each(['remove', 'demote'] as const)(
    'after a "%s" of the leader, another member leads at once, and the old one never campaigns',
    (type) => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')

      world.change('a', { type, id: 'a' })
      world.deliver()
      const leader = world.leader()
      expect(['b', 'c']).toContain(leader)
      expect(world.propose(leader ?? '', 1)).toBe(true)

      const earlier = world.sent('requestVote').length
      world.run(60_000)

      expect(world.leader()).toBe(leader)
      const laterRequests = world.sent('requestVote').slice(earlier)
      expect(laterRequests.filter(({ from }) => from === 'a')).toEqual([])
    },
  )

  test('a removed leader that restarts forgets that its removal is committed, but cannot disturb the others', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.change('a', { type: 'remove', id: 'a' })
    world.deliver()
    const { leader, term } = world.raft('b').status

    world.crash('a')
    world.start('a')
    world.run(60_000)

    expect(world.state('a').role).toBe('preCandidate')
    for (const id of ['b', 'c']) expect(world.raft(id).status).toMatchObject({ leader, term })
  })

  test('a leader that is being removed needs a quorum of the new voters for a read', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a', 'b'], ['c'])
    world.change('a', { type: 'remove', id: 'a' })

    world.read('a', 1)
    world.deliver()
    const isAnswered = (): boolean => world.happenings.some(({ type }) => type === 'readable')
    expect(isAnswered()).toBe(false)

    world.heal()
    const withTimers = true
    world.reach(isAnswered, withTimers)
  })
})

// Goal: a cluster of two survives the removal of its leader, whenever that leader stops (etcd#10563, qdrant#10691).
// Method: a removes itself, and loses power before, during or after the replication of that change.
describe('pitfall E5: a cluster of two', () => {
  /** A cluster of a and b, in which the leader a has just appended its own removal. */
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
    // No message is left in flight when a crashes.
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
})

// Goal: a removed member does not depose a leader (hashicorp/raft#524, #526, canonical/raft#137), and learns of its
// removal if it can be reached. Method: it is removed while it is connected, and while it is cut off; then it runs for
// a minute.
describe('pitfall E6: removed members are silent', () => {
  describe('a removed member', () => {
    test('that is reachable learns of its removal, and sends nothing afterwards', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')

      world.change('a', { type: 'remove', id: 'c' })
      expect(world.raft('a').status).toMatchObject({ membership: { voters: ['a', 'b'] }, removedPeers: ['c'] })

      world.run(500)
      expect(world.raft('c').status.committedMembership.voters).toEqual(['a', 'b'])
      expect(world.raft('a').status.removedPeers).toEqual([])

      const before = world.happenings.length
      world.run(60_000)
      const sentByC = world.happenings.slice(before).filter((event) => event.type === 'sent' && event.from === 'c')
      expect(sentByC).toEqual([])
      expect(world.raft('a').status).toMatchObject({ leading: true, term: 1 })
    })

    test('that missed its removal campaigns without effect', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')

      world.partition(['a', 'b'], ['c'])
      world.change('a', { type: 'remove', id: 'c' })
      world.run(20_000)
      expect(world.raft('a').status.removedPeers).toEqual([])

      world.heal()
      world.run(60_000)
      expect(world.state('c').role).toBe('preCandidate')
      expect(world.raft('a').status).toMatchObject({ leading: true, term: 1 })
    })

    test('that is in a later term does not make the others adopt it', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      // Without Pre-Vote, c raises its term at each timeout while it is cut off.
      world.raftOf.set('c', { preVote: false })
      world.elect('a')

      world.partition(['a', 'b'], ['c'])
      world.change('a', { type: 'remove', id: 'c' })
      world.run(20_000)
      expect(world.state('c').currentTerm).toBeGreaterThan(5)

      world.heal()
      world.run(60_000)
      expect(world.raft('a').status).toMatchObject({ leading: true, term: 1 })
    })

    test('that is down gets no more messages after ten election timeouts', () => {
      const world = new World({ members: ['a', 'b', 'c'] })
      world.elect('a')
      world.crash('c')

      world.change('a', { type: 'remove', id: 'c' })
      world.run(9000)
      expect(world.raft('a').status.removedPeers).toEqual(['c'])

      world.run(3000)
      expect(world.raft('a').status.removedPeers).toEqual([])

      const before = world.happenings.length
      world.run(10_000)
      expect(world.happenings.slice(before).filter((event) => event.type === 'sent' && event.to === 'c')).toEqual([])
    })
  })
})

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

      expect(world.raft('a').transfer('c')).toBe(false)
      expect(world.raft('a').transfer()).toBe(true)

      world.run(300)
      expect(world.leader()).toBe('b')

      world.crash('a')
      world.crash('b')
      world.run(60_000)
      expect(world.sent('requestVote').filter(({ from }) => from === 'c')).toEqual([])
      expect(world.raft('c').status).toMatchObject({ leader: undefined, term: 2 })

      // A message of its former leader arrives late.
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

      world.run(2000)
      expect(world.raft('a').status.leading).toBe(false)
    })
  })
})
