import { describe, expect, test } from 'vitest'
import { OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a leader announces a decision to a follower at once and in one message, but not before the follower has the
// value. An announcement that overtook the value would make the follower request it again.
//
// Method: the test plays the followers of member a, and c responds late. `accepted(from, slots)` delivers a follower's
// response, and `take(type)` removes and returns the messages that a has sent. An announcement is an `accept` message
// without proposals.

describe('pitfall own: announcing a decision', () => {
  /** Removes the leader's announcements from its outbox, and returns their receivers with the decided slot. */
  function takeAnnouncements(member: OneMember): { to: string; decided: number }[] {
    const announcements = member.take('accept').filter(({ proposals }) => proposals.length === 0)
    return announcements.map(({ to, decided }) => ({ to, decided }))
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
    expect(takeAnnouncements(member)).toEqual([{ to: 'b', decided: 1 }])

    member.accepted('c', [1])
    expect(takeAnnouncements(member)).toEqual([{ to: 'c', decided: 1 }])
  })

  test('a follower that is sent the next value learns of the decision with it, and gets no other announcement', () => {
    const member = leaderOfThree()
    member.accepted('b', [1])
    takeAnnouncements(member) // Discards the announcement to b.

    member.paxos.propose({ origin: 'a', sequence: 1, checksum: 1, bytes: new Uint8Array(1) })
    member.settle()
    expect(member.take('accept')).toMatchObject([
      { to: 'b', decided: 1, proposals: [{ slot: 2 }] },
      { to: 'c', decided: 1, proposals: [{ slot: 2 }] },
    ])

    member.accepted('c', [1])
    expect(takeAnnouncements(member)).toEqual([])
  })
})
