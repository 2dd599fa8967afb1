import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { simpleMembership } from '../../../core/index.ts'
import { commandOf } from '../../../lab/log-engine/suite/engine-world.ts'
import { quorumReached } from '../log.ts'
import { initialState } from '../state.ts'

// A `World` is a simulated cluster, in which messages and disk syncs take 1 ms by default. Its main methods:
//
// - `elect(id)` starts the cluster with this leader, whose first entry, a no-op, has index 1.
// - `run(ms)` lets time pass. `deliver()` delivers all messages, and `reach(condition)` does so until the condition
//   holds. Neither of those two fires a timer, and `fire(id, timer)` fires one.
// - `propose(id, number)` proposes a numbered command, and `partition(['a'])` isolates a.
//
// A follower's acknowledgement is an `appended` message, whose `matchIndex` is the last entry that it shares with the
// leader. Pitfalls are listed by number in verify/pitfalls.md.

// Goal: an entry of an older term is not committed just because a majority has it (§5.4.2, Figure 8; see also
// testdata/figure-8.txt). Method: a and b have two old entries, and a becomes the leader. The test then sends b's
// acknowledgements by hand.
describe('pitfall B1: entries of an older term', () => {
  test('a majority that has an entry of an older term does not commit it', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { preVote: false } })
    for (const id of ['a', 'b']) {
      world.member(id).journal.push({
        type: 'entries',
        currentTerm: 2,
        votedFor: undefined,
        prevIndex: 0,
        prevTerm: 0,
        entries: [{ term: 1 }, { term: 2 }],
      })
      // The whole journal is on disk, so the member starts with these entries.
      world.member(id).synced = world.member(id).journal.length
    }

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

// Goal: no follower counts twice, nor for what it acknowledged to an earlier leader (etcd's
// TestLeaderMsgAppSelfAckAfterTermChange). Method: acknowledgements are repeated, and replayed from the term before.
describe('pitfall B5: acknowledgements that do not count', () => {
  test('a repeated acknowledgement counts once', () => {
    const world = new World({ members: ['a', 'b', 'c', 'd', 'e'] })
    world.elect('a')
    world.partition(['a'])
    world.propose('a', 1)
    world.deliver()

    // The command has index 2. Three of the five members must have it, but only a and b will.
    const { currentTerm: term, round, commitIndex } = world.state('a')
    const ack = { type: 'appended', term, matchIndex: 2, rejection: undefined, round } as const
    world.raft('a').receive(ack, 'b')
    world.raft('a').receive(ack, 'b')

    expect(world.state('a').commitIndex).toBe(commitIndex)
  })

  test('a leader that is elected again ignores acknowledgements from its earlier term', () => {
    // Each disk sync takes 20 ms.
    const world = new World({ members: ['a', 'b', 'c'], sync: [20, 20] })
    world.elect('a')
    world.partition(['a'])

    // The term ends while this entry, and the leader's acknowledgement to itself, still wait for the disk.
    world.propose('a', 1)
    const { currentTerm: old, round } = world.state('a')
    world.raft('a').resign()

    world.heal()
    // Once their leases end, b and c consider candidates again.
    for (const id of ['b', 'c']) world.fire(id, 'lease')
    world.fire('a', 'election')
    world.reach(() => world.state('a').role === 'leader')
    expect(world.state('a').currentTerm).toBeGreaterThan(old)

    // Deliver acknowledgements from the old term, including the leader's own. None of them may count.
    for (const id of ['a', 'b', 'c']) {
      world.raft('a').receive({ type: 'appended', term: old, matchIndex: 2, rejection: undefined, round }, id)
    }

    expect(Object.values(world.state('a').progress).map(({ matchIndex }) => matchIndex)).toEqual([0, 0, 0])
  })

  test('a leader does not count an entry that is not on its own disk', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    // Each sync of the leader's disk takes 50 ms. With c cut off, a quorum needs both a and b.
    world.syncOf.set('a', [50, 50])
    world.partition(['a', 'b'], ['c'])

    world.propose('a', 1)
    world.run(49)
    expect(world.state('a')).toMatchObject({ commitIndex: 1, progress: { a: { matchIndex: 1 }, b: { matchIndex: 2 } } })

    world.run(2)
    expect(world.state('a').commitIndex).toBe(2)
  })

  test("the followers can commit an entry before it is on the leader's slow disk", () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    // Each sync of the leader's disk takes 50 ms.
    world.syncOf.set('a', [50, 50])

    world.propose('a', 1)
    world.run(10)

    expect(world.state('a').commitIndex).toBe(2)
  })
})

// Goal: the index that a quorum has reached does not depend on the order of the members (openraft#1802). Method:
// compare it with the definition, for random acknowledgements in random order. Their numbers of digits differ, which
// exposes a sort by text.
describe('pitfall B6: acknowledgements in any order', () => {
  test('the index that a quorum has reached does not depend on the order of the members', () => {
    fc.assert(
      fc.property(
        fc.array(fc.integer({ min: 0, max: 2000 }), { minLength: 1, maxLength: 9 }),
        fc.infiniteStream(fc.nat()),
        (indexes, randomRanks) => {
          // Each member has acknowledged one of the indexes. Sorting by a random rank shuffles the members.
          const ranked = indexes.map((index, i) => ({ id: `m${i}`, index, rank: randomRanks.next().value ?? 0 }))
          const shuffled = ranked.toSorted((a, b) => a.rank - b.rank)
          const acknowledged = Object.fromEntries(shuffled.map(({ id, index }) => [id, index]))

          const state = initialState()
          state.memberships = [
            { index: 0, membership: { ...simpleMembership([]), voters: shuffled.map(({ id }) => id) } },
          ]

          const majority = Math.floor(indexes.length / 2) + 1
          const isOnMajority = (index: number): boolean => indexes.filter((other) => other >= index).length >= majority
          const expected = Math.max(0, ...indexes.filter(isOnMajority))

          expect(quorumReached(state, (voter) => acknowledged[voter])).toBe(expected)
        },
      ),
    )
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
