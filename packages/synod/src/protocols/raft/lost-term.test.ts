import { expect, test } from 'vitest'
import { World } from '../../../test/fixtures/raft/world.ts'

// Goal: a member that may have forgotten a later term does not follow the leader of an earlier one. Method: b loses its
// newest record, and gets a heartbeat before any peer has reported.
test('a member that has lost its latest term does not follow a leader', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  world.elect('a')
  world.crash('b')
  const { journal, unreadable } = world.member('b')
  unreadable.add(journal.length - 1)
  world.partition()
  world.start('b')

  const heartbeat = { term: 1, prevLogIndex: 0, prevLogTerm: 0, leaderCommit: 0, round: 9 }
  world.raft('b').receive({ type: 'appendEntries', ...heartbeat, entries: [{ term: 1 }] }, 'a')

  expect(world.state('b')).toMatchObject({ leader: undefined, log: [] })
})
