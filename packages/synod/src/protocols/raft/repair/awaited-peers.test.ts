import { describe, expect, test } from 'vitest'
import { mayAcknowledge, report, withDamagedB } from '../../../../test/fixtures/raft/peer-reports.ts'
import type { TellTerm } from '../messages.ts'

// A member that may have forgotten a vote waits for a report from every peer that could still use that vote.
//
// `withDamagedB('abc')` is a cluster of a, b and c, in which b has lost the end of its journal. b asks for reports with
// `askTerm`, and the tests play its peers. `report('abc')` is a report that lists a, b and c as the members.
//
// In b's `repair` state, `awaiting` lists the peers whose reports are missing. `hardState` says whether b can rely on
// its term and vote again, so it is false while b waits. `mayAcknowledge` returns true once the wait is over.

/** A report that lists these memberships: the newest one that the peer knows to be committed, and any later ones. */
function reportListing(...memberships: TellTerm['memberships']): TellTerm {
  // `memberships` replaces the list of members, so that argument is left empty.
  return report('', { memberships })
}

test('the member also waits for a member of which it learns from a report', () => {
  const world = withDamagedB('abc')
  const withD = { index: 2, members: ['a', 'b', 'c', 'd'] }

  world.raft('b').receive(reportListing(withD), 'a')
  world.raft('b').receive(report('abc'), 'c')

  expect(world.state('b').repair).toMatchObject({ hardState: false, awaiting: ['d'] })
})

describe('a removed peer of a member under repair', () => {
  // The memberships before and after the removal of d, each with the index of its entry.
  const before = { index: 1, members: ['a', 'b', 'c', 'd'] }
  const after = { index: 2, members: ['a', 'b', 'c'] }
  const removalCommitted = reportListing(after)
  const removalUncommitted = reportListing(before, after)

  test('is awaited until every peer knows that its removal is committed', () => {
    const world = withDamagedB('abcd')

    world.raft('b').receive(removalCommitted, 'a')
    world.raft('b').receive(removalUncommitted, 'c')
    expect(world.state('b').repair).toMatchObject({ hardState: false, awaiting: ['d'] })

    world.raft('b').receive(removalCommitted, 'c')
    expect(mayAcknowledge(world)).toBe(true)
  })

  test('is asked about again, because a peer that has responded may since have learned of its removal', () => {
    const world = withDamagedB('abcd')
    for (const peer of ['a', 'c']) world.raft('b').receive(removalUncommitted, peer)
    world.deliver()
    const earlier = world.sent('askTerm').length

    // The timer makes b ask again: not only the silent d, but also a and c.
    world.raft('b').timeout('repair')
    world.deliver()

    const questions = world.sent('askTerm').slice(earlier)
    expect(new Set(questions.map(({ to }) => to))).toEqual(new Set(['a', 'c', 'd']))
  })
})
