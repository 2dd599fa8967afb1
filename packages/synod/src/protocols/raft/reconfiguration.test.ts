import { describe, expect, test } from 'vitest'
import { present, simpleMembership, type Membership } from '../../core/index.ts'
import { World } from '../../../test/fixtures/raft/world.ts'

// Goal: `change` refuses unsafe membership changes with the right reason, and the leader completes the others by itself
// (Ongaro §4). Method: each test checks one refusal or one rule in a `World`, which is a simulated cluster.
//
// `world.change(leader, ...changes)` returns the `index` of the change's log entry, or the `code` of the refusal.
// `run(ms)` lets time pass, and the election timeout is 1,000 ms. `partition(group)` isolates every member outside the
// group. `add` creates a node with an empty disk, which is not a member until a change adds it.
//
// `addVoter` first makes the node a learner, and lists it as `joining`. The leader promotes it once it has caught up. A
// `contact` is a member's metadata, such as its address.

/** Starts a cluster with the leader a, whose first entry, a no-op, has index 1. */
function withLeader(members: readonly string[]): World {
  const world = new World({ members })
  world.elect('a')
  world.run(500)
  return world
}

/** Adds a new node as a learner, and lets it catch up. */
function withLearner(world: World, id: string): World {
  world.add(id)
  world.start(id)
  world.change('a', { type: 'addLearner', id, contact: `at ${id}` })
  world.run(500)
  return world
}

describe('a change is refused when', () => {
  test('this member is not the leader, or is transferring its leadership', () => {
    const world = withLeader(['a', 'b', 'c'])

    expect(world.change('b', { type: 'remove', id: 'c' })).toMatchObject({ code: 'not-leader' })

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

  test('it adds an existing member, or names an unknown one', () => {
    const world = withLearner(withLeader(['a', 'b', 'c']), 'd')

    for (const id of ['a', 'd']) {
      expect(world.change('a', { type: 'addVoter', id, contact: '' })).toMatchObject({ code: 'exists' })
      expect(world.change('a', { type: 'addLearner', id, contact: '' })).toMatchObject({ code: 'exists' })
    }

    for (const type of ['promote', 'demote', 'remove'] as const) {
      expect(world.change('a', { type, id: 'x' })).toEqual({ code: 'unknown-member', message: 'x is not a member' })
    }
    expect(world.change('a', { type: 'update', id: 'x', contact: '' })).toMatchObject({ code: 'unknown-member' })

    // Within one call, each change sees the result of the earlier ones.
    const twice = { type: 'addLearner', id: 'x', contact: '' } as const
    expect(world.change('a', twice, twice)).toMatchObject({ code: 'exists' })
    expect(world.change('a', { type: 'remove', id: 'd' }, { type: 'demote', id: 'd' })).toMatchObject({
      code: 'unknown-member',
    })
    expect(world.change('a', { type: 'remove', id: 'd' }, { type: 'addLearner', id: 'd', contact: '' })).toHaveProperty(
      'index',
    )
  })

  test('it promotes a voter, or a learner that lags or does not respond', () => {
    const world = withLearner(withLeader(['a', 'b', 'c']), 'd')

    expect(world.change('a', { type: 'promote', id: 'b' })).toMatchObject({ code: 'not-learner' })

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

describe('joining members', () => {
  test('one that never started can be removed, and added again', () => {
    const world = withLeader(['a'])

    expect(world.change('a', { type: 'addVoter', id: 'b', contact: 'nowhere' })).toHaveProperty('index')

    world.run(5000)
    expect(world.raft('a').status).toMatchObject({
      leading: true,
      committedMembership: { voters: ['a'], joining: ['b'] },
    })
    expect(world.propose('a', 1)).toBe(true)

    expect(world.change('a', { type: 'remove', id: 'b' })).toHaveProperty('index')

    world.run(500)
    expect(world.raft('a').status.committedMembership).toEqual(simpleMembership(['a']))

    world.add('b')
    world.start('b')
    expect(world.change('a', { type: 'addVoter', id: 'b', contact: 'here' })).toHaveProperty('index')

    world.run(1000)
    expect(world.raft('b').status.committedMembership).toEqual(simpleMembership(['a', 'b'], { b: 'here' }))
  })

  test('one is promoted if the new voters have a reachable quorum, counting itself', () => {
    const world = withLeader(['a', 'b', 'c', 'd'])
    world.crash('d')
    world.run(3000)

    world.change('a', { type: 'addVoter', id: 'e', contact: '' })
    world.add('e')
    world.start('e')
    world.run(2000)
    // Five voters need three, and a, b, c and e are running.
    expect(world.raft('a').status.committedMembership.voters).toEqual(['a', 'b', 'c', 'd', 'e'])

    world.change('a', { type: 'addVoter', id: 'f', contact: '' })
    world.add('f')
    world.start('f')
    world.partition(['a', 'b', 'e', 'f'])
    world.run(5000)
    // Now c is unreachable too. Six voters need four: a, b, e and f.
    expect(world.raft('a').status).toMatchObject({
      leading: true,
      membership: { voters: ['a', 'b', 'c', 'd', 'e', 'f'] },
    })
  })

  test('several are promoted one at a time', () => {
    const world = withLeader(['a'])
    for (const id of ['b', 'c', 'd', 'e']) {
      world.add(id)
      world.start(id)
    }

    const joining = ['b', 'c', 'd', 'e'].map((id) => ({ type: 'addVoter', id, contact: '' }) as const)
    expect(world.change('a', ...joining)).toEqual({ index: 2 })

    world.run(2000)

    // The voters of each membership in a's log, from the change at index 2 on. That change only adds learners.
    const voterSets = world.happenings.flatMap((event) =>
      event.type === 'reconfigured' && event.node === 'a' && event.index > 1 ? [event.membership.voters.join('')] : [],
    )
    expect(voterSets).toEqual(['a', 'ab', 'abc', 'abcd', 'abcde'])
  })
})

describe('a cluster that begins in a joint phase', () => {
  /**
   * A cluster, not yet started, that is changing from the `outgoing` voters a, d and e to the voters a, b and c. When
   * that phase ends, d becomes a learner. With `autoLeave`, the leader ends the phase by itself.
   */
  function inJointPhase(autoLeave: boolean): World {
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
    const world = inJointPhase(true)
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
    const world = inJointPhase(false)

    world.elect('a')
    world.run(5000)
    expect(world.raft('a').status.committedMembership.outgoing).toEqual(['a', 'd', 'e'])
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
  const world = withLearner(withLeader(['a', 'b', 'c']), 'd')

  expect(world.change('a', { type: 'promote', id: 'd' }, { type: 'remove', id: 'c' })).toEqual({ index: 3 })
  expect(world.change('a', { type: 'remove', id: 'b' })).toMatchObject({ code: 'pending' })

  world.run(500)
  expect(world.raft('a').status).toMatchObject({
    lastIndex: 4,
    committedMembership: simpleMembership(['a', 'b', 'd'], { d: 'at d' }),
  })
})

test('the leader forgets the progress of a member that is removed and added again', () => {
  const world = withLeader(['a', 'b', 'c'])

  world.propose('a', 1)
  world.run(500)
  expect(world.state('a').progress['c']).toMatchObject({ mode: 'replicate', matchIndex: 2 })

  world.crash('c')
  world.change('a', { type: 'remove', id: 'c' })
  world.run(200)
  expect(world.raft('a').status.removedPeers).toEqual(['c'])

  // c returns with an empty disk, so its term starts at 0 again.
  world.ignore('monotonicity')
  world.members.delete('c')
  world.add('c')
  world.change('a', { type: 'addVoter', id: 'c', contact: '' })
  expect(world.state('a').progress['c']).toMatchObject({ mode: 'probe', matchIndex: 0, removedPeer: undefined })

  world.start('c')
  world.run(1000)
  expect(world.raft('c').status).toMatchObject({ decided: 5, committedMembership: { voters: ['a', 'b', 'c'] } })
})

test('no learner is promoted during a leadership transfer, because the successor would lack that entry', () => {
  const world = withLeader(['a', 'b', 'c'])
  // b is isolated, so that the transfer to it will not complete.
  world.partition(['a', 'c'])
  world.add('d')
  world.start('d')
  world.partition(['a', 'c', 'd'])
  // The transfer begins as soon as the entry that adds d is committed, before the leader has promoted d.
  world.change('a', { type: 'addVoter', id: 'd', contact: '' })
  world.reach(() => world.raft('a').status.decided === 2)

  world.raft('a').transfer('b')
  world.run(900)
  expect(world.raft('a').status.membership.joining).toEqual(['d'])

  // The transfer times out, and the promotion follows.
  world.run(500)
  expect(world.raft('a').status.membership.voters).toEqual(['a', 'b', 'c', 'd'])
})
