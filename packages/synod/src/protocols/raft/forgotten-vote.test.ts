import { describe, expect, test } from 'vitest'
import { mayAcknowledge, report, withDamagedB } from '../../../test/fixtures/raft/peer-reports.ts'
import type { AppendEntries } from './messages.ts'

// A member that may have forgotten a vote acknowledges nothing until that vote can elect nobody. b loses the end of its
// journal, and asks its peers for _reports_ of their terms, log lengths and memberships. The tests play those peers:
// `report('abc')` is the report of a peer in term 1 that has two entries, and knows the members a, b and c.
//
// b may acknowledge again in two cases:
//
// - All peers have reported. No forgotten vote can be for a later term than theirs.
// - The leader has committed an entry beyond the length that it reported, without b's help. A quorum then has an entry
//   that any candidate from before the loss lacked, and refuses that candidate.
//
// `withDamagedB('abc')` is a cluster in which a leads term 1, and b is isolated, so that it gets only what a test hands
// it. In b's `repair` state, `hardState` says that b may acknowledge, and `awaiting` lists the peers that have not
// reported. Once `bounded` is true, `through` is the highest index that the lost log can have reached.
//
// `world.partition(group)` connects only the members of that group, and `world.run` takes milliseconds.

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

    expect(world.state('b').repair).toMatchObject({ hardState: false, awaiting: ['e'] })
  })

  test('an entry that is committed beyond the report of the leader is enough', () => {
    const world = withDamagedB('abcde')

    // The leader reports two entries, and then commits a third one.
    world.raft('b').receive(report('abcde'), 'a')
    world.raft('b').receive(heartbeat({ leaderCommit: 3 }), 'a')

    expect(world.state('b').repair).toMatchObject({ hardState: true, bounded: true, through: 2 })
  })

  test('a report from an earlier term says nothing about the log of the leader', () => {
    const world = withDamagedB('abcde')

    // c reports in term 1, and then leads term 2.
    world.raft('b').receive(report('abcde'), 'c')
    world.raft('b').receive(heartbeat({ leaderCommit: 3, term: 2 }), 'c')

    expect(mayAcknowledge(world)).toBe(false)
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

    // e stays silent, and no client proposes anything. So only a no-op can be committed beyond the leader's report.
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

  world.partition(['a', 'b'])
  world.run(500)

  expect(world.raft('b').status).toMatchObject({ repairing: false, leader: 'a', term: 1 })
})
