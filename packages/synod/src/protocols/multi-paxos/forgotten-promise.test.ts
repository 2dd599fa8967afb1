import { describe, expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { simpleMembership, type NodeId } from '../../core/index.ts'
import { skippedRounds } from './ballot.ts'
import type { Ballot, Value } from './messages.ts'

// Goal: a promise that a member has forgotten can neither choose a second value nor elect a second leader. Method: the
// test plays the peers of one member, a. `prepare(from, round)` and `accept(from, round, valuesBySlot)` deliver their
// requests, and `take(type)` removes and returns the messages that a has sent.
//
// A member that has lost records is under _repair_, and asks its peers to report their promises. If one stays silent,
// it sends `refused` to the others, to demand an election `skippedRounds` later than any promise that it knows of.

const three = ['a', 'b', 'c']
const five = ['a', 'b', 'c', 'd', 'e']

/** A member that has lost the record of its promise for the ballot (1, b), and has restarted. */
function forgetful(voters: readonly NodeId[]): OneMember {
  const member = new OneMember(voters)
  member.prepare('b', 1)
  const unreadableRecords = 1
  member.restart(unreadableRecords)
  member.sent = []
  return member
}

/** Delivers a peer's response to the member's question about promises. */
function report(member: OneMember, from: NodeId, members: readonly NodeId[], promised = ballotOf(1, 'b')): void {
  member.receive(from, { type: 'tellPromise', promised, lastIndex: 0, memberships: [{ index: 0, members }] })
}

/** Tells the member that this value is chosen in its next slot. */
function learn(member: OneMember, ballot: Ballot, value: Value): void {
  const first = member.state.decided + 1
  member.receive(ballot.id, { type: 'chosen', first, values: [{ ballot, value }], decided: first })
}

/** Fires the repair timer, at which the member asks again. After two timeouts it gives up on a silent peer. */
function wait(member: OneMember, timeouts: number): void {
  for (let count = 0; count < timeouts; count++) member.timeout('repair')
}

test('a ballot that the repair has adopted gets no promise, because another one in its round may have had it', () => {
  const member = forgetful(three)
  report(member, 'b', three, ballotOf(1, 'b'))
  report(member, 'c', three, ballotOf(1, 'c'))

  member.prepare('c', 1)

  expect(member.paxos.status.repairing).toBe(false)
  expect(member.take('promise')).toEqual([])
})

describe('with a silent peer', () => {
  // The peers report promises in round 1.
  const demanded = 1 + skippedRounds

  function afterQuorum(): OneMember {
    const member = forgetful(five)
    for (const peer of ['b', 'c', 'd']) report(member, peer, five)
    wait(member, 2)
    return member
  }

  test('the member demands no later round until a quorum of the others has reported', () => {
    const member = forgetful(five)
    for (const peer of ['b', 'c']) report(member, peer, five)

    wait(member, 10)

    expect(member.take('refused')).toEqual([])
  })

  test('the member tells all that have reported to skip every round that it may have promised', () => {
    const member = afterQuorum()

    expect(member.take('refused')).toMatchObject(['b', 'c', 'd'].map((to) => ({ to, promised: { round: demanded } })))
  })

  test('a value from a skipped round does not end the repair', () => {
    const member = afterQuorum()

    learn(member, ballotOf(2, 'b'), commandOf('x', 2))
    member.accept('b', 2, { 2: commandOf('y', 2) })

    expect(member.paxos.status.repairing).toBe(true)
    expect(member.take('accepted')).toEqual([])
  })

  test('a value from a later round ends the repair', () => {
    const member = afterQuorum()

    learn(member, ballotOf(demanded + 1, 'b'), commandOf('x', demanded + 1))

    expect(member.paxos.status.repairing).toBe(false)
  })

  test('a snapshot from a later round ends the repair, and the skipped rounds stay refused', () => {
    const member = afterQuorum()
    const snapshot = { index: 9, term: demanded + 1, membership: simpleMembership(five) }

    member.receive('b', { type: 'installSnapshot', snapshot })
    member.accept('e', 2, { 10: commandOf('y', 2) })

    expect(member.paxos.status.repairing).toBe(false)
    expect(member.take('accepted')).toEqual([])
  })
})

describe('a step beyond skipped rounds', () => {
  const demand = { type: 'refused', promised: ballotOf(skippedRounds, '') } as const

  test('is on the disk of a member before it supports the candidate', () => {
    const member = new OneMember(three)

    member.receive('b', { type: 'canvass', round: skippedRounds + 1, decided: 0 })
    member.restart()

    expect(member.take('support')).toMatchObject([{ granted: true }])
    expect(member.state.promised.round).toBe(skippedRounds)
  })

  test('is not taken with the support for an earlier round', () => {
    const member = new OneMember(three)
    member.timeout('election')

    member.receive('c', { type: 'support', round: 1, granted: false, promised: demand.promised, decided: 0 })
    member.receive('b', { type: 'support', round: 1, granted: true, promised: ballotOf(0, ''), decided: 0 })

    expect(member.take('prepare')).toEqual([])
  })

  test('is not taken in a leadership transfer, which has no canvass', () => {
    const member = new OneMember(three)
    member.accept('b', 1, {})
    member.receive('c', demand)

    member.receive('b', { type: 'handOver', ballot: ballotOf(1, 'b') })

    expect(member.take('prepare')).toEqual([])
  })
})

describe('a removed member', () => {
  /** A member that has decided this many slots. d's removal is in slot 2 and α is 8, so d votes up to slot 9. */
  function afterRemovalOfD(decided: number): OneMember {
    const member = new OneMember(['a', 'b', 'c', 'd'])
    for (let slot = 1; slot <= decided; slot++)
      learn(member, ballotOf(1, 'b'), slot === 2 ? { term: 1, membership: simpleMembership(three) } : { term: 0 })
    return member
  }

  /** Asks the member for a report, and returns the members that the report names. */
  function namedBy(member: OneMember): NodeId[] {
    member.receive('b', { type: 'askPromise' })
    return member.take('tellPromise').flatMap(({ memberships }) => memberships.flatMap(({ members }) => members))
  }

  test('is named in reports for as long as an open slot needs it', () => {
    expect(namedBy(afterRemovalOfD(8))).toContain('d')
    expect(namedBy(afterRemovalOfD(9))).not.toContain('d')
  })

  test('gets no promise from a peer that has omitted it, even after that peer restarts', () => {
    const member = afterRemovalOfD(9)
    namedBy(member) // The report omits d.
    member.restart()

    member.receive('d', { type: 'prepare', ballot: ballotOf(2, 'd'), from: 2, transfer: false })

    expect(member.take('promise')).toEqual([])
  })
})
