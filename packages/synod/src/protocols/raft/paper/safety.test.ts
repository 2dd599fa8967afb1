import { describe, expect, test } from 'vitest'
import {
  abc,
  acknowledgement,
  follower,
  leader,
  sendToA,
  voteRequestInTerm,
} from '../../../../test/fixtures/raft/made-up-peers.ts'
import { simpleMembership } from '../../../core/index.ts'

// The rules in §5.4 of the Raft paper hold. The names in parentheses are those of etcd's raft_paper_test.go.
//
// Only member a runs, in the role that `follower` or `leader` gives it. The tests play its peers with
// `sendToA(world, message, from)`, which returns a's responses. A log is given as the list of its entries' terms, and a
// new leader appends a no-op of its own term.

describe('§5.4 safety', () => {
  test.each([
    { log: [], term: 1 },
    { log: [1], term: 2 },
    { log: [1, 2], term: 3 },
  ])('a candidate with the log $log asks in term $term, and says how its log ends (VoteRequest)', ({ log, term }) => {
    const world = follower({ log })

    world.fire('a', 'election')
    world.deliver()

    expect(world.sent('requestVote')).toMatchObject([
      { to: 'b', term, lastLogIndex: log.length, lastLogTerm: log.at(-1) ?? 0 },
      { to: 'c', term, lastLogIndex: log.length, lastLogTerm: log.at(-1) ?? 0 },
    ])
  })

  test.each([
    // With the same last term, the candidate's log must be at least as long as the voter's.
    { log: [1], lastLogIndex: 1, lastLogTerm: 1, granted: true },
    { log: [1], lastLogIndex: 2, lastLogTerm: 1, granted: true },
    { log: [1, 1], lastLogIndex: 1, lastLogTerm: 1, granted: false },
    // A later last term always wins.
    { log: [1], lastLogIndex: 1, lastLogTerm: 2, granted: true },
    { log: [1], lastLogIndex: 2, lastLogTerm: 2, granted: true },
    { log: [1, 1], lastLogIndex: 1, lastLogTerm: 2, granted: true },
    // An earlier last term always loses.
    { log: [2], lastLogIndex: 1, lastLogTerm: 1, granted: false },
    { log: [2], lastLogIndex: 2, lastLogTerm: 1, granted: false },
    { log: [1, 2], lastLogIndex: 1, lastLogTerm: 1, granted: false },
  ])(
    'a voter with the log $log votes for one that ends at index $lastLogIndex, term $lastLogTerm: $granted (Voter)',
    ({ log, lastLogIndex, lastLogTerm, granted }) => {
      const world = follower({ log })

      const answers = sendToA(world, voteRequestInTerm(3, { lastLogIndex, lastLogTerm }), 'b')

      expect(answers).toMatchObject([{ type: 'vote', term: 3, granted }])
    },
  )

  test.each([
    { matchIndex: 1, commitIndex: 0 },
    { matchIndex: 2, commitIndex: 0 },
    { matchIndex: 3, commitIndex: 3 },
  ])(
    'two old entries and a no-op, matched up to $matchIndex, commit $commitIndex (LeaderOnlyCommitsLogFromCurrentTerm)',
    ({ matchIndex, commitIndex }) => {
      const world = leader({ log: [1, 2] })

      sendToA(world, acknowledgement({ term: 3, matchIndex }), 'b')

      expect(world.state('a').commitIndex).toBe(commitIndex)
    },
  )

  test('the first entry repeats the initial membership', () => {
    const world = leader()
    expect(world.state('a').log).toEqual([{ term: 1, membership: simpleMembership(abc) }])
  })
})
