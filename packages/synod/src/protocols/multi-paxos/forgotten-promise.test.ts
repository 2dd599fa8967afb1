import { describe, expect, test } from 'vitest'
import { learnNextSlot } from '../../../test/fixtures/multi-paxos/learn-next-slot.ts'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { present, simpleMembership, type NodeId } from '../../core/index.ts'
import { skippedRounds } from './ballot.ts'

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

/** Fires the repair timer, at which the member asks again. After two timeouts it gives up on a silent peer. */
function wait(member: OneMember, timeouts: number): void {
  for (let count = 0; count < timeouts; count++) member.timeout('repair')
}

test('after a repair, the member makes no second promise in the round of the ballot that it has adopted', () => {
  const member = forgetful(three)
  report(member, 'b', three, ballotOf(1, 'b'))
  report(member, 'c', three, ballotOf(1, 'c'))

  // The repair has adopted (1, c), but the forgotten promise went to (1, b). A member promises only once per round.
  member.prepare('c', 1)

  expect(member.paxos.status.repairing).toBe(false)
  expect(member.take('promise')).toEqual([])
})

// A cluster's only voter chooses values without its peers, and may even add voters of which they never hear.
describe('the only voter', () => {
  const onlyB = { term: 1, membership: simpleMembership(['b']) }

  /** a is the only voter. It has added the learner b in slot `added`, and has lost the record of a later value. */
  function damagedOnlyVoter(): { member: OneMember; added: number } {
    const member = new OneMember(['a'])
    member.settle()
    member.paxos.change([{ type: 'addLearner', id: 'b', contact: '' }])
    member.settle()
    const added = member.state.decided
    member.paxos.persistDecided()
    member.paxos.propose(present(commandOf('x', member.state.promised.round).command, 'the value is a command'))
    member.settle()

    const unreadableRecords = 1
    member.restart(unreadableRecords)
    return { member, added }
  }

  test('is not repaired by a peer, which may lack values that were chosen', () => {
    const { member, added } = damagedOnlyVoter()
    const memberships = [{ index: added + 1, members: ['a', 'b'] }]

    // Not even a peer that leads is enough. a may since have elected itself, without telling anyone.
    member.receive('b', { type: 'tellPromise', promised: ballotOf(2, 'b'), lastIndex: added, memberships })
    member.accept('b', 2, { [added + 1]: { term: 2 } }, added + 1)

    expect(member.state.decided).toBe(added + 1)
    expect(member.paxos.status.repairing).toBe(true)
  })

  test('does not rely on a learner that has received nothing', () => {
    const { member } = damagedOnlyVoter()

    member.receive('b', { type: 'tellPromise', promised: ballotOf(0, 'b'), lastIndex: 0, memberships: [] })

    expect(member.state.repair).toMatchObject({ told: ['b'], known: false })
  })

  test('waits for a voter of which it has learned during its repair', () => {
    const { member } = damagedOnlyVoter()
    const withC = { ...simpleMembership(['a', 'c']), learners: ['b'] }
    learnNextSlot(member, ballotOf(2, 'c'), { term: 2, membership: withC })

    member.receive('b', { type: 'tellPromise', promised: ballotOf(0, 'b'), lastIndex: 0, memberships: [] })

    expect(member.state.repair).toMatchObject({ awaiting: ['c'], known: false })
  })

  test('gets no report from a peer that has decided to leave it alone', () => {
    const member = new OneMember(['a', 'b'])
    for (const value of [{ term: 1 }, onlyB]) learnNextSlot(member, ballotOf(1, 'b'), value)

    member.receive('b', { type: 'askPromise' })

    expect(member.take('tellPromise')).toEqual([])
  })

  test('gets no report from a peer that has only accepted that change', () => {
    const member = new OneMember(['a', 'b'])
    member.accept('b', 1, { 2: onlyB })

    member.receive('b', { type: 'askPromise' })

    expect(member.take('tellPromise')).toEqual([])
  })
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

    learnNextSlot(member, ballotOf(2, 'b'), commandOf('x', 2))
    member.accept('b', 2, { 2: commandOf('y', 2) })

    expect(member.paxos.status.repairing).toBe(true)
    expect(member.take('accepted')).toEqual([])
  })

  test('a value from a later round ends the repair', () => {
    const member = afterQuorum()

    learnNextSlot(member, ballotOf(demanded + 1, 'b'), commandOf('x', demanded + 1))

    expect(member.paxos.status.repairing).toBe(false)
  })

  test('a value from the demanded round ends the repair, because the demand does not depose its leader', () => {
    const member = afterQuorum()

    learnNextSlot(member, ballotOf(demanded, 'b'), commandOf('x', demanded))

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
