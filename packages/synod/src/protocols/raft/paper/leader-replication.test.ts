import { describe, expect, test } from 'vitest'
import { acknowledgement, leader, sendToA, worldForMadeUpPeers } from '../../../../test/fixtures/raft/made-up-peers.ts'

// A leader follows §5.3 of the Raft paper. The names in parentheses are those of etcd's raft_paper_test.go.
//
// `leader()` starts only member a, and makes it the leader, whose first entry is a no-op of its own term. The tests
// play its peers with `sendToA(world, message, from)`, which returns a's responses. A log is given as its entries'
// terms.

describe('§5.3 log replication on the leader', () => {
  test('a leader appends a command and sends it, after the entry before it (LeaderStartReplication)', () => {
    const world = leader()
    // Both followers acknowledge the no-op.
    for (const from of ['b', 'c']) sendToA(world, acknowledgement({ term: 1, matchIndex: 1 }), from)
    const command = { origin: 'a', sequence: 1, checksum: 1, bytes: new Uint8Array(1) }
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

    const sent = sendToA(world, acknowledgement({ term: 1, matchIndex: 1 }), 'b')

    expect(world.state('a').commitIndex).toBe(1)
    expect(sent).toMatchObject([{ type: 'appendEntries', leaderCommit: 1 }])
  })

  test.each([
    { size: 1, acks: [], committed: true },
    { size: 3, acks: [], committed: false },
    { size: 3, acks: ['b'], committed: true },
    { size: 5, acks: ['b'], committed: false },
    { size: 5, acks: ['b', 'c'], committed: true },
  ])(
    'with $size members, an entry that $acks acknowledge is committed: $committed (LeaderAcknowledgeCommit)',
    ({ size, acks, committed }) => {
      const world = worldForMadeUpPeers(['a', 'b', 'c', 'd', 'e'].slice(0, size))
      // Elect a with real peers, and then isolate it, so that only the made-up acknowledgements count. The command gets
      // index 2, after the no-op.
      world.elect('a')
      world.partition(['a'])
      world.propose('a', 1)
      world.deliver()

      for (const from of acks) sendToA(world, acknowledgement({ term: 1, matchIndex: 2 }), from)

      expect(world.state('a').commitIndex === 2).toBe(committed)
    },
  )

  test.each([{ log: [] }, { log: [2] }, { log: [1, 2] }, { log: [1] }])(
    'committing an entry commits all before it: $log (LeaderCommitPrecedingEntries)',
    ({ log }) => {
      const world = leader({ log })
      const { currentTerm: term } = world.state('a')
      const noOpIndex = log.length + 1

      sendToA(world, acknowledgement({ term, matchIndex: noOpIndex }), 'b')

      const decided = world.happenings.flatMap((seen) => (seen.type === 'decided' ? [seen.term] : []))
      expect(decided).toEqual([...log, term])
    },
  )
})
