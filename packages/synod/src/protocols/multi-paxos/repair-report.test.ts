import { describe, expect, test } from 'vitest'
import { learnNextSlot } from '../../../test/fixtures/multi-paxos/learn-next-slot.ts'
import { ballotOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { simpleMembership } from '../../core/index.ts'
import type { PlacedMembers, TellPromise } from './messages.ts'

// Goal: a member under repair gets the reports that it relies on, whether it runs this release or 0.5.0.
//
// Method: the test plays the peers of member a. `take(type)` removes and returns the messages that a has sent.

function reportsOf(member: OneMember): TellPromise[] {
  member.receive('b', { type: 'askPromise' })
  return member.take('tellPromise')
}

describe('a leader', () => {
  /** The leader of round 1, which has decided its only slot. */
  function idleLeader(): OneMember {
    const member = new OneMember()
    member.campaign()
    member.promise('c')
    member.accepted('c', [1])
    member.sent = []
    return member
  }

  test('that is idle proposes one value beyond its report', () => {
    const member = idleLeader()

    const reports = [...reportsOf(member), ...reportsOf(member)]

    expect(reports[0]).toMatchObject({ promised: ballotOf(1, 'a'), lastIndex: 1 })
    expect(member.proposed()).toEqual({ 2: { term: 0 } })
  })

  test('that has restarted does not report in its old ballot, whose last slots it may have lost', () => {
    const member = idleLeader()

    member.restart()

    expect(reportsOf(member)).toMatchObject([{ promised: ballotOf(2, '') }])
  })
})

// A member of 0.5.0 asks all its peers, and then those that their reports name.
describe('for a member of 0.5.0', () => {
  const five = ['a', 'b', 'c', 'd', 'e']
  const initial = { index: 0, members: five }
  const withP = { index: 3, members: [...five, 'p'] }
  const addition = { term: 1, membership: simpleMembership(withP.members) }
  const onlyB = { term: 1, membership: simpleMembership(['b']) }

  function listsReportedBy(member: OneMember): readonly PlacedMembers[] {
    return reportsOf(member).flatMap(({ memberships }) => memberships)
  }

  test('an accepted membership is reported after the decided one, until another value replaces it', () => {
    const member = new OneMember(five)

    member.accept('b', 1, { 3: addition })
    expect(listsReportedBy(member)).toEqual([initial, withP])

    member.accept('c', 2, { 3: { term: 2 } })
    expect(listsReportedBy(member)).toEqual([initial])
  })

  test('it is not reported by a learner that has decided no membership', () => {
    const member = new OneMember([])

    member.accept('b', 1, { 3: addition })

    expect(listsReportedBy(member)).toEqual([{ index: 0, members: [] }])
  })

  test('new voters with a snapshot name the old voters, which alone may know the highest round', () => {
    const member = new OneMember([], { alpha: 1 })
    const membership = { ...simpleMembership(['a', 'c', 'q']), outgoing: ['c', 'x', 'y'] }

    member.receive('c', { type: 'installSnapshot', snapshot: { index: 9, term: 1, membership } })
    learnNextSlot(member, ballotOf(1, 'c'), { term: 0 })

    expect(listsReportedBy(member).flatMap(({ members }) => members)).toContain('x')
  })

  test('a peer under repair sends no report, because it may have lost the membership that it should name', () => {
    const member = new OneMember(five)
    member.accept('c', 1, { 3: addition })

    const unreadableRecords = 1
    member.restart(unreadableRecords)

    expect(reportsOf(member)).toEqual([])
  })

  // A cluster's only voter chooses values without its peers, and may even add voters of which they never hear.
  test('the only voter gets no report from a peer that has decided to leave it alone', () => {
    const member = new OneMember(['a', 'b'])

    for (const value of [{ term: 1 }, onlyB]) learnNextSlot(member, ballotOf(1, 'b'), value)

    expect(reportsOf(member)).toEqual([])
  })

  test('the only voter gets no report from a peer that has only accepted that change', () => {
    const member = new OneMember(['a', 'b'])

    member.accept('b', 1, { 2: onlyB })

    expect(reportsOf(member)).toEqual([])
  })
})
