import { describe, expect, test } from 'vitest'
import { learnNextSlot } from '../../../test/fixtures/multi-paxos/learn-next-slot.ts'
import { ballotOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { simpleMembership, type NodeId } from '../../core/index.ts'
import { skippedRounds } from './ballot.ts'
import type { PlacedMembers } from './messages.ts'
import { awaitedPeers } from './repair-reports.ts'

// Goal: reports name everyone whom a member under repair must ask, and a name too many does not stall that repair.
//
// Method: the test plays the peers of member a. `take(type)` removes and returns the messages that a has sent.

const five = ['a', 'b', 'c', 'd', 'e']
const initial = { index: 0, members: five }

/** A member that has lost the record of its promise for the ballot (1, b), and has restarted. */
function forgetful(): OneMember {
  const member = new OneMember(five)
  member.prepare('b', 1)
  const unreadableRecords = 1
  member.restart(unreadableRecords)
  return member
}

function report(member: OneMember, from: NodeId, memberships: readonly PlacedMembers[], round = 1): void {
  member.receive(from, { type: 'tellPromise', promised: ballotOf(round, 'b'), lastIndex: 0, memberships })
}

test('a removed member is awaited until every peer has decided its removal', () => {
  const withD = { index: 1, members: ['a', 'b', 'c', 'd'] }
  const withoutD = { index: 2, members: ['a', 'b', 'c'] }
  const decided = { memberships: [withoutD] }
  const undecided = { memberships: [withD, withoutD] }

  expect(awaitedPeers('a', [withD], { b: decided, c: undecided })).toEqual(['d'])
  expect(awaitedPeers('a', [withD], { b: decided, c: decided })).toEqual([])
})

describe('a membership that a peer has only accepted', () => {
  const withP = { index: 3, members: [...five, 'p'] }
  const addition = { term: 1, membership: simpleMembership(withP.members) }

  function listsReportedBy(member: OneMember): readonly PlacedMembers[] {
    member.receive('b', { type: 'askPromise' })
    return member.take('tellPromise').flatMap(({ memberships }) => memberships)
  }

  /** Lets the member give up on its silent peers, and returns the rounds that it then demands. */
  function demandedRounds(member: OneMember): Set<number> {
    for (let timeouts = 0; timeouts < 3; timeouts++) member.timeout('repair')
    return new Set(member.take('refused').map(({ promised }) => promised.round))
  }

  test('is reported after the decided one, until another value replaces it', () => {
    const member = new OneMember(five)

    member.accept('b', 1, { 3: addition })
    expect(listsReportedBy(member)).toEqual([initial, withP])

    member.accept('c', 2, { 3: { term: 2 } })
    expect(listsReportedBy(member)).toEqual([initial])
  })

  test('is not reported by a learner that has decided no membership', () => {
    const member = new OneMember([])

    member.accept('b', 1, { 3: addition })

    expect(listsReportedBy(member)).toEqual([{ index: 0, members: [] }])
  })

  test('does not keep a quorum of the other voters from repairing the member', () => {
    const member = forgetful()

    // e has failed since its report, and p was never started.
    report(member, 'e', [initial, withP])
    for (const peer of ['b', 'c', 'd']) report(member, peer, [initial])

    expect(demandedRounds(member)).toEqual(new Set([1 + skippedRounds]))
  })

  test('may have been chosen, so its report does not count toward a quorum', () => {
    const member = forgetful()

    report(member, 'd', [initial, withP])
    for (const peer of ['b', 'c']) report(member, peer, [initial])

    expect(demandedRounds(member)).toEqual(new Set())
  })
})

test('after a membership change, the leader must have decided a value of its term before a repair ends', () => {
  const member = forgetful()
  const changed = { index: 2, members: five }
  for (const value of [{ term: 1 }, { term: 1, membership: simpleMembership(five) }])
    learnNextSlot(member, ballotOf(1, 'c'), value)
  for (const peer of ['b', 'c', 'd', 'e']) report(member, peer, [changed], 2)

  member.accept('b', 2, {})
  expect(member.paxos.status.repairing).toBe(true)

  member.accept('b', 2, { 3: { term: 2 } }, 3)
  expect(member.paxos.status.repairing).toBe(false)
})
