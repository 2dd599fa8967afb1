import { expect, test } from 'vitest'
import { World } from '../../../test/fixtures/raft/world.ts'

// Goal: a member that may have forgotten a later term does not follow the leader of an earlier one. Method: b loses its
// newest record, and gets an append before any peer has told it the latest term.
test('a member that has lost its latest term does not follow a leader', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')

  // b restarts without its last record. `partition` without groups cuts all links, so no peer can respond to it.
  world.crash('b')
  const { journal, unreadable } = world.member('b')
  unreadable.add(journal.length - 1)
  world.partition()
  world.start('b')

  // The heartbeat round is arbitrary.
  const append = { term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, round: 9 }
  world.raft('b').receive({ type: 'appendEntries', ...append, entries: [{ term: 1 }] }, 'a')

  expect(world.state('b')).toMatchObject({ leader: undefined, log: [] })
})
