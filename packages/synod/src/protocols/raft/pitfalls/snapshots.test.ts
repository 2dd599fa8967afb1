import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { present, simpleMembership } from '../../../core/index.ts'

// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `compact(id)`
// takes a snapshot and drops the entries that it covers. `run(ms)` lets time pass, and `deliver()` only delivers the
// messages in `packets`. `propose('a', 1)` proposes the command `a1` at member a.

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
      const world = new World({ members: ['a', 'b', 'c'], raft: { maxMessageBytes: 64 } })
      world.elect('a')
      for (const id of ['d', 'e']) {
        world.add(id)
        world.change('a', { type: 'addLearner', id, contact: id })
        world.deliver()
      }
      world.start('d')
      world.run(500)

      expect(world.change('a', { type: 'promote', id: 'd' }, { type: 'demote', id: 'b' })).toEqual({ index: 4 })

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

// Goal: the leader keeps the entries after a snapshot that a follower is fetching (hashicorp#212), but a follower that
// is down does not block compaction forever. Method: compact again while a snapshot is in flight.
describe('pitfall F2: compaction keeps what a snapshot needs', () => {
  /** A cluster whose leader has just offered a snapshot to c. */
  function withSnapshotInFlight(): World {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a', 'b'], ['c'])
    for (let i = 1; i <= 5; i++) world.propose('a', i)
    world.deliver()
    world.compact('a')

    // It takes two heartbeats for the leader to conclude that its appends to c were lost.
    world.heal()
    world.fire('a', 'heartbeat')
    world.deliver()
    world.fire('a', 'heartbeat')
    world.reach(() => world.sent('installSnapshot').length > 0)
    return world
  }

  test('the entries after a snapshot that is in flight are kept', () => {
    const world = withSnapshotInFlight()
    const [offered] = world.sent('installSnapshot')
    // Hold the snapshot back while the leader compacts again.
    const held = world.packets.filter(({ message }) => message.type === 'installSnapshot')
    world.packets = world.packets.filter((packet) => !held.includes(packet))

    for (let i = 6; i <= 9; i++) world.propose('a', i)
    world.deliver()
    world.compact('a')
    expect(world.state('a').compacted.index).toBe(offered?.snapshot.index)

    world.packets.push(...held)
    world.deliver()
    expect(world.state('c').commitIndex).toBe(10)
    expect(world.happenings.filter(({ type }) => type === 'installed')).toHaveLength(1)
  })

  test('a follower that is down does not keep the log from being compacted', () => {
    const world = withSnapshotInFlight()
    world.crash('c')
    world.run(3000)

    for (let i = 6; i <= 9; i++) world.propose('a', i)
    world.deliver()
    world.compact('a')
    expect(world.state('a').compacted.index).toBe(10)

    world.start('c')
    world.run(1000)
    expect(world.state('c').commitIndex).toBe(10)
  })
})

// Goal: snapshots in quick succession leave a follower with the newest state, from which it continues (etcd#18055).
// Method: two snapshots arrive in either order, and repeatedly. The second test checks which snapshot the leader
// offers.
describe('pitfall F3: two snapshots in quick succession', () => {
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

    // After one newer snapshot, the offer stands. After the second, it is replaced.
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
