import { describe, expect, test } from 'vitest'
import { learnNextSlot } from '../../../test/fixtures/multi-paxos/learn-next-slot.ts'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { decideNewValue, report } from '../../../test/fixtures/multi-paxos/repair-steps.ts'
import { simpleMembership, type Term } from '../../core/index.ts'
import { skippedRounds } from './ballot.ts'

// Goal: a promise that a member has forgotten can neither choose a second value nor elect a second leader.
//
// A member that has lost records is under _repair_. It asks the leader for a report, and waits until that leader has
// decided a later slot. It then skips `skippedRounds` rounds: it sends `refused`, to demand an election beyond those.
//
// Method: the test plays the peers of one member, a. `prepare(from, round)` and `accept(from, round, valuesBySlot,
// decidedSlot)` deliver their requests, and `take(type)` removes and returns the messages that a has sent.
// `commandOf(name, round)` is a value that was first proposed in that round.

const five = ['a', 'b', 'c', 'd', 'e']
/** The round that the member must demand of a leader in round 1. */
const demanded = 1 + skippedRounds

/** A member that has lost the record of its promise for the ballot (2, e), and has restarted. */
function forgetful(): OneMember {
  const member = new OneMember(five)
  member.prepare('e', 2)
  const unreadableRecords = 1
  member.restart(unreadableRecords)
  member.sent = []
  return member
}

function demandedRounds(member: OneMember): Term[] {
  return member.take('refused').map(({ promised }) => promised.round)
}

describe('until the leader has decided a new value', () => {
  test('the member follows that leader, and asks it at each heartbeat', () => {
    const member = forgetful()

    member.accept('b', 1, {})
    report(member, 'b', 1, 0)
    member.accept('b', 1, {})

    // The host can then submit a command, which an idle leader of 0.5.0 needs in order to decide anything.
    expect(member.paxos.status).toMatchObject({ leader: 'b', term: 1, repairing: true })
    expect(member.sent).toMatchObject(['b', 'b'].map((to) => ({ to, message: { type: 'askPromise' } })))
  })

  test('the reported slot does not count, because it may be older than the loss', () => {
    const member = forgetful()
    learnNextSlot(member, ballotOf(1, 'b'), { term: 1 })

    report(member, 'b', 1, 1)
    member.accept('b', 1, {}, 1)

    expect(demandedRounds(member)).toEqual([])
  })

  test('a report from another ballot does not count', () => {
    const member = forgetful()
    report(member, 'b', 1, 0)

    learnNextSlot(member, ballotOf(3, 'b'), { term: 3 })
    member.accept('b', 3, {}, 1)

    expect(demandedRounds(member)).toEqual([])
  })

  test('a value that the leader has only learned as a candidate does not count', () => {
    const member = forgetful()
    report(member, 'b', 3, 0)

    learnNextSlot(member, ballotOf(1, 'c'), { term: 1 })
    member.accept('b', 3, {}, 1)

    expect(demandedRounds(member)).toEqual([])
  })

  test('later reports of a busy leader do not postpone the repair', () => {
    const member = forgetful()
    report(member, 'b', 1, 0)
    report(member, 'b', 1, 9)

    learnNextSlot(member, ballotOf(1, 'b'), { term: 1 })
    member.accept('b', 1, {}, 1)

    expect(demandedRounds(member)).toEqual([demanded])
  })
})

describe('after the new value', () => {
  function demanding(): OneMember {
    const member = forgetful()
    decideNewValue(member, 'b', 1)
    return member
  }

  test('the member tells each leader to skip every round that it may have promised', () => {
    const member = demanding()

    member.accept('c', 3, {}, 1)

    expect(member.take('refused')).toMatchObject(['b', 'c'].map((to) => ({ to, promised: { round: demanded } })))
  })

  test('a restart forgets the demand, because later promises may be lost too', () => {
    const member = demanding()

    member.restart()
    learnNextSlot(member, ballotOf(1, 'b'), { term: 1 })
    learnNextSlot(member, ballotOf(demanded, 'b'), { term: demanded })

    expect(member.paxos.status.repairing).toBe(true)
  })

  test('a value from a skipped round does not end the repair', () => {
    const member = demanding()

    learnNextSlot(member, ballotOf(2, 'b'), commandOf('x', 2))
    member.accept('b', 2, { 3: commandOf('y', 2) })

    expect(member.paxos.status.repairing).toBe(true)
    expect(member.take('accepted')).toEqual([])
  })

  test('a value from a later round ends the repair', () => {
    const member = demanding()

    learnNextSlot(member, ballotOf(demanded + 1, 'b'), commandOf('x', demanded + 1))

    expect(member.paxos.status.repairing).toBe(false)
  })

  test('a value from the demanded round ends the repair, because the demand does not depose its leader', () => {
    const member = demanding()

    learnNextSlot(member, ballotOf(demanded, 'b'), commandOf('x', demanded))

    expect(member.paxos.status.repairing).toBe(false)
  })

  test('a snapshot from a later round ends the repair, and the skipped rounds stay refused', () => {
    const member = demanding()
    const snapshot = { index: 9, term: demanded + 1, membership: simpleMembership(five) }

    member.receive('b', { type: 'installSnapshot', snapshot })
    member.accept('e', 2, { 10: commandOf('y', 2) })

    expect(member.paxos.status.repairing).toBe(false)
    expect(member.take('accepted')).toEqual([])
  })
})

test('a promise from the journal is not repeated, because a repair by 0.5.0 may have copied it from a peer', () => {
  const member = new OneMember()
  member.prepare('c', 1)
  member.take('promise') // Discards the first response.
  member.restart()

  member.prepare('c', 1)

  expect(member.take('promise')).toEqual([])
})
