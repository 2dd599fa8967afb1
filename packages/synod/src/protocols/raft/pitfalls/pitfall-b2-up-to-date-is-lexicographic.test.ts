import { expect, test } from 'vitest'
import { World } from '../../../../test/fixtures/raft/world.ts'

// Goal: the log with the later last term is more up to date, and length decides only between equal terms (§5.4.1).
// Method: candidates with different logs ask a voter whose three entries have the terms 1, 1 and 3.
test.each([
  { lastLogTerm: 2, lastLogIndex: 100, granted: false },
  { lastLogTerm: 3, lastLogIndex: 2, granted: false },
  { lastLogTerm: 3, lastLogIndex: 3, granted: true },
  { lastLogTerm: 3, lastLogIndex: 4, granted: true },
  { lastLogTerm: 4, lastLogIndex: 1, granted: true },
])('a candidate whose log ends at index $lastLogIndex in term $lastLogTerm gets the vote: $granted', (row) => {
  for (const preVote of [true, false]) {
    const world = new World({ members: ['a', 'b', 'c'] })
    const entries = [{ term: 1 }, { term: 1 }, { term: 3 }]
    const voter = world.member('a')
    voter.journal.push({ type: 'entries', currentTerm: 4, votedFor: undefined, prevIndex: 0, prevTerm: 0, entries })
    voter.synced = 2
    world.startAll()

    const { lastLogIndex, lastLogTerm, granted } = row
    world.raft('a').receive({ type: 'requestVote', term: 5, lastLogIndex, lastLogTerm, preVote, transfer: false }, 'b')
    world.deliver()

    expect(world.sent('vote')).toMatchObject([{ granted, preVote }])
  }
})
