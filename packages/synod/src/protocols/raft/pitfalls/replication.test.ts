import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `run(ms)` lets
// time pass, and `deliver()` only delivers the messages in `packets`. `cut.add('a>b')` drops those from a to b.
// `propose(id, number, bytes)` returns whether the member accepted the command, which counts as its bytes plus 64.
//
// A leader first _probes_ a follower with one append at a time. In the mode `replicate`, it sends as many as the
// follower's _window_ allows. `inflight` lists those that are not acknowledged.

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

    world.raft('b').receive(first, 'a')
    world.raft('b').receive({ ...append, prevLogIndex: 0, prevLogTerm: 0, entries: [] }, 'a')
    world.deliver()

    expect(world.state('b').log).toHaveLength(3)
    // Each of the four responses reports the highest index known to match, which never goes down.
    expect(world.sent('appended').map(({ matchIndex }) => matchIndex)).toEqual([1, 3, 3, 3])
    expect(world.member('b').durable.log).toHaveLength(3)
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
  test('lost appends are sent again after the follower responds to heartbeats', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.cut.add('a>b').add('a>c')
    for (let i = 1; i <= 5; i++) world.propose('a', i)
    world.deliver()
    world.heal()
    expect(world.state('a').progress['b']).toMatchObject({ mode: 'replicate', inflight: { length: 5 } })

    world.run(500)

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

    // Each heartbeat is delivered only after the next one was sent.
    for (let i = 0; i < 6; i++) {
      const earlier = world.packets.splice(0)
      world.fire('a', 'heartbeat')
      const latest = world.packets
      world.packets = earlier
      world.deliver()
      world.packets = latest
    }

    expect(world.state('c').commitIndex).toBe(2)
  })

  test('a later acknowledgement replaces lost ones, and no entry is sent again', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxInflightMessages: 4 } })
    world.elect('a')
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
    const { journal } = world.member('b')
    world.crash('b')
    world.member('b').unreadable.add(journal.length - 1)
    journal.push({ type: 'hardState', currentTerm: 1, votedFor: 'a' })
    world.member('b').synced = journal.length
    world.start('b')
    expect(world.state('b').log).toHaveLength(3)

    world.run(500)

    expect(world.state('b').log).toEqual(world.state('a').log)
  })
})

// Goal: a leader without a quorum does not fill its disk (etcd's TestRawNodeBoundedLogGrowthWithPartition).
// Method: propose commands of 100 bytes, and one oversized command, with `maxUncommittedBytes` at 1,000.
describe('pitfall B13: the uncommitted tail is bounded', () => {
  test('a leader that cannot commit rejects commands beyond the limit, and accepts them again afterwards', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxUncommittedBytes: 1000, checkQuorum: false } })
    world.elect('a')
    world.partition(['a'])

    let accepted = 0
    while (accepted < 1000 && world.propose('a', accepted + 1, 100)) accepted++
    // Six commands of 164 bytes fit into the limit.
    expect(accepted).toBe(6)
    expect(world.state('a').log).toHaveLength(7)

    world.heal()
    world.run(1000)
    expect(world.state('a')).toMatchObject({ commitIndex: 7, uncommittedBytes: 0 })
    expect(world.propose('a', 100, 100)).toBe(true)
  })

  test('one command of any size is accepted if everything is committed', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxUncommittedBytes: 1000 } })
    world.elect('a')

    expect(world.propose('a', 1, 5000)).toBe(true)
    expect(world.propose('a', 2, 1)).toBe(false)

    world.deliver()
    expect(world.propose('a', 2, 1)).toBe(true)
  })
})

// Goal: a follower that accepts nothing costs a bounded number of messages and bytes, and does not slow down the others
// (openraft#1810). Method: c answers no message while a and b decide a thousand commands.
describe('pitfall B14: a hung follower is not flooded', () => {
  test.each([
    { raft: { maxInflightMessages: 8 }, messages: 8 },
    // The seventh append of 164 bytes is the first to reach the limit.
    { raft: { maxInflightBytes: 1000 }, messages: 7 },
  ])('a follower that does not respond gets no more appends than its window allows: $raft', ({ raft, messages }) => {
    const world = new World({ members: ['a', 'b', 'c'], raft })
    world.elect('a')
    world.cut.add('c>a')
    const appendsToC = (): number => world.sent('appendEntries').filter(({ to }) => to === 'c').length
    const before = appendsToC()

    for (let i = 1; i <= 1000; i++) {
      world.propose('a', i, 100)
      world.deliver()
    }

    expect(world.state('b').commitIndex).toBe(1001)
    expect(appendsToC() - before).toBe(messages)
  })

  test('one append carries as many entries as fit, and at least one', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { maxMessageBytes: 500 } })
    world.elect('a')
    world.cut.add('a>c')
    for (let i = 1; i <= 9; i++) world.propose('a', i, 100)
    world.propose('a', 10, 2000)
    world.deliver()

    world.heal()
    const before = world.sent('appendEntries').length
    world.run(1000)

    const appends = world.sent('appendEntries').slice(before)
    const sizes = appends.filter(({ to }) => to === 'c').map(({ entries }) => entries.length)
    // Three small commands fit into 500 bytes, and the oversized one goes alone.
    expect(sizes.filter((size) => size > 0)).toEqual([3, 3, 3, 1])
    expect(world.state('c').commitIndex).toBe(11)
  })
})
