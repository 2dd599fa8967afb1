import { expect, test } from 'vitest'
import { OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a leader announces a decision to a follower at once and in one message, but not before the follower has the
// value. An announcement that overtook the value would make the follower request it again. Method: one follower
// responds late.

/** Removes the leader's announcements from its outbox, and returns their receivers with the decided slot. */
function takeAnnouncements(member: OneMember): [string, number][] {
  const announcements = member.take('accept').filter(({ proposals }) => proposals.length === 0)
  return announcements.map(({ to, decided }) => [to, decided])
}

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
  takeAnnouncements(member)

  member.paxos.propose({ origin: 'a', sequence: 1, checksum: 1, bytes: new Uint8Array(1) })
  member.settle()
  expect(member.take('accept').map(({ to, decided, proposals }) => [to, decided, proposals.length])).toEqual([
    ['b', 1, 1],
    ['c', 1, 1],
  ])

  member.accepted('c', [1])
  expect(takeAnnouncements(member)).toEqual([])
})
