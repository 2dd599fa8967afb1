import { describe, expect, test } from 'vitest'
import { learnNextSlot } from '../../../../test/fixtures/multi-paxos/learn-next-slot.ts'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'
import { decideNewValue } from '../../../../test/fixtures/multi-paxos/repair-steps.ts'
import { skippedRounds } from '../ballot.ts'

// Goal: an acceptor that has lost records promises and accepts nothing until its peers have repaired it.
//
// Each test plays the peers of member a. `prepare(from, round)` and `accept(from, round, valuesBySlot, decidedSlot)`
// deliver their requests, and `take(type)` removes and returns the messages that a has sent. After hearing from a
// leader, a ignores candidates until its `lease` timer fires.

describe('pitfall A8: a forgetful acceptor is silent', () => {
  /** A member that has accepted a value in slot 1, and has restarted without that record. */
  function forgetful(): OneMember {
    const member = new OneMember()
    member.accept('b', 1, { 1: commandOf('x') })
    member.take('accepted') // Discards the response.
    const unreadableRecords = 1
    member.restart(unreadableRecords)
    return member
  }

  test('an acceptor that has lost records promises and accepts nothing', () => {
    const member = forgetful()

    member.prepare('c', 2)
    member.accept('c', 2, { 1: commandOf('y', 2) })
    member.timeout('election')

    // It may still ask for decided values.
    expect(member.sent.filter(({ message }) => message.type !== 'learn')).toEqual([])
  })

  test('it promises again once it has decided a value of a round beyond its forgotten promises', () => {
    const member = forgetful()
    const laterRound = 2 + skippedRounds
    decideNewValue(member, 'b', 1)

    // It makes no promise in the election that it has demanded.
    member.timeout('lease')
    member.prepare('b', laterRound)
    expect(member.take('promise')).toEqual([])

    learnNextSlot(member, ballotOf(laterRound, 'b'), { term: laterRound })
    member.prepare('c', laterRound + 1)
    expect(member.take('promise')).toMatchObject([{ decided: 2 }])

    // The end of the repair is durable.
    member.restart()
    expect(member.paxos.status.repairing).toBe(false)
  })
})
