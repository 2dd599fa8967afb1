import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { present } from '../../../core/index.ts'

// A `World` is a simulated cluster, which the tests drive with these methods:
//
// - `elect` starts it with the given leader. A new leader appends a no-op, and this first one has index 1.
// - `run(ms)` lets time pass. `deliver()` only delivers the messages in `packets`, and `reach(condition)` stops doing
//   so once the condition holds. `fire(member, timer)` makes a timer expire.
// - `propose(member, n)` proposes the command n.
// - `read(member, readId)` begins a read, and returns whether the member has accepted it. The outcome appears in
//   `happenings`, as `unreadable`, or as `readable` with the index that must be applied before the read is served.
//
// Before it answers a read, a leader confirms that it still leads with a _round_ of heartbeats. Rounds are numbered,
// and a follower's response (`appended`) repeats the number.

// Goal: a leader answers no read before an entry of its term is committed (Ongaro §6.4; redisraft#22).
// Method: a new leader that does not yet know that its predecessor's command is committed is asked at once.
describe('pitfall D1: no read before the no-op', () => {
  test('a read at a new leader waits, and then covers what the previous leader had committed', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    // a commits a command at index 2. The link from a to c is cut, so only b receives it.
    world.cut.add('a>c')
    world.propose('a', 1)
    world.reach(() => world.state('a').commitIndex >= 2)
    // b has the command, and has not been told that it is decided.
    world.packets = []

    world.crash('a')
    // Once their leases end, b and c consider candidates again.
    world.fire('b', 'lease')
    world.fire('c', 'lease')
    world.fire('b', 'election')
    world.reach(() => world.state('b').role === 'leader')
    expect(world.state('b').commitIndex).toBe(1)

    expect(world.read('b', 7)).toBe(true)
    expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([])

    // The read is released once b's own no-op, at index 3, is committed.
    world.deliver()
    expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([
      { type: 'readable', node: 'b', id: 7, index: 3 },
    ])
  })

  test("responses to heartbeats do not release a read until an entry of the leader's term is committed", () => {
    const world = new World({ members: ['a', 'b', 'c'] })

    // Every member starts with one entry of term 1 on its disk, so the leader's no-op will have index 2.
    for (const member of world.members.values()) {
      member.journal.push({
        type: 'entries',
        currentTerm: 1,
        votedFor: undefined,
        prevIndex: 0,
        prevTerm: 0,
        entries: [{ term: 1 }],
      })
      member.synced = member.journal.length
    }

    world.startAll()
    world.fire('a', 'election')
    world.reach(() => world.state('a').role === 'leader')
    // Lose the appends with the leader's no-op.
    world.packets = world.packets.filter(({ message }) => message.type !== 'appendEntries')

    world.read('a', 1)
    world.fire('a', 'heartbeat')
    world.deliver()

    // b has confirmed the round, which would otherwise be enough.
    expect(world.state('a').progress['b']).toMatchObject({ round: world.state('a').round })
    expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([])

    // In time, the leader sends its no-op again.
    world.run(500)
    expect(world.happenings.filter(({ type }) => type === 'readable')).toEqual([
      { type: 'readable', node: 'a', id: 1, index: 2 },
    ])
  })
})

// Goal: only responses to messages that were sent after a read arrived can confirm it (etcd#20418). Method: the tests
// replay old responses, depose a leader unnoticed, and reuse a read ID.
describe('pitfall D2: leadership is confirmed after the read arrives', () => {
  const answeredReads = (world: World): unknown[] => world.happenings.filter(({ type }) => type === 'readable')

  test('responses to an earlier round do not confirm a read', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    const { currentTerm: term, round } = world.state('a')
    world.partition(['a'])
    world.read('a', 1)

    for (const from of ['b', 'c']) {
      world.raft('a').receive({ type: 'appended', term, matchIndex: 1, rejection: undefined, round }, from)
    }
    expect(answeredReads(world)).toEqual([])

    world.raft('a').receive({ type: 'appended', term, matchIndex: 1, rejection: undefined, round: round + 1 }, 'b')
    expect(answeredReads(world)).toHaveLength(1)
  })

  test('the rejection of a request from an earlier term confirms nothing, whichever round it names', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a'])
    const { currentTerm: term } = world.state('a')

    // A follower that runs an older release repeats the request's round, which may be from before a restart of the
    // leader. 700 stands for such a round, far beyond the current one.
    const rejection = { prevLogIndex: 0, conflictTerm: undefined, conflictIndex: 1 }
    world.raft('a').receive({ type: 'appended', term, matchIndex: 0, rejection, round: 700 }, 'b')
    world.read('a', 1)

    expect(answeredReads(world)).toEqual([])
  })

  test('a follower does not repeat the round of a request from an earlier term', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    const heartbeat = { type: 'appendEntries', prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 } as const

    // The current term is 1, so the response must have the round 0 in place of 700.
    world.raft('b').receive({ ...heartbeat, term: 0, round: 700 }, 'a')

    expect(world.sent('appended').at(-1)).toMatchObject({ from: 'b', term: 1, round: 0 })
  })

  test('a deposed leader never answers a read, and reports it as failed', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')

    // b takes over and commits a command, while a is cut off.
    world.partition(['a'], ['b', 'c'])
    world.run(1500)
    world.fire('b', 'election')
    world.deliver()
    world.propose('b', 1)
    world.deliver()

    expect(world.read('a', 1)).toBe(true)
    world.run(5000)

    expect(answeredReads(world)).toEqual([])
    expect(world.happenings).toContainEqual({ type: 'unreadable', node: 'a', id: 1 })
  })

  test('reads that arrive during a round share the next one', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    const { round } = world.state('a')

    for (const id of [1, 2, 3, 4]) world.read('a', id)
    world.deliver()

    expect(answeredReads(world)).toHaveLength(4)
    // One round for the first read, and one for the other three.
    expect(world.state('a').round).toBe(round + 2)
  })

  test('a single member answers a read once an entry of its term is committed', () => {
    const world = new World({ members: ['a'] })
    world.startAll()
    world.reach(() => world.state('a').role === 'leader')

    world.read('a', 1)
    expect(answeredReads(world)).toEqual([])

    world.deliver()
    expect(answeredReads(world)).toEqual([{ type: 'readable', node: 'a', id: 1, index: 1 }])
  })

  test('reusing a read ID fails an assertion', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.partition(['a'])
    world.read('a', 1)

    expect(() => world.read('a', 1)).toThrow('the id of a read is never used twice')
  })
})

// Goal: nothing can go wrong between the check that a member leads and its answer (hashicorp/raft#603). The index of a
// read is fixed when it arrives, leadership is confirmed for a round that begins after that, and a member that was
// deposed meanwhile does not answer.
describe('pitfall D3: a read is pinned and confirmed', () => {
  test('a leader that does not know that it was deposed never answers a read', () => {
    // Without `checkQuorum`, a leader that is cut off does not step down by itself.
    const world = new World({ members: ['a', 'b', 'c'], raft: { checkQuorum: false } })
    world.elect('a')
    world.propose('a', 1)
    world.deliver()

    world.partition(['a'], ['b', 'c'])
    world.run(5000)
    const next = present(world.leader(), 'there is a leader')
    expect(next).not.toBe('a')

    world.propose(next, 2)
    world.deliver()
    expect(world.state('a').role).toBe('leader')

    expect(world.read('a', 1)).toBe(true)

    world.heal()
    world.run(1000)

    const outcomes = world.happenings.filter(({ type }) => type === 'readable' || type === 'unreadable')
    expect(outcomes).toEqual([{ type: 'unreadable', node: 'a', id: 1 }])
  })

  test("a commit after a read's arrival does not move its read index", () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    world.propose('a', 1)
    world.deliver()
    const { commitIndex } = world.state('a')

    world.read('a', 1)
    world.propose('a', 2)
    world.deliver()

    expect(world.state('a').commitIndex).toBe(commitIndex + 1)
    expect(world.happenings.filter(({ type }) => type === 'readable')).toMatchObject([{ id: 1, index: commitIndex }])
  })
})

// Goal: a read waits for everything that was committed when it began. Method: alternate writes and reads, with random
// delays. Each read index must reach the leader's commit index at the start of that read.
describe('pitfall D4: the read index covers what was decided', () => {
  test('a read waits for everything that was decided before it', () => {
    const world = new World({ members: ['a', 'b', 'c'], delay: [1, 10], sync: [1, 10] })
    world.elect('a')

    const commitIndexAtStart: number[] = []
    for (let i = 1; i <= 50; i++) {
      world.propose('a', i)
      commitIndexAtStart[i] = world.state('a').commitIndex
      world.read('a', i)
      world.run(7)
    }
    world.run(1000)

    const answers = world.happenings.filter((happening) => happening.type === 'readable')
    expect(answers).toHaveLength(50)
    for (const { id, index } of answers) expect(index).toBeGreaterThanOrEqual(commitIndexAtStart[id] ?? Infinity)
  })
})
