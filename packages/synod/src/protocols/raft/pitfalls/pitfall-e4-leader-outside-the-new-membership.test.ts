import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a leader that is removed or demoted leads until that change is committed, without counting itself. It then
// steps down, and never campaigns again (Ongaro §4.2.2; logcabin#205, raft#79).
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
  world.reach(isAnswered, true)
})
