import { describe, expect, test } from 'vitest'
import { makeLastRecordUnreadable, writeToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Appends that are repeated or lost. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `run(ms)` lets
// time pass, and `deliver()` only delivers the messages in `packets`. `cut.add('a>b')` drops those from a to b.
//
// A leader first _probes_ a follower with one append at a time. In the mode `replicate`, it sends several without
// waiting. `inflight` lists those that are not acknowledged. `reach(condition)` delivers until the condition holds.

// Goal: a late or shorter append does not truncate entries that were acknowledged since (async-raft fix 9540c904).
// Method: the test plays the leader, and repeats its first append after a later one.
describe('pitfall B3: only a conflict truncates the log', () => {
  test('a repeated old append does not truncate the entries after it', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.startAll()
    const append = { type: 'appendEntries', term: 1, leaderCommit: 0, round: 1 } as const
    const first = { ...append, prevLogIndex: 0, prevLogTerm: 0, entries: [{ term: 1 }] }
    world.raft('b').receive(first, 'a')
    world.raft('b').receive({ ...append, prevLogIndex: 1, prevLogTerm: 1, entries: [{ term: 1 }, { term: 1 }] }, 'a')

    // b has three entries now. The first append arrives again, and then a heartbeat from when the log was still empty.
    world.raft('b').receive(first, 'a')
    world.raft('b').receive({ ...append, prevLogIndex: 0, prevLogTerm: 0, entries: [] }, 'a')
    world.deliver()

    expect(world.state('b').log).toHaveLength(3)
    // Each of the four responses reports the highest index known to match, which never goes down.
    expect(world.sent('appended').map(({ matchIndex }) => matchIndex)).toEqual([1, 3, 3, 3])
    expect(world.member('b').durable.log).toHaveLength(3)
  })

  test('another command with the same index and term is a fork, and is not acknowledged', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.startAll()
    const append = {
      type: 'appendEntries',
      term: 1,
      prevLogIndex: 0,
      prevLogTerm: 0,
      leaderCommit: 0,
      round: 1,
    } as const
    const command = { origin: 'a', sequence: 1, checksum: 0, bytes: new Uint8Array() }
    world.raft('b').receive({ ...append, entries: [{ term: 1, command }] }, 'a')

    const entries = [{ term: 1, command: { ...command, sequence: 2 } }]

    expect(() => world.raft('b').receive({ ...append, entries }, 'a')).toThrow('log matching')
  })

  test('a conflict truncates the entry and all that follow it', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.startAll()
    const append = { type: 'appendEntries', leaderCommit: 0, round: 1 } as const
    const old = [{ term: 1 }, { term: 1 }, { term: 1 }]
    world.raft('b').receive({ ...append, term: 1, prevLogIndex: 0, prevLogTerm: 0, entries: old }, 'a')

    world.raft('b').receive({ ...append, term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: [{ term: 2 }] }, 'c')

    expect(world.state('b').log).toEqual([{ term: 1 }, { term: 2 }])
  })
})

// Goal: lost appends are sent again without any new command (camunda#8357, etcd's
// heartbeat_resp_recovers_from_probing). Method: links silently drop messages in each replication mode, and then only
// time passes.
describe('pitfall B12: lost appends', () => {
  /**
   * Makes the leader a send heartbeats, which stay in flight. Only then are the earlier messages delivered and
   * answered. So a response never belongs to the latest heartbeat.
   */
  function heartbeatWithSlowRoundTrip(world: World): void {
    const earlier = world.packets.splice(0)
    world.fire('a', 'heartbeat')
    const latest = world.packets
    world.packets = earlier
    world.deliver()
    world.packets = latest
  }

  test('lost appends are sent again after the follower responds to heartbeats', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.cut.add('a>b').add('a>c')
    for (let i = 1; i <= 5; i++) world.propose('a', i)
    world.deliver()
    world.heal()
    expect(world.state('a').progress['b']).toMatchObject({ mode: 'replicate', inflight: { length: 5 } })

    world.run(500)

    // The no-op and the five commands are committed.
    for (const id of ['a', 'b', 'c']) expect(world.state(id).commitIndex).toBe(6)
  })

  test('a probe that was lost is sent again', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.startAll()
    world.fire('a', 'election')
    world.reach(() => world.state('a').role === 'leader')
    world.packets = world.packets.filter(({ message }) => message.type !== 'appendEntries')
    world.deliver()
    expect(world.state('a').progress['b']).toMatchObject({ mode: 'probe', inflight: { length: 1 } })

    world.run(500)

    for (const id of ['a', 'b', 'c']) expect(world.state(id).commitIndex).toBe(1)
  })

  test('a lost probe is sent again if a round trip takes longer than the heartbeat interval', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    // a is elected again while c is down, so its probe to c is lost.
    for (const id of ['a', 'b', 'c']) world.crash(id)
    world.start('a')
    world.start('b')
    world.fire('a', 'election')
    world.deliver()
    world.start('c')
    expect(world.state('a').progress['c']).toMatchObject({ mode: 'probe', inflight: { length: 1 } })

    for (let i = 0; i < 6; i++) heartbeatWithSlowRoundTrip(world)

    // c has the no-op of a's second term.
    expect(world.state('c').commitIndex).toBe(2)
  })

  test('a later acknowledgement replaces lost ones, and no entry is sent again', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxInflightMessages: 4 } })
    world.elect('a')
    // The followers get four appends, as many as may be in flight, but their acknowledgements are lost.
    world.cut.add('b>a').add('c>a')
    for (let i = 1; i <= 4; i++) world.propose('a', i)
    world.deliver()
    world.heal()
    const appends = world.sent('appendEntries').filter(({ entries }) => entries.length > 0).length

    world.run(500)

    expect(world.state('a').commitIndex).toBe(5)
    expect(world.sent('appendEntries').filter(({ entries }) => entries.length > 0)).toHaveLength(appends)
  })

  test('a follower that lost acknowledged entries gets them again', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    for (let i = 1; i <= 3; i++) world.propose('a', i)
    world.run(500)

    // b's last journal record, which is entry 4, becomes unreadable. A synced record follows it, so the gap cannot be
    // an interrupted write.
    world.crash('b')
    makeLastRecordUnreadable(world, 'b')
    writeToDisk(world, 'b', { type: 'hardState', currentTerm: 1, votedFor: 'a' })
    world.start('b')
    expect(world.state('b').log).toHaveLength(3)

    world.run(500)

    expect(world.state('b').log).toEqual(world.state('a').log)
  })
})
