import { describe, expect, test } from 'vitest'
import { writeLogToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { commandOf } from '../../../../test/engine-suite/engine-world.ts'

// Mistakes in choosing the commit index. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster, in which messages and disk syncs take 1 ms. `run(ms)` lets time pass. `deliver()`
// delivers all messages, and `reach(condition)` does so until the condition holds. Neither of those two fires a timer.
// A follower acknowledges with an `appended` message, whose `matchIndex` is the last entry that it shares with the
// leader.

// Goal: an entry of an older term is not committed just because a majority has it (§5.4.2, Figure 8; see also
// testdata/figure-8.txt). Method: a and b have two old entries, and a becomes the leader. The test then sends b's
// acknowledgements by hand.
describe('pitfall B1: entries of an older term', () => {
  test('a majority that has an entry of an older term does not commit it', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { preVote: false } })
    for (const id of ['a', 'b']) writeLogToDisk(world, id, { currentTerm: 2, entryTerms: [1, 2] })

    world.startAll()
    world.fire('a', 'election')
    world.reach(() => world.state('a').role === 'leader')

    // Isolate the new leader before its no-op reaches anyone. Its only acknowledgements from b are then the ones below.
    world.partition(['a'])
    world.deliver()
    const { currentTerm: term } = world.state('a')

    // b has the old entries, but not the leader's no-op at index 3.
    world.raft('a').receive({ type: 'appended', term, matchIndex: 2, rejection: undefined, round: 1 }, 'b')
    expect(world.state('a')).toMatchObject({ role: 'leader', commitIndex: 0 })

    // Once b has the no-op too, that commits all three entries.
    world.raft('a').receive({ type: 'appended', term, matchIndex: 3, rejection: undefined, round: 1 }, 'b')
    expect(world.state('a').commitIndex).toBe(3)
  })
})

// Goal: a follower commits only as far as its log is known to match the leader's (etcd's
// TestLogReplicationWithReorderedMessage). Method: b has three entries from the old leader a. The new leader c shares
// only the first one, and its heartbeat arrives before its entries.
describe('pitfall B4: only verified entries are committed', () => {
  test("a heartbeat does not commit a dead leader's entries", () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.startAll()
    const old = [{ term: 1 }, { term: 1 }, { term: 1 }]
    const append = { type: 'appendEntries', round: 1 } as const
    world.raft('b').receive({ ...append, term: 1, prevLogIndex: 0, prevLogTerm: 0, entries: old, leaderCommit: 0 }, 'a')

    // c has committed index 3, but b's log is known to match c's only up to index 1.
    world.raft('b').receive({ ...append, term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: [], leaderCommit: 3 }, 'c')
    expect(world.state('b').commitIndex).toBe(1)

    // c replaces the other two entries.
    const entries = [{ term: 2 }, { term: 2 }]
    world.raft('b').receive({ ...append, term: 2, prevLogIndex: 1, prevLogTerm: 1, entries, leaderCommit: 2 }, 'c')
    expect(world.state('b').commitIndex).toBe(2)

    // A commit index beyond b's log commits only what b has.
    world.raft('b').receive({ ...append, term: 2, prevLogIndex: 3, prevLogTerm: 2, entries: [], leaderCommit: 9 }, 'c')
    expect(world.state('b').commitIndex).toBe(3)
  })
})

// Goal: a follower with a waiting client learns of the commit at once (etcd's sentCommit). A heartbeat may overtake the
// entries, and the follower then cannot use its commit index. So the leader must not regard the commit as announced.
// Method: entries to b take 10 ms longer than heartbeats. A read makes the leader send a heartbeat in that time, and b
// must still commit long before the next regular one.
//
// "Own" marks a past bug of Synod itself, which has no number in the list of pitfalls.
describe('pitfall own: announcing a commit', () => {
  test('a heartbeat that overtakes the entries does not delay their commit on a member with a waiting client', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { heartbeatInterval: 100 } })
    world.elect('a')
    world.run(250)
    // `slow` returns a message's extra delay.
    world.slow = ({ to, message }) =>
      to === 'b' && message.type === 'appendEntries' && message.entries.length > 0 ? 10 : 0

    const before = world.now
    // The command comes from a client of b, so b waits for its commit.
    world.raft('a').propose(commandOf('b', 7))
    const { commitIndex } = world.state('a')
    world.reach(() => world.state('a').commitIndex > commitIndex)
    world.read('a', 1)
    world.reach(() => world.state('b').commitIndex > commitIndex)

    expect(world.now - before).toBeLessThan(20)
  })
})
