import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: a follower commits only as far as its log is known to match the leader's (etcd's
// TestLogReplicationWithReorderedMessage). Method: b has three entries from the old leader a. The new leader c shares
// only the first one, and its heartbeat arrives before its entries.
test("a heartbeat does not commit a dead leader's entries", () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.startAll()
  const old = [{ term: 1 }, { term: 1 }, { term: 1 }]
  const head = { type: 'appendEntries', round: 1 } as const
  world.raft('b').receive({ ...head, term: 1, prevLogIndex: 0, prevLogTerm: 0, entries: old, leaderCommit: 0 }, 'a')

  world.raft('b').receive({ ...head, term: 2, prevLogIndex: 1, prevLogTerm: 1, entries: [], leaderCommit: 3 }, 'c')
  expect(world.state('b').commitIndex).toBe(1)
  const entries = [{ term: 2 }, { term: 2 }]
  world.raft('b').receive({ ...head, term: 2, prevLogIndex: 1, prevLogTerm: 1, entries, leaderCommit: 2 }, 'c')
  expect(world.state('b').commitIndex).toBe(2)

  world.raft('b').receive({ ...head, term: 2, prevLogIndex: 3, prevLogTerm: 2, entries: [], leaderCommit: 9 }, 'c')
  expect(world.state('b').commitIndex).toBe(3)
})
