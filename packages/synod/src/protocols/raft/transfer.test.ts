import { expect, test } from 'vitest'
import { writeLogToDisk } from '../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../test/fixtures/raft/world.ts'

// Goal: in a leadership transfer, the successor skips the pre-vote, but voters still compare its log with their own.
// The old leader may have given up on the transfer and appended more entries before the successor starts its election.
// Method: a voter with two entries gets the request of a successor that has one.
test('a successor whose log is behind gets no vote', () => {
  const world = new World({ members: ['a', 'b', 'c'] })
  writeLogToDisk(world, 'a', { currentTerm: 1, entryTerms: [1, 1] })
  world.startAll()

  const request = {
    type: 'requestVote',
    term: 2,
    lastLogIndex: 1,
    lastLogTerm: 1,
    preVote: false,
    transfer: true,
  } as const
  world.raft('a').receive(request, 'b')
  world.deliver()

  expect(world.sent('vote')).toMatchObject([{ granted: false }])
})
