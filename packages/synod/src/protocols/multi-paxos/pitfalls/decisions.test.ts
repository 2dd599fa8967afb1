import { describe, expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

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
    const round = member.take('canvass')[0]?.round ?? 0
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

// Goal: a leader announces a decision to a follower at once and in one message, but not before the follower has the
// value. An announcement that overtook the value would make the follower request it again. Method: one follower
// responds late.
describe('pitfall own: announcing a decision', () => {
  /** Removes the leader's announcements from its outbox, and returns their receivers with the decided slot. */
  function takeAnnouncements(member: OneMember): [string, number][] {
    const announcements = member.take('accept').filter(({ proposals }) => proposals.length === 0)
    return announcements.map(({ to, decided }) => [to, decided])
  }

  /** a leads, and has proposed its no-op in slot 1. The messages with that proposal are discarded. */
  function leaderOfThree(): OneMember {
    const member = new OneMember()
    member.campaign()
    member.promise('b')
    member.take('accept')
    return member
  }

  test('each follower is told of a decision as soon as it has accepted everything', () => {
    const member = leaderOfThree()

    member.accepted('b', [1])
    expect(member.state.decided).toBe(1)
    expect(takeAnnouncements(member)).toEqual([['b', 1]])

    member.accepted('c', [1])
    expect(takeAnnouncements(member)).toEqual([['c', 1]])
  })

  test('a follower that is sent the next value learns of the decision with it, and gets no other announcement', () => {
    const member = leaderOfThree()
    member.accepted('b', [1])
    takeAnnouncements(member) // Discards the announcement to b.

    member.paxos.propose({ origin: 'a', sequence: 1, checksum: 1, bytes: new Uint8Array(1) })
    member.settle()
    // Both followers get one message, with slot 1 as decided and one proposal.
    expect(member.take('accept').map(({ to, decided, proposals }) => [to, decided, proposals.length])).toEqual([
      ['b', 1, 1],
      ['c', 1, 1],
    ])

    member.accepted('c', [1])
    expect(takeAnnouncements(member)).toEqual([])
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
