import { expect, test } from 'vitest'
import { simpleMembership } from '../../../core/index.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: snapshots in quick succession leave a follower with the newest state, from which it continues (etcd#18055).
// Method: two snapshots arrive in either order, and repeatedly. The second test checks which snapshot the leader
// offers.
const membership = simpleMembership(['a', 'b', 'c'])

test.each([[[5, 8]], [[8, 5]], [[5, 5, 8, 8]], [[8, 5, 8]]])('snapshots at %j leave the newest state', (order) => {
  const world = new World({ members: ['a', 'b', 'c'] })
  for (const index of [5, 8]) {
    world.snapshots.set(index, { applied: index, commands: Array.from({ length: index }, (_, i) => `x${i}`) })
  }
  world.startAll()

  for (const index of order) {
    const snapshot = { index, term: 1, membership }
    world.raft('c').receive({ type: 'installSnapshot', term: 1, snapshot, round: 1 }, 'a')
  }
  expect(world.state('c')).toMatchObject({ commitIndex: 8, compacted: { index: 8, term: 1 }, log: [] })
  expect(world.member('c').machine.applied).toBe(8)

  // An append that overlaps the snapshot continues the log.
  const entries = [{ term: 1 }, { term: 1 }]
  const append = { type: 'appendEntries', term: 1, prevLogIndex: 7, prevLogTerm: 1, leaderCommit: 9, round: 2 } as const
  world.raft('c').receive({ ...append, entries }, 'a')
  expect(world.member('c').machine.applied).toBe(9)

  world.deliver()
  world.crash('c')
  world.start('c')
  expect(world.state('c')).toMatchObject({ commitIndex: 8, log: [{ term: 1 }] })
})

test('a leader keeps offering a snapshot until it has taken two newer ones', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.partition(['a', 'b'], ['c'])
  for (let i = 1; i <= 3; i++) {
    world.propose('a', i)
    world.deliver()
  }
  world.compact('a')

  // c seems to respond, but never receives the snapshot.
  world.cut.delete('c>a')
  world.cut.add('a>c')
  const { currentTerm: term } = world.state('a')
  for (let i = 0; i < 3; i++) {
    world.fire('a', 'heartbeat')
    const { round } = world.state('a')
    world.raft('a').receive({ type: 'appended', term, matchIndex: 1, rejection: undefined, round }, 'c')
  }
  expect(world.state('a').progress['c']).toMatchObject({ mode: 'snapshot', snapshot: { index: 4 } })

  world.propose('a', 4)
  world.deliver()
  world.compact('a')
  expect(world.state('a').progress['c']).toMatchObject({ snapshot: { index: 4 } })

  world.propose('a', 5)
  world.deliver()
  world.compact('a')
  expect(world.state('a').progress['c']).toMatchObject({ snapshot: { index: 6 } })
  expect(world.state('a').compacted.index).toBe(6)
})
