import { describe, expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'
import { present } from '../../../core/index.ts'

// Each test plays the peers of member a. `accept(from, round, valuesBySlot, decidedSlot)` delivers a leader's request,
// and `accepted(from, slots, ballot)` a follower's response. `take(type)` removes and returns the messages that a has
// sent. `commandOf(name, term)` is a command, and `member.decided` lists the decided names, with undefined for a no-op.

// Goal: a value is chosen only when a quorum has accepted it in the same ballot. Method: the leader gets a duplicate
// acceptance and one from an older ballot. A follower is told of a decision in a slot that it accepted from another
// leader.
describe('pitfall C6: a quorum belongs to one ballot', () => {
  test('a duplicate acceptance, or one from an older ballot, does not count', () => {
    const member = new OneMember(['a', 'b', 'c', 'd', 'e'])

    // a becomes the leader. It first asks whether its peers would support it (`canvass`), and then collects their
    // promises. As the leader, it proposes a no-op in slot 1.
    member.timeout('election')
    const { round } = present(member.take('canvass')[0], 'the member asks for support')
    for (const id of ['b', 'c']) {
      const { promised } = member.state
      member.receive(id, { type: 'support', round, granted: true, promised, decided: 0 })
    }
    for (const id of ['b', 'c']) member.promise(id)

    member.accepted('b', [1])
    member.accepted('b', [1])
    // This acceptance is for a ballot of round 0, which is older than a's.
    member.accepted('c', [1], ballotOf(0, 'a'))
    expect(member.decided).toEqual([])

    member.accepted('c', [1])
    expect(member.decided).toEqual([undefined])
  })

  test('a follower does not decide a value that it accepted from an earlier leader', () => {
    const member = new OneMember()
    member.accept('b', 1, { 1: commandOf('x', 1) })

    // The new leader announces that slot 1 is decided.
    member.accept('c', 2, {}, 1)
    expect(member.decided).toEqual([])

    member.accept('c', 2, { 1: commandOf('y', 2) }, 1)
    expect(member.decided).toEqual(['y'])
  })
})

// Goal: once a value of a later term is decided, a command of an earlier term is _void_, and counts as a no-op. Its
// origin considers it lost, and proposes it again (README, "Terms"). Method: a follower decides an old command after a
// newer one, and after a no-op that fills a hole.
describe('pitfall own: void commands', () => {
  test('a command is void if a value of a later term precedes it', () => {
    const member = new OneMember()

    member.accept('b', 5, { 1: commandOf('later', 4), 2: commandOf('old', 2), 3: commandOf('new', 5) }, 3)

    expect(member.decided).toEqual(['later', undefined, 'new'])
  })

  test('a command is not void if only a filled hole precedes it', () => {
    const member = new OneMember()

    // A value without a command is a no-op. One that fills a hole has the term 0.
    member.accept('b', 5, { 1: { term: 0 }, 2: commandOf('old', 2), 3: { term: 5 } }, 3)

    expect(member.decided).toEqual([undefined, 'old', undefined])
  })
})
