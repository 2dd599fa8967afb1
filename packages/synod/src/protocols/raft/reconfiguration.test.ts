import { describe, expect, test } from 'vitest'
import { withLeader, withLearner } from '../../../test/fixtures/raft/led-cluster.ts'

// The leader refuses unsafe membership changes with the right reason (Ongaro §4).
//
// `withLeader(members)` starts a simulated cluster that a leads, and `withLearner` adds a learner that has caught up.
// `world.change(leader, ...changes)` returns the `index` of the change's log entry, or the `code` of the refusal. A
// `contact` is a member's address. `run(ms)` lets time pass, and the election timeout is 1,000 ms.

describe('a change is refused when', () => {
  test('this member is not the leader', () => {
    const world = withLeader(['a', 'b', 'c'])

    expect(world.change('b', { type: 'remove', id: 'c' })).toMatchObject({ code: 'not-leader' })
    // Nothing was appended after the no-op.
    expect(world.raft('a').status.lastIndex).toBe(1)
  })

  test('the leader is transferring its leadership', () => {
    const world = withLeader(['a', 'b', 'c'])

    // The transfer cannot complete, because b is isolated.
    world.partition(['a', 'c'])
    world.raft('a').transfer('b')
    expect(world.change('a', { type: 'remove', id: 'c' })).toEqual({
      code: 'not-leader',
      message: 'leadership is being handed to b',
    })
    // Nothing was appended after the no-op.
    expect(world.raft('a').status.lastIndex).toBe(1)
  })

  test('it adds an existing member', () => {
    const world = withLearner(withLeader(['a', 'b', 'c']), 'd')

    for (const id of ['a', 'd']) {
      expect(world.change('a', { type: 'addVoter', id, contact: '' })).toMatchObject({ code: 'exists' })
      expect(world.change('a', { type: 'addLearner', id, contact: '' })).toMatchObject({ code: 'exists' })
    }
  })

  test('it names an unknown member', () => {
    const world = withLearner(withLeader(['a', 'b', 'c']), 'd')

    for (const type of ['promote', 'demote', 'remove'] as const) {
      expect(world.change('a', { type, id: 'x' })).toEqual({ code: 'unknown-member', message: 'x is not a member' })
    }
    expect(world.change('a', { type: 'update', id: 'x', contact: '' })).toMatchObject({ code: 'unknown-member' })
  })

  test('it does not fit the result of an earlier change in the same call', () => {
    const world = withLearner(withLeader(['a', 'b', 'c']), 'd')
    const addX = { type: 'addLearner', id: 'x', contact: '' } as const
    const removeD = { type: 'remove', id: 'd' } as const

    expect(world.change('a', addX, addX)).toMatchObject({ code: 'exists' })
    expect(world.change('a', removeD, { type: 'demote', id: 'd' })).toMatchObject({ code: 'unknown-member' })
    // By the same rule, a member may be added again right after its removal.
    expect(world.change('a', removeD, { type: 'addLearner', id: 'd', contact: '' })).toHaveProperty('index')
  })

  test('it promotes a voter', () => {
    const world = withLearner(withLeader(['a', 'b', 'c']), 'd')

    expect(world.change('a', { type: 'promote', id: 'b' })).toMatchObject({ code: 'not-learner' })
  })

  test('it promotes a learner that lags or does not respond, until that learner has caught up', () => {
    const world = withLearner(withLeader(['a', 'b', 'c']), 'd')

    // Cut the link from a to d. The three commands follow the no-op and the entry that added d.
    world.cut.add('a>d')
    for (let i = 1; i <= 3; i++) world.propose('a', i)
    world.run(250)
    expect(world.change('a', { type: 'promote', id: 'd' })).toEqual({
      code: 'not-caught-up',
      message: 'd has 2 of 5 committed entries',
    })

    world.run(2500)
    expect(world.change('a', { type: 'promote', id: 'd' })).toEqual({
      code: 'not-caught-up',
      message: 'd was not heard from for an election timeout',
    })

    world.heal()
    world.run(500)
    expect(world.change('a', { type: 'promote', id: 'd', contact: 'elsewhere' })).toHaveProperty('index')
    expect(world.raft('a').status.membership.contacts).toEqual({ d: 'elsewhere' })
  })

  test('the leader could not reach a quorum of the new voters', () => {
    const world = withLeader(['a', 'b', 'c'])
    world.crash('c')
    world.run(3000)

    expect(world.change('a', { type: 'remove', id: 'b' })).toEqual({
      code: 'loses-quorum',
      message: 'of 2 voters (a, c) 2 are needed for a quorum, but only 1 can be reached',
    })
    expect(world.change('a', { type: 'demote', id: 'b' })).toMatchObject({ code: 'loses-quorum' })
    expect(world.change('a', { type: 'remove', id: 'a' })).toMatchObject({ code: 'loses-quorum' })

    // The crashed member may be removed.
    expect(world.change('a', { type: 'remove', id: 'c' })).toHaveProperty('index')
  })

  test('it would leave no voter', () => {
    const world = withLeader(['a'])

    expect(world.change('a', { type: 'remove', id: 'a' })).toMatchObject({ code: 'no-voters' })
    expect(world.change('a', { type: 'demote', id: 'a' })).toMatchObject({ code: 'no-voters' })
  })
})

test('a new leader accepts a change as soon as the members have responded to its first entry', () => {
  const world = withLeader(['a', 'b', 'c', 'd', 'e'])

  // b takes over. The others consider a candidate only once their `lease`, their trust in the old leader, has ended.
  world.raft('a').resign()
  for (const id of ['c', 'd', 'e']) world.fire(id, 'lease')
  world.fire('b', 'election')
  // A leader accepts changes once the first entry of its term, at `termStart`, is committed.
  world.reach(() => world.state('b').role === 'leader' && world.state('b').commitIndex === world.state('b').termStart)
  world.deliver()

  expect(world.change('b', { type: 'remove', id: 'a' })).toHaveProperty('index')
})
