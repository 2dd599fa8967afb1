import { describe, expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: an acceptor that has lost records promises nothing until its peers have repaired it, and accepts nothing until
// all of them have reported what it may have promised.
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

  /** Delivers a peer's report that it has promised b's ballot in `round`, and has a value in slot 1. */
  function reportPromise(member: OneMember, from: string, round: number): void {
    const memberships = [{ index: 0, members: ['a', 'b', 'c'] }]
    member.receive(from, { type: 'tellPromise', promised: ballotOf(round, 'b'), lastIndex: 1, memberships })
  }

  test('an acceptor that has lost records promises and accepts nothing', () => {
    const member = forgetful()
    expect(member.take('askPromise').map(({ to }) => to)).toEqual(['b', 'c'])

    member.prepare('c', 2)
    member.accept('c', 2, { 1: commandOf('y', 2) })
    member.timeout('election')

    // It may still ask for decided values.
    expect(member.sent.filter(({ message }) => message.type !== 'learn')).toEqual([])
  })

  test('it accepts again once all peers have reported, and adopts the highest promise', () => {
    const member = forgetful()

    // One report is not enough.
    reportPromise(member, 'b', 3)
    member.accept('b', 3, { 1: commandOf('x') })
    expect(member.take('accepted')).toEqual([])

    reportPromise(member, 'c', 1)
    expect(member.state.promised).toEqual(ballotOf(3, 'b'))

    member.accept('b', 3, { 1: commandOf('x') })
    expect(member.take('accepted')).toHaveLength(1)
  })

  test('it promises again once its lost slots are decided', () => {
    const member = forgetful()
    reportPromise(member, 'b', 3)
    reportPromise(member, 'c', 1)
    member.accept('b', 3, { 1: commandOf('x') })

    // It makes no promise while slot 1 is undecided.
    member.timeout('lease')
    member.prepare('c', 4)
    expect(member.take('promise')).toEqual([])

    // b announces that slot 1 is decided, which ends the repair.
    member.accept('b', 3, {}, 1)
    expect(member.paxos.status.repairing).toBe(false)

    member.timeout('lease')
    member.prepare('c', 4)
    expect(member.take('promise')).toMatchObject([{ decided: 1 }])

    // The end of the repair is durable.
    member.restart()
    expect(member.paxos.status.repairing).toBe(false)
  })
})
