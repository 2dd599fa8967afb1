import { describe, expect, test } from 'vitest'
import { voteRequest, withCrashedB } from '../../../../test/fixtures/raft/damaged-journal.ts'
import { heartbeat, report } from '../../../../test/fixtures/raft/peer-reports.ts'
import { makeLastRecordUnreadable, writeToDisk } from '../../../../test/fixtures/raft/prepared-disk.ts'
import { World } from '../../../../test/fixtures/raft/world.ts'
import type { Durable } from '../messages.ts'

// A member never votes twice in a term, even if the record of its first vote is unreadable. Every journal record
// repeats the term and vote, and a `hardState` record has only those. `voteRequest` comes with a better log than b's,
// so only an earlier vote can be a reason to refuse it.
//
// A member with an unreadable record _repairs_ itself: it asks the leader for a report of its term and last
// index, and then catches up with it.

describe('a member that cannot read the record of its vote', () => {
  test('does not vote again in a term whose vote a later record repeats', () => {
    // b voted for c in term 7. That record is unreadable, but the next one repeats the vote.
    const world = withCrashedB()
    const voteForC: Durable = { type: 'hardState', currentTerm: 7, votedFor: 'c' }
    writeToDisk(world, 'b', voteForC)
    makeLastRecordUnreadable(world, 'b')
    writeToDisk(world, 'b', voteForC)

    world.start('b')
    expect(world.state('b')).toMatchObject({ currentTerm: 7, votedFor: 'c' })

    world.raft('b').receive({ ...voteRequest, term: 7, preVote: false }, 'a')
    world.deliver()
    expect(world.sent('vote').at(-1)).toMatchObject({ to: 'a', granted: false })
  })

  test('votes for no other candidate in the term of the leader that repaired it', () => {
    // b may have voted for a or for c in term 2; no readable record tells which.
    const world = new World({ members: ['a', 'b', 'c'] })
    writeToDisk(world, 'b', { type: 'hardState', currentTerm: 2, votedFor: 'a' })
    makeLastRecordUnreadable(world, 'b')
    world.start('b')

    // The leader a reports an empty log in term 2, and then commits an entry, which completes the repair.
    const b = world.raft('b')
    b.receive(report({ term: 2, lastIndex: 0 }), 'a')
    b.receive(heartbeat({ term: 2, leaderCommit: 1 }), 'a')
    expect(b.status).toMatchObject({ repairing: false, term: 2, leader: 'a' })

    // c asks for a vote in the same term, with a better log than b's.
    b.receive({ type: 'requestVote', term: 2, lastLogIndex: 5, lastLogTerm: 1, preVote: false, transfer: false }, 'c')
    world.deliver()
    expect(world.sent('vote')).toMatchObject([{ from: 'b', to: 'c', granted: false }])
  })
})
