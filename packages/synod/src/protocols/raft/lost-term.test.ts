import { expect, test } from 'vitest'
import { makeLastRecordUnreadable } from '../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../test/fixtures/raft/world.ts'

// Goal: a member that may have forgotten a later term does not follow the leader of an earlier one. Method: b loses its
// newest record, and gets an append before any peer has told it the latest term.
//
// There is no later term in this run, but b cannot know that. The unreadable record might have been its vote in term 2,
// and b must then not help the leader of term 1 to commit anything.
test('a member that may have lost its latest term does not follow a leader', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')

  // b's last record, which has the leader's first entry, becomes unreadable.
  world.crash('b')
  makeLastRecordUnreadable(world, 'b')

  // Cut all links before b restarts, so that no peer can tell it the latest term.
  world.partition()
  world.start('b')

  // The leader sends that entry again. `round` numbers its heartbeats, and does not matter here.
  const append = { term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, round: 9 }
  world.raft('b').receive({ type: 'appendEntries', ...append, entries: [{ term: 1 }] }, 'a')

  // b has neither recognized the leader nor stored the entry.
  expect(world.state('b')).toMatchObject({ leader: undefined, log: [] })
})
