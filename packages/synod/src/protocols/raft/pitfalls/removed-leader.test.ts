import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A leader that removes itself. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster with an election timeout of 1000 ms. `elect` starts it with the given leader, whose
// no-op has index 1. `change` returns the index of the new membership. `run(ms)` lets time pass, and `deliver()` only
// delivers messages. `cut.add('a>b')` drops those from a to b. `propose('b', 1)` proposes the command `b1` at member b.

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
    // `reach` fails the test if the read is never answered.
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
