import { describe, expect, test } from 'vitest'
import { simpleMembership, type NodeId } from '../../core/index.ts'
import { World } from '../../../test/fixtures/raft/world.ts'
import type { AppendEntries, Message, RequestVote } from './messages.ts'

// Goal: each rule in §5 of the Raft paper holds. Method: most tests start only member a, and play its peers by sending
// it messages. The names in parentheses are those of the corresponding tests in etcd's raft_paper_test.go.
//
// `world.fire(id, timer)` expires a timer, and `world.deliver()` completes all messages and disk writes in flight. A
// log is given as the list of its entries' terms. A new leader first appends a no-op entry of its own term.

const abc = ['a', 'b', 'c']

/** A cluster without the invariants that made-up votes and acknowledgements would violate. */
function worldForMadeUpPeers(members: readonly NodeId[]): World {
  const world = new World({ members, raft: { preVote: false, checkQuorum: false } })
  world.ignore('elected by a quorum', 'durable quorum')
  return world
}

/** Starts a as a follower, with entries of these terms. */
function follower(log: readonly number[] = [], term = 0): World {
  const world = worldForMadeUpPeers(abc)
  const { journal } = world.member('a')
  const entries = log.map((entryTerm) => ({ term: entryTerm }))
  const currentTerm = Math.max(term, ...log)
  journal.push({ type: 'entries', currentTerm, votedFor: undefined, prevIndex: 0, prevTerm: 0, entries })
  world.member('a').synced = journal.length
  world.start('a')
  return world
}

const append = (term: number, change: Partial<AppendEntries> = {}): AppendEntries => ({
  type: 'appendEntries',
  term,
  prevLogIndex: 0,
  prevLogTerm: 0,
  entries: [],
  leaderCommit: 0,
  round: 1,
  ...change,
})
const voteRequest = (term: number, lastLogIndex = 0, lastLogTerm = 0): RequestVote => ({
  type: 'requestVote',
  term,
  lastLogIndex,
  lastLogTerm,
  preVote: false,
  transfer: false,
})

/** Sends this message to `a`, and returns what `a` sent in response. */
function sendToA(world: World, message: Message, from: NodeId): Message[] {
  const before = world.happenings.length
  world.raft('a').receive(message, from)
  world.deliver()

  const events = world.happenings.slice(before)
  return events.flatMap((event) => (event.type === 'sent' && event.from === 'a' ? [event.message] : []))
}

/** Makes a the candidate of term 1. */
function candidate(): World {
  const world = follower()
  world.fire('a', 'election')
  world.deliver()
  return world
}

/** Makes a the leader of the term after its log's last one, with the vote of b. */
function leader(log: readonly number[] = []): World {
  const world = follower(log)
  world.fire('a', 'election')
  world.deliver()
  const { currentTerm: term } = world.state('a')
  sendToA(world, { type: 'vote', term, granted: true, preVote: false }, 'b')
  return world
}

describe('§5.1 terms', () => {
  test.each([
    ['a follower', () => follower([], 1)],
    ['a candidate', candidate],
    ['a leader', leader],
  ])('%s that sees a later term enters it, as a follower (…UpdateTermFromMessage)', (_, begin) => {
    const world = begin()

    sendToA(world, append(2), 'b')

    expect(world.state('a')).toMatchObject({ role: 'follower', currentTerm: 2, leader: 'b' })
  })

  test('a request from an older term changes nothing (RejectStaleTermMessage)', () => {
    const world = follower([1, 2], 3)

    const [answer] = sendToA(world, append(2, { prevLogIndex: 1, prevLogTerm: 1, entries: [{ term: 9 }] }), 'b')
    // A rejection at index 0, where all logs match, only tells the sender the newer term.
    expect(answer).toMatchObject({ type: 'appended', term: 3, rejection: { prevLogIndex: 0 } })
    expect(world.state('a').log.map(({ term }) => term)).toEqual([1, 2])
    expect(sendToA(world, voteRequest(2, 9, 9), 'c')).toMatchObject([{ type: 'vote', term: 3, granted: false }])
  })
})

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
    ['a follower', () => follower([], 1), 2],
    ['a candidate', candidate, 2],
  ])('%s whose election times out votes for itself in the next term and asks all (StartElection)', (_, begin, term) => {
    const world = begin()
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
    [undefined, 'b', true],
    [undefined, 'c', true],
    ['b', 'b', true],
    ['b', 'c', false],
    ['c', 'b', false],
  ])('a follower that voted for %s, asked by %s, grants: %s (FollowerVote)', (votedFor, from, granted) => {
    const world = follower([], 1)
    if (votedFor !== undefined) sendToA(world, voteRequest(1), votedFor)

    expect(sendToA(world, voteRequest(1), from)).toMatchObject([{ type: 'vote', term: 1, granted }])
  })

  test.each([1, 2])(
    'a candidate of term 1 that hears from the leader of term %i follows it (CandidateFallback)',
    (term) => {
      const world = candidate()

      sendToA(world, append(term), 'b')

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

describe('§5.3 log replication', () => {
  const command = { origin: 'a', sequence: 1, checksum: 1, bytes: new Uint8Array(1) }

  test('a leader appends a command and sends it, after the entry before it (LeaderStartReplication)', () => {
    const world = leader()
    // Both followers acknowledge the no-op.
    sendToA(world, { type: 'appended', term: 1, matchIndex: 1, rejection: undefined, round: 1 }, 'b')
    sendToA(world, { type: 'appended', term: 1, matchIndex: 1, rejection: undefined, round: 1 }, 'c')
    const before = world.sent('appendEntries').length

    expect(world.raft('a').propose(command)).toBe(true)

    const expected = { prevLogIndex: 1, prevLogTerm: 1, entries: [{ term: 1, command }], leaderCommit: 1 }
    expect(world.sent('appendEntries').slice(before)).toMatchObject([
      { to: 'b', ...expected },
      { to: 'c', ...expected },
    ])
    expect(world.state('a').commitIndex).toBe(1)
  })

  test('an entry that a majority has is committed, and the others are told (LeaderCommitEntry)', () => {
    const world = leader()

    const sent = sendToA(world, { type: 'appended', term: 1, matchIndex: 1, rejection: undefined, round: 1 }, 'b')

    expect(world.state('a').commitIndex).toBe(1)
    expect(sent).toMatchObject([{ type: 'appendEntries', leaderCommit: 1 }])
  })

  test.each([
    [1, [], true],
    [3, [], false],
    [3, ['b'], true],
    [5, ['b'], false],
    [5, ['b', 'c'], true],
  ])(
    'with %i members, an entry that %j acknowledge is committed: %s (LeaderAcknowledgeCommit)',
    (size, acks, committed) => {
      const world = worldForMadeUpPeers(['a', 'b', 'c', 'd', 'e'].slice(0, size))
      // Elect a with real peers, and then isolate it, so that only the made-up acknowledgements count. The command gets
      // index 2, after the no-op.
      world.elect('a')
      world.partition(['a'])
      world.propose('a', 1)
      world.deliver()

      for (const from of acks) {
        sendToA(world, { type: 'appended', term: 1, matchIndex: 2, rejection: undefined, round: 1 }, from)
      }

      expect(world.state('a').commitIndex === 2).toBe(committed)
    },
  )

  test.each([[[]], [[2]], [[1, 2]], [[1]]])(
    'committing an entry commits all before it: %j (LeaderCommitPrecedingEntries)',
    (log) => {
      const world = leader(log)
      const { currentTerm: term } = world.state('a')
      const matchIndex = log.length + 1

      sendToA(world, { type: 'appended', term, matchIndex, rejection: undefined, round: 1 }, 'b')

      const decided = world.happenings.flatMap((seen) => (seen.type === 'decided' ? [seen.term] : []))
      expect(decided).toEqual([...log, term])
    },
  )

  test('a follower applies what the leader has committed, in order (FollowerCommitEntry)', () => {
    const world = follower([], 1)
    const entries = [{ term: 1 }, { term: 1, command }]

    sendToA(world, append(1, { entries, leaderCommit: 1 }), 'b')
    expect(world.member('a').machine.applied).toBe(1)

    sendToA(world, append(1, { entries, leaderCommit: 2 }), 'b')
    // The machine names a command by its origin and sequence number.
    expect(world.member('a').machine).toEqual({ applied: 2, commands: ['a1'] })
  })

  test.each([
    [0, 0, undefined],
    [1, 1, undefined],
    [2, 2, undefined],
    [1, 2, { prevLogIndex: 1, conflictTerm: 1, conflictIndex: 1 }],
    [3, 3, { prevLogIndex: 3, conflictTerm: undefined, conflictIndex: 3 }],
  ])(
    'a log with the terms 1, 2 checks an append after index %i, term %i (FollowerCheckMsgApp)',
    (prevLogIndex, prevLogTerm, rejection) => {
      const [answer] = sendToA(follower([1, 2]), append(3, { prevLogIndex, prevLogTerm }), 'b')
      expect(answer).toMatchObject({ type: 'appended', term: 3, rejection })
    },
  )

  test.each([
    [2, 2, [3], [1, 2, 3]],
    [1, 1, [3, 4], [1, 3, 4]],
    [0, 0, [1], [1, 2]],
    [0, 0, [3], [3]],
  ])(
    'an append after index %i, term %i with the terms %j gives the log %j (FollowerAppendEntries)',
    (prevLogIndex, prevLogTerm, terms, log) => {
      const world = follower([1, 2])

      sendToA(world, append(4, { prevLogIndex, prevLogTerm, entries: terms.map((term) => ({ term })) }), 'b')

      expect(world.state('a').log.map(({ term }) => term)).toEqual(log)

      // The acknowledged entries were durable before.
      expect(world.member('a').durable.log.map(({ term }) => term)).toEqual(log)
    },
  )

  test.each([
    [[1, 1, 1, 4, 4, 5, 5, 6, 6]],
    [[1, 1, 1, 4]],
    [[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6]],
    [[1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7]],
    [[1, 1, 1, 4, 4, 4, 4]],
    [[1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3]],
  ])("Figure 7: the leader makes a follower's log %j equal to its own (LeaderSyncFollowerLog)", (terms) => {
    const leaderLog = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
    const world = new World({ members: abc, raft: { preVote: false, checkQuorum: false } })
    for (const [id, log] of Object.entries({ a: leaderLog, b: terms, c: [] })) {
      const member = world.member(id)
      const entries = log.map((term) => ({ term }))
      member.journal.push({ type: 'entries', currentTerm: 7, votedFor: undefined, prevIndex: 0, prevTerm: 0, entries })
      member.synced = member.journal.length
    }

    world.elect('a')

    // The last entry is the no-op of term 8.
    for (const id of abc) expect(world.state(id).log.map(({ term }) => term)).toEqual([...leaderLog, 8])
  })
})

describe('§5.4 safety', () => {
  test.each([
    [[], 1],
    [[1], 2],
    [[1, 2], 3],
  ])('a candidate with the log %j asks in term %i, and says how its log ends (VoteRequest)', (log, term) => {
    const world = follower(log)

    world.fire('a', 'election')
    world.deliver()

    expect(world.sent('requestVote')).toMatchObject([
      { to: 'b', term, lastLogIndex: log.length, lastLogTerm: log.at(-1) ?? 0 },
      { to: 'c', term, lastLogIndex: log.length, lastLogTerm: log.at(-1) ?? 0 },
    ])
  })

  test.each([
    [[1], 1, 1, true],
    [[1], 2, 1, true],
    [[1, 1], 1, 1, false],
    [[1], 1, 2, true],
    [[1], 2, 2, true],
    [[1, 1], 1, 2, true],
    [[2], 1, 1, false],
    [[2], 2, 1, false],
    [[1, 2], 1, 1, false],
  ])(
    'a voter with the terms %j votes for a log that ends at index %i, term %i: %s (Voter)',
    (log, index, term, granted) => {
      expect(sendToA(follower(log), voteRequest(3, index, term), 'b')).toMatchObject([
        { type: 'vote', term: 3, granted },
      ])
    },
  )

  test.each([
    [1, 0],
    [2, 0],
    [3, 3],
  ])(
    'a leader with two old entries and its no-op, matched up to %i, commits %i (LeaderOnlyCommitsLogFromCurrentTerm)',
    (matchIndex, commitIndex) => {
      const world = leader([1, 2])

      sendToA(world, { type: 'appended', term: 3, matchIndex, rejection: undefined, round: 1 }, 'b')

      expect(world.state('a').commitIndex).toBe(commitIndex)
    },
  )

  test('the first entry repeats the initial membership', () => {
    const world = leader()
    expect(world.state('a').log).toEqual([{ term: 1, membership: simpleMembership(abc) }])
  })
})
