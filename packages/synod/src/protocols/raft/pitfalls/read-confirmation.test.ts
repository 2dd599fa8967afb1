import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Before it answers a read, a leader confirms that it still leads with a _round_ of heartbeats. Rounds are numbered,
// and a follower's response (`appended`) repeats the number. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster. `elect` starts it with the given leader, whose no-op has index 1. `run(ms)` lets
// time pass, and `deliver()` only delivers messages. `read(member, readId)` begins a read, and returns whether the
// member has accepted it. The outcome appears in `happenings`, as `readable` or `unreadable`. `partition(['a'])`
// isolates a, `fire(member, timer)` expires a timer, and `reach(condition)` runs until the condition holds.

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

    // A rejection at index 0 is how a follower responds to a request from an earlier term. If it runs an older release,
    // it repeats the request's round, which may be from before a restart of the leader. 700 stands for such a round.
    // It is far beyond the current one, so a leader that believed it would confirm the read at once.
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
