import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'
import { simpleMembership } from '../../../core/index.ts'
import { quorumReached } from '../log.ts'
import { initialState } from '../state.ts'

// Mistakes in counting acknowledgements. Pitfalls are listed by number in verify/pitfalls.md.
//
// A `World` is a simulated cluster, in which messages and disk syncs take 1 ms by default. `elect` starts it with the
// given leader, whose no-op has index 1. `run(ms)` lets time pass, `deliver()` only delivers messages, and
// `partition(['a'])` isolates a. `fire(member, timer)` expires a timer, and `reach(condition)` runs until the condition
// holds. An acknowledgement is an `appended` message, and the leader sends one to itself too.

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
    // A follower ignores candidates for a while after it has heard from a leader. End that time, its `lease`.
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
