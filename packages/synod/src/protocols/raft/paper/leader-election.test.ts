import { describe, expect, test } from 'vitest'
import {
  appendInTerm,
  candidate,
  follower,
  leader,
  sendToA,
  voteRequestInTerm,
  worldForMadeUpPeers,
} from '../../../../test/fixtures/raft/made-up-peers.ts'

// The rules in §5.2 of the Raft paper hold. The names in parentheses are those of etcd's raft_paper_test.go.
//
// Only member a runs, in the role that `follower`, `candidate` or `leader` gives it. The tests play its peers with
// `sendToA(world, message, from)`, which returns a's responses. `world.fire(id, timer)` expires a timer, and
// `world.deliver()` completes all messages and disk writes in flight.

describe('§5.2 leader election', () => {
  test('a server starts as a follower (StartAsFollower)', () => {
    expect(follower().state('a').role).toBe('follower')
  })

  test('a leader sends heartbeats to all (LeaderBcastBeat)', () => {
    const world = leader()
    const before = world.sent('appendEntries').length

    world.fire('a', 'heartbeat')

    expect(world.sent('appendEntries').slice(before)).toMatchObject([
      { to: 'b', entries: [] },
      { to: 'c', entries: [] },
    ])
  })

  test.each([
    { role: 'follower', start: () => follower({ term: 1 }) },
    { role: 'candidate', start: candidate },
  ])('a $role of term 1 that times out votes for itself in the next term and asks all (StartElection)', ({ start }) => {
    const world = start()
    const term = 2
    const before = world.sent('requestVote').length

    world.fire('a', 'election')
    world.deliver()

    expect(world.state('a')).toMatchObject({ role: 'candidate', currentTerm: term, votedFor: 'a' })
    expect(world.sent('requestVote').slice(before)).toMatchObject([
      { to: 'b', term },
      { to: 'c', term },
    ])
  })

  test.each([
    { size: 1, voters: [], granted: true, role: 'leader' },
    { size: 3, voters: ['b'], granted: false, role: 'candidate' },
    { size: 3, voters: ['b', 'c'], granted: false, role: 'follower' },
    { size: 5, voters: ['b'], granted: true, role: 'candidate' },
    { size: 5, voters: ['b', 'c'], granted: true, role: 'leader' },
    { size: 5, voters: ['b', 'c', 'd'], granted: true, role: 'leader' },
  ])(
    'with $size members, a candidate to which $voters respond $granted is then a $role (LeaderElectionInOneRoundRPC)',
    ({ size, voters, granted, role }) => {
      const world = worldForMadeUpPeers(['a', 'b', 'c', 'd', 'e'].slice(0, size))
      world.start('a')
      world.fire('a', 'election')
      world.deliver()

      for (const from of voters) sendToA(world, { type: 'vote', term: 1, granted, preVote: false }, from)

      expect(world.state('a').role).toBe(role)
    },
  )

  test.each([
    { votedFor: undefined, from: 'b', granted: true },
    { votedFor: undefined, from: 'c', granted: true },
    { votedFor: 'b', from: 'b', granted: true },
    { votedFor: 'b', from: 'c', granted: false },
    { votedFor: 'c', from: 'b', granted: false },
  ])(
    'a follower that voted for $votedFor, asked by $from, grants: $granted (FollowerVote)',
    ({ votedFor, from, granted }) => {
      const world = follower({ term: 1 })
      if (votedFor !== undefined) sendToA(world, voteRequestInTerm(1), votedFor)

      const answers = sendToA(world, voteRequestInTerm(1), from)

      expect(answers).toMatchObject([{ type: 'vote', term: 1, granted }])
    },
  )

  test.each([1, 2])(
    'a candidate of term 1 that hears from the leader of term %i follows it (CandidateFallback)',
    (term) => {
      const world = candidate()

      sendToA(world, appendInTerm(term), 'b')

      expect(world.state('a')).toMatchObject({ role: 'follower', currentTerm: term, leader: 'b' })
    },
  )

  test('each wait for an election is drawn anew from [T, 2T) (…ElectionTimeoutRandomized, …Nonconflict)', () => {
    const tenthsOfASecond = new Set<number>()
    const world = follower()

    for (let i = 0; i < 300; i++) {
      world.fire('a', 'election')
      const timeout = (world.member('a').timers.get('election') ?? 0) - world.now
      tenthsOfASecond.add(Math.floor(timeout / 100))
    }

    // T is 1,000 ms.
    expect([...tenthsOfASecond].toSorted((a, b) => a - b)).toEqual([10, 11, 12, 13, 14, 15, 16, 17, 18, 19])
  })
})
