import { describe, expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Each test plays the peers of member a. `prepare(from, round)` and `accept(from, round, valuesBySlot, decidedSlot)`
// deliver their requests, and `take(type)` removes and returns the messages that a has sent. a ignores candidates after
// hearing from a leader, until its `lease` timer fires.

// Goal: an acceptor that has lost records promises nothing until its peers have repaired it, and accepts nothing until
// all of them have reported what it may have promised. Method: one member that loses its last accepted value.
describe('pitfall A8: a forgetful acceptor is silent', () => {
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

  test('it accepts again once all peers have reported, and promises once its lost slots are decided', () => {
    const member = forgetful()

    // One report is not enough.
    reportPromise(member, 'b', 3)
    member.accept('b', 3, { 1: commandOf('x') })
    expect(member.take('accepted')).toEqual([])

    // With all reports, it adopts the highest promise and accepts values.
    reportPromise(member, 'c', 1)
    expect(member.state.promised).toEqual(ballotOf(3, 'b'))

    member.accept('b', 3, { 1: commandOf('x') })
    expect(member.take('accepted')).toHaveLength(1)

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

    member.restart()
    expect(member.paxos.status.repairing).toBe(false)
  })
})

// Goal: an acceptor checks its promise again in phase 2, and both promises and accepted values are durable before it
// responds ("Paxos Made Simple", §2.2). Method: one acceptor. With `quick` off, its disk syncs only when the test says
// so.
describe('pitfall C1: a promise is checked and durable', () => {
  test('a proposal below the promise is refused, even from the previous leader', () => {
    const member = new OneMember()
    member.accept('b', 1, { 1: commandOf('x') })
    // The first prepare is ignored, because the lease has to end before another candidate is considered.
    member.prepare('c', 2)
    member.timeout('lease')
    member.prepare('c', 2)

    member.accept('b', 1, { 2: commandOf('y') })

    expect(member.take('refused')).toMatchObject([{ to: 'b', promised: ballotOf(2, 'c') }])
    expect(member.state.log).toHaveLength(1)
  })

  test('a promise is sent only once it is durable, and survives a restart', () => {
    const member = new OneMember()
    member.quick = false

    member.prepare('b', 1)
    expect(member.take('promise')).toEqual([])

    member.sync()
    expect(member.take('promise')).toMatchObject([{ to: 'b', ballot: ballotOf(1, 'b') }])

    member.restart()
    expect(member.state.promised).toEqual(ballotOf(1, 'b'))
  })

  test('an acceptance is sent only once it is durable, and is reported after a restart', () => {
    const member = new OneMember()
    member.quick = false

    member.accept('b', 1, { 1: commandOf('x') })
    expect(member.take('accepted')).toEqual([])

    member.sync()
    expect(member.take('accepted')).toMatchObject([{ to: 'b', slots: [1] }])

    member.quick = true
    member.restart()
    member.prepare('c', 2)
    expect(member.take('promise')).toMatchObject([
      { accepted: [{ slot: 1, ballot: ballotOf(1, 'b'), value: commandOf('x') }] },
    ])
  })
})
