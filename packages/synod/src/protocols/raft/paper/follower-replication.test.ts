import { describe, expect, test } from 'vitest'
import { abc, appendInTerm, follower, sendToA } from '../../../../test/fixtures/raft/made-up-peers.ts'
import { writeLogToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'

// A follower follows §5.3 of the Raft paper. The names in parentheses are those of etcd's raft_paper_test.go.
//
// `follower()` starts only member a. The tests play its leader with `sendToA(world, message, from)`, which returns a's
// responses. A log is given as the list of its entries' terms.

describe('§5.3 log replication on a follower', () => {
  test('a follower applies what the leader has committed, in order (FollowerCommitEntry)', () => {
    const world = follower({ term: 1 })
    const command = { origin: 'a', sequence: 1, checksum: 1, bytes: new Uint8Array(1) }
    const entries = [{ term: 1 }, { term: 1, command }]

    sendToA(world, appendInTerm(1, { entries, leaderCommit: 1 }), 'b')
    expect(world.member('a').machine.applied).toBe(1)

    sendToA(world, appendInTerm(1, { entries, leaderCommit: 2 }), 'b')
    // The machine names a command by its origin and sequence number.
    expect(world.member('a').machine).toEqual({ applied: 2, commands: ['a1'] })
  })

  test.each([
    { prevLogIndex: 0, prevLogTerm: 0, rejection: undefined },
    { prevLogIndex: 1, prevLogTerm: 1, rejection: undefined },
    { prevLogIndex: 2, prevLogTerm: 2, rejection: undefined },
    // A rejection names the follower's term at that index, and the index at which that term begins.
    { prevLogIndex: 1, prevLogTerm: 2, rejection: { prevLogIndex: 1, conflictTerm: 1, conflictIndex: 1 } },
    // If the log is too short, it names no term, and the index after the last entry.
    { prevLogIndex: 3, prevLogTerm: 3, rejection: { prevLogIndex: 3, conflictTerm: undefined, conflictIndex: 3 } },
  ])(
    'a log with the terms 1, 2 checks an append after index $prevLogIndex, term $prevLogTerm (FollowerCheckMsgApp)',
    ({ prevLogIndex, prevLogTerm, rejection }) => {
      const world = follower({ log: [1, 2] })

      const [answer] = sendToA(world, appendInTerm(3, { prevLogIndex, prevLogTerm }), 'b')

      expect(answer).toMatchObject({ type: 'appended', term: 3, rejection })
    },
  )

  test.each([
    { prevLogIndex: 2, prevLogTerm: 2, appended: [3], log: [1, 2, 3] },
    { prevLogIndex: 1, prevLogTerm: 1, appended: [3, 4], log: [1, 3, 4] },
    { prevLogIndex: 0, prevLogTerm: 0, appended: [1], log: [1, 2] },
    { prevLogIndex: 0, prevLogTerm: 0, appended: [3], log: [3] },
  ])(
    'appending $appended after index $prevLogIndex turns the log 1, 2 into $log (FollowerAppendEntries)',
    ({ prevLogIndex, prevLogTerm, appended, log }) => {
      const world = follower({ log: [1, 2] })
      const entries = appended.map((term) => ({ term }))

      sendToA(world, appendInTerm(4, { prevLogIndex, prevLogTerm, entries }), 'b')

      expect(world.state('a').log.map(({ term }) => term)).toEqual(log)

      // The acknowledged entries were durable before.
      expect(world.member('a').durable.log.map(({ term }) => term)).toEqual(log)
    },
  )

  test.each([
    { followerLog: [1, 1, 1, 4, 4, 5, 5, 6, 6] },
    { followerLog: [1, 1, 1, 4] },
    { followerLog: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 6] },
    { followerLog: [1, 1, 1, 4, 4, 5, 5, 6, 6, 6, 7, 7] },
    { followerLog: [1, 1, 1, 4, 4, 4, 4] },
    { followerLog: [1, 1, 1, 2, 2, 2, 3, 3, 3, 3, 3] },
  ])('Figure 7: the leader makes the log $followerLog equal to its own (LeaderSyncFollowerLog)', ({ followerLog }) => {
    const leaderLog = [1, 1, 1, 4, 4, 5, 5, 6, 6, 6]
    const world = new World({ members: abc, raft: { preVote: false, checkQuorum: false } })
    writeLogToDisk(world, 'a', { currentTerm: 7, entryTerms: leaderLog })
    writeLogToDisk(world, 'b', { currentTerm: 7, entryTerms: followerLog })
    writeLogToDisk(world, 'c', { currentTerm: 7, entryTerms: [] })

    world.elect('a')

    // The last entry is the no-op of term 8.
    for (const id of abc) expect(world.state(id).log.map(({ term }) => term)).toEqual([...leaderLog, 8])
  })
})
