import { describe, expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { simpleMembership, type NodeId } from '../../core/index.ts'
import { skippedRounds } from './ballot.ts'
import type { Ballot, Value } from './messages.ts'

// Goal: a promise that a member has forgotten can neither choose a second value nor elect a second leader.
//
// A member that has lost records is under _repair_. It asks its peers to report their promises, and adopts the highest
// one. If a peer stays silent, the forgotten promise may have gone to that peer, in an unknown round. The member then
// skips `skippedRounds` rounds, which is sure to be enough: it sends `refused` to the others, to demand an election in
// a round beyond those.
//
// Method: the test plays the peers of one member, a. `prepare(from, round)` and `accept(from, round, valuesBySlot)`
// deliver their requests, and `take(type)` removes and returns the messages that a has sent. `commandOf(name, round)`
// is a value that was first proposed in that round.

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

  // The repair has adopted (1, c), but the forgotten promise went to (1, b). A member promises only once per round.
  member.prepare('c', 1)

  expect(member.paxos.status.repairing).toBe(false)
  expect(member.take('promise')).toEqual([])
})

describe('with a silent peer', () => {
  // The peers report promises in round 1.
  const demanded = 1 + skippedRounds

  /** A member to which b, c and d have reported, and which has given up on e. */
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

// Skipping is safe only because no candidate can be far ahead of what a quorum has on disk. So before a candidate makes
// a large step, such as the one past the skipped rounds, it must _canvass_ for that round: it asks a quorum for their
// support, and each supporter first stores the round before it.
describe('a step beyond skipped rounds', () => {
  /** What a peer under repair sends to demand an election beyond the skipped rounds. */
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

    // a has canvassed for round 1. c's response tells it of the skipped rounds, so b's support no longer suffices.
    member.receive('c', { type: 'support', round: 1, granted: false, promised: demand.promised, decided: 0 })
    member.receive('b', { type: 'support', round: 1, granted: true, promised: ballotOf(0, ''), decided: 0 })

    expect(member.take('prepare')).toEqual([])
  })

  test('is not taken in a leadership transfer, which has no canvass', () => {
    const member = new OneMember(three)
    // b leads in round 1, and hands over after a has heard the demand.
    member.accept('b', 1, {})
    member.receive('c', demand)

    member.receive('b', { type: 'handOver', ballot: ballotOf(1, 'b') })

    expect(member.take('prepare')).toEqual([])
  })
})

describe('a removed member', () => {
  /**
   * A member that has decided this many slots. d's removal is in slot 2. In this fixture a new membership takes effect
   * 8 slots later, so d still votes up to slot 9.
   */
  function afterRemovalOfD(decided: number): OneMember {
    const member = new OneMember(['a', 'b', 'c', 'd'])
    const removal = { term: 1, membership: simpleMembership(three) }
    const noOp = { term: 0 }
    for (let slot = 1; slot <= decided; slot++) learn(member, ballotOf(1, 'b'), slot === 2 ? removal : noOp)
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

    // The asker will not ask d about its forgotten promise, so d must never win an election with that promise.
    member.receive('d', { type: 'prepare', ballot: ballotOf(2, 'd'), from: 2, transfer: false })

    expect(member.take('promise')).toEqual([])
  })
})
