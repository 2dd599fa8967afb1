import { describe, expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Each test plays the peers of member a. `prepare(from, round)` and `accept(from, round, valuesBySlot)`
// deliver their requests, and `take(type)` removes and returns the messages that a has sent. a ignores candidates after
// hearing from a leader, until its `lease` timer fires.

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
