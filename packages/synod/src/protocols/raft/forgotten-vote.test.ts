import { describe, expect, test } from 'vitest'
import { mayAcknowledge, report, withDamagedB } from '../../../test/fixtures/raft/peer-reports.ts'
import type { AppendEntries } from './messages.ts'

// A member that has lost the end of its journal may have forgotten a vote. It must acknowledge no entries until that
// vote can elect nobody. To find out, it asks its peers for _reports_ of their terms, log lengths and memberships. It
// may acknowledge again in two cases:
//
// - All peers have reported. No forgotten vote can be for a later term than theirs.
// - The leader has committed an entry beyond the length that it reported, without this member's help. A quorum then has
//   an entry that any candidate from before the loss lacked, and refuses that candidate.
//
// In `withDamagedB('abc')`, a leads term 1, and b is the damaged member. b is isolated, so it gets only what a test
// hands it. `report('abc')` is the report of a peer in term 1 that has two entries, and knows the members a, b and c.

/** A leader's heartbeat. Its round is arbitrary. */
function heartbeat({ leaderCommit, term = 1 }: { leaderCommit: number; term?: number }): AppendEntries {
  return { type: 'appendEntries', term, prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit, round: 9 }
}

describe('with a silent peer', () => {
  test('the reports of a quorum are not enough', () => {
    const world = withDamagedB('abcde')

    for (const peer of ['a', 'c', 'd']) world.raft('b').receive(report('abcde'), peer)
    // The leader has committed nothing beyond the two entries that it reported.
    world.raft('b').receive(heartbeat({ leaderCommit: 2 }), 'a')

    // `hardState` says whether b may acknowledge, and `awaiting` lists the peers that have not reported.
    expect(world.state('b').repair).toMatchObject({ hardState: false, awaiting: ['e'] })
  })

  test('an entry that is committed beyond the report of the leader is enough', () => {
    const world = withDamagedB('abcde')

    // The leader reports two entries, and then commits a third one.
    world.raft('b').receive(report('abcde'), 'a')
    world.raft('b').receive(heartbeat({ leaderCommit: 3 }), 'a')

    // b may acknowledge. It also knows a bound for its loss: the lost log can have reached only `through` index 2.
    expect(world.state('b').repair).toMatchObject({ hardState: true, bounded: true, through: 2 })
  })

  test('a report from an earlier term says nothing about the log of the leader', () => {
    const world = withDamagedB('abcde')

    // c reports in term 1, and then leads term 2.
    world.raft('b').receive(report('abcde'), 'c')
    world.raft('b').receive(heartbeat({ leaderCommit: 3, term: 2 }), 'c')

    expect(mayAcknowledge(world)).toBe(false)
  })

  test("a restarted leader's report does not combine with its heartbeat from before the crash", () => {
    const world = withDamagedB('abcde')
    world.crash('a')
    world.start('a')
    world.partition(['a', 'b'])

    // a reports its two entries. It had sent a third one before it was on its own disk, and the others committed that.
    world.fire('b', 'repair')
    world.deliver()
    world.raft('b').receive(heartbeat({ leaderCommit: 3 }), 'a')

    expect(world.state('b').repair).toMatchObject({ hardState: false, told: ['a'] })
  })

  test('the later reports of a busy leader do not move the goal', () => {
    const world = withDamagedB('abcde')

    world.raft('b').receive(report('abcde'), 'a')
    world.raft('b').receive(report('abcde', { lastIndex: 50 }), 'a')
    // Index 40 is beyond the first report, although not beyond the second.
    world.raft('b').receive(heartbeat({ leaderCommit: 40 }), 'a')

    expect(mayAcknowledge(world)).toBe(true)
  })

  test('an idle leader appends the entry that the repair needs', () => {
    const world = withDamagedB('abcde')

    // Connect all members but e, which thus never reports, and run for 500 ms. No client proposes anything, so only a
    // no-op can be committed beyond the leader's report.
    world.partition(['a', 'b', 'c', 'd'])
    world.run(500)

    expect(world.raft('b').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
  })

  test('a member whose term has run ahead of the leader is repaired after an election', () => {
    const world = withDamagedB('abcde')
    // b adopts the term of this report. It then rejects the leader of term 1, which steps down.
    world.raft('b').receive(report('abcde', { term: 5 }), 'd')

    world.partition(['a', 'b', 'c', 'd'])
    world.run(10_000)

    expect(world.raft('b').status).toMatchObject({ repairing: false })
  })
})

test('the repair finishes if the third voter fails after its report', () => {
  const world = withDamagedB('abc')
  world.raft('b').receive(report('abc'), 'c')

  // c is cut off, so a can commit nothing without b. But once a has reported too, b has the reports of all its peers.
  world.partition(['a', 'b'])
  world.run(500)

  expect(world.raft('b').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
})
