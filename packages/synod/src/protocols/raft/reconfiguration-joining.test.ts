import { describe, expect, test } from 'vitest'
import { withLeader } from '../../../test/fixtures/raft/led-cluster.ts'
import { simpleMembership } from '../../core/index.ts'

// `addVoter` first makes a node a learner, and lists it as `joining`. The leader promotes it once it has caught up
// (Ongaro §4.2.1).
//
// `withLeader(members)` starts a simulated cluster that a leads, with a no-op at index 1. `world.add` creates a node
// with an empty disk, which is not a member until a change adds it. An accepted change returns the `index` of its
// entry. `partition(group)` isolates every member outside the group. `run(ms)` lets time pass; the election timeout is
// 1,000 ms.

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

test('the leader forgets the progress of a member that is removed and added again', () => {
  const world = withLeader(['a', 'b', 'c'])

  world.propose('a', 1)
  world.run(500)
  expect(world.state('a').progress['c']).toMatchObject({ mode: 'replicate', matchIndex: 2 })

  world.crash('c')
  world.change('a', { type: 'remove', id: 'c' })
  world.run(200)
  // The leader still tracks c, to tell it of its removal.
  expect(world.raft('a').status.removedPeers).toEqual(['c'])

  // c returns with an empty disk. Its term starts at 0 again, which the invariant "monotonicity" would report.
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
