import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { present, simpleMembership } from '../../../core/index.ts'

// Mistakes in offering and installing snapshots. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `compact(id)`
// takes a snapshot and drops the entries that it covers. `run(ms)` lets time pass, and `deliver()` only delivers
// messages. `propose('a', 1)` proposes the command `a1` at member a.

// Goal: snapshots in quick succession leave a follower with the newest state, from which it continues (etcd#18055).
// Method: two snapshots arrive in either order, and repeatedly. The second test checks which snapshot the leader
// offers.
describe('pitfall F3: two snapshots in quick succession', () => {
  const membership = simpleMembership(['a', 'b', 'c'])

  const orders = [{ order: [5, 8] }, { order: [8, 5] }, { order: [5, 5, 8, 8] }, { order: [8, 5, 8] }]

  test.each(orders)('snapshots at the indexes $order leave the newest state', ({ order }) => {
    const world = new World({ members: ['a', 'b', 'c'] })
    // A message only names a snapshot. The receiver finds its contents in `world.snapshots`.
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
    const append = {
      type: 'appendEntries',
      term: 1,
      prevLogIndex: 7,
      prevLogTerm: 1,
      leaderCommit: 9,
      round: 2,
    } as const
    world.raft('c').receive({ ...append, entries }, 'a')
    expect(world.member('c').machine.applied).toBe(9)

    world.deliver()
    world.crash('c')
    world.start('c')
    // A restart forgets that entry 9 was committed, but keeps the snapshot and that entry.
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

    // The snapshot is at index 4, after the no-op and three commands. c never receives it, because the link from a to c
    // stays cut. The test responds to heartbeats in c's name, so that the leader regards c as active, notices that its
    // appends were lost, and offers the snapshot.
    world.cut.delete('c>a')
    world.cut.add('a>c')
    const { currentTerm: term } = world.state('a')
    for (let i = 0; i < 3; i++) {
      world.fire('a', 'heartbeat')
      const { round } = world.state('a')
      world.raft('a').receive({ type: 'appended', term, matchIndex: 1, rejection: undefined, round }, 'c')
    }
    expect(world.state('a').progress['c']).toMatchObject({ mode: 'snapshot', snapshot: { index: 4 } })

    // After one newer snapshot the offer stands, so that a download can finish. After the second it is replaced, so
    // that a slow follower cannot block compaction.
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
})

// Goal: a member decides no index that an installed snapshot covers, and reports the snapshot so that its host can
// respond to waiting clients (openraft#1761). Method: a leader is cut off with an uncommitted command, and later gets a
// snapshot that covers that index.
describe('pitfall F4: decisions below a snapshot', () => {
  test('a snapshot is installed once, and decisions continue after it', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a'], ['b', 'c'])
    world.propose('a', 1)
    world.run(5000)

    const leader = present(world.leader(), 'there is a leader')
    for (let i = 2; i <= 5; i++) world.propose(leader, i)
    world.deliver()
    world.compact(leader)

    const before = world.happenings.length
    world.heal()
    world.run(2000)
    world.propose(leader, 6)
    world.deliver()

    const eventsAtA = world.happenings
      .slice(before)
      .filter((happening) => 'node' in happening && happening.node === 'a')
    const outcomes = eventsAtA.filter(({ type }) => type === 'installed' || type === 'decided')
    expect(outcomes.map(({ type }) => type)).toEqual(['installed', 'decided'])
    expect(world.member('a').machine.commands).toEqual([2, 3, 4, 5, 6].map((i) => `${leader}${i}`))
  })
})
