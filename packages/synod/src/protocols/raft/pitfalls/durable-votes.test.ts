import { describe, expect, test } from 'vitest'
import { chaos } from '../../../../test/fixtures/raft/chaos.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'
import type { Durable } from '../messages.ts'

// A `World` is a simulated cluster. `sync` is the range of a disk sync's duration, and `run` lets time pass, both in
// milliseconds. `deliver()` only delivers messages, `sent(type)` lists those sent, and `crash` cuts the power.

// Goal: a vote or a vote request is sent only once it is on disk (Figure 2, "before responding to RPCs"). Method: a
// sync takes 50 ms, and the tests look just before and after that. The last test cuts the power and asks for the vote
// again.
describe('pitfall A1: a vote is durable before it is sent', () => {
  const voteRequest = {
    type: 'requestVote',
    term: 1,
    lastLogIndex: 0,
    lastLogTerm: 0,
    preVote: false,
    transfer: false,
  } as const

  test('a vote is not sent before it is durable', () => {
    const world = new World({ members: ['a', 'b', 'c'], sync: [50, 50] })
    world.startAll()

    world.raft('a').receive(voteRequest, 'b')
    world.run(49)
    expect(world.state('a').votedFor).toBe('b')
    expect(world.sent('vote')).toEqual([])

    world.run(2)
    expect(world.sent('vote')).toMatchObject([{ from: 'a', to: 'b', granted: true }])
  })

  test('a candidate does not ask for votes before its own is durable', () => {
    const world = new World({ members: ['a', 'b', 'c'], raft: { preVote: false }, sync: [50, 50] })
    world.startAll()

    world.fire('a', 'election')
    world.run(49)
    expect(world.sent('requestVote')).toEqual([])
    expect(world.state('a').votes).toEqual({})

    world.run(2)
    expect(world.sent('requestVote')).toHaveLength(2)
  })

  test('a vote that was sent survives a power failure', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.startAll()
    world.raft('a').receive(voteRequest, 'b')
    world.deliver()

    world.crash('a')
    world.start('a')
    world.raft('a').receive(voteRequest, 'c')
    world.deliver()

    expect(world.sent('vote')).toMatchObject([
      { to: 'b', granted: true },
      { to: 'c', granted: false },
    ])
  })
})

// Goal: term and vote are written together, and every record restores both (hashicorp/raft#661). Method: after a random
// run with elections and crashes, check that once a record has a vote, all later records of that term repeat it.
describe('pitfall A2: term and vote are one record', () => {
  test('every record repeats the vote of its term', () => {
    const seed = 5
    const { world } = chaos(seed)

    let votesCast = 0
    const kinds = new Set<Durable['type']>()
    for (const { journal } of world.members.values()) {
      const votes = new Map<number, string>()
      for (const { type, currentTerm, votedFor } of journal) {
        kinds.add(type)
        const before = votes.get(currentTerm)
        if (before !== undefined) expect(votedFor).toBe(before)
        if (votedFor !== undefined) votes.set(currentTerm, votedFor)
      }
      votesCast += votes.size
    }

    // The run was not trivial.
    expect(votesCast).toBeGreaterThan(3)
    expect(kinds).toContain('entries')
  })
})

// Goal: a vote is never erased within its term, not even when a leader steps down (hazelcast#16643). Method: a leader
// resigns, and another member asks for its vote in the same term.
describe('pitfall A3: a vote survives its term', () => {
  test('a leader that steps down does not vote a second time in its term', () => {
    const world = new World({ members: ['a', 'b', 'c'] })
    world.elect('a')
    const { currentTerm: term } = world.state('a')

    world.raft('a').resign()
    expect(world.state('a')).toMatchObject({ role: 'follower', currentTerm: term, votedFor: 'a', leader: undefined })

    // b's log is longer than a's, so only the earlier vote stands in its way.
    const request = {
      type: 'requestVote',
      term,
      lastLogIndex: 9,
      lastLogTerm: term,
      preVote: false,
      transfer: false,
    } as const
    world.raft('a').receive(request, 'b')
    world.deliver()

    expect(world.sent('vote').at(-1)).toMatchObject({ from: 'a', to: 'b', granted: false })
  })
})

// Goal: entries are never durable without the term in which they were accepted (openraft's io_ordering.md). Method: a
// follower accepts entries of a later term; whichever part of its journal survives, no entry has a later term than the
// member.
describe('pitfall A4: the term is durable before its entries', () => {
  test("no power failure leaves an entry whose term is later than the member's", () => {
    // `keep` is the number of unsynced records that survive.
    const keepAll = 3
    for (let keep = 0; keep <= keepAll; keep++) {
      const world = new World({ members: ['a', 'b', 'c'], sync: [1000, 1000] })
      world.startAll()
      const entries = [{ term: 5 }]
      const append = { type: 'appendEntries', prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, round: 1 } as const
      world.raft('a').receive({ ...append, term: 5, entries }, 'b')
      expect(world.sent('appended')).toEqual([])

      world.crash('a', keep)
      world.start('a')

      const { log, currentTerm } = world.state('a')
      expect(log.every(({ term }) => term <= currentTerm)).toBe(true)
      if (keep === keepAll) expect(log).toEqual(entries)
    }
  })
})
