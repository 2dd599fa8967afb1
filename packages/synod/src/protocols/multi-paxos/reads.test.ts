import { expect, test } from 'vitest'
import { OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Before a read is served, a quorum must confirm that the leader still leads. That normally takes a round of
// heartbeats, but the leader has two shortcuts:
//
// - If the leader and one follower are a quorum, that follower's read request is itself the confirmation.
//   `isConfirmedBy(follower)` tells whether this shortcut applies.
// - If the followers are distant, the leader starts a new round while an earlier one is still in flight.
//
// Goal: neither shortcut confirms a read too early. Method: the test plays the peers of a, one of three members.
// `accepted(from, slots, ballot, round)` delivers a peer's response, and `readable` has the confirmed reads.

/** A leader whose first slot is not decided yet. b has supported it and promised. */
function newLeader(): OneMember {
  const member = new OneMember()
  member.campaign()
  member.promise('b')
  return member
}

test("a leader confirms a follower's read only once its first slot is decided", () => {
  const member = newLeader()
  expect(member.paxos.isConfirmedBy('b')).toBe(false)

  member.accepted('b', [1])

  expect(member.paxos.isConfirmedBy('b')).toBe(true)
})

test('with distant followers, a read does not join the round that is in flight', () => {
  const member = newLeader()
  member.paxos.env.roundTrip = () => 50 // Milliseconds, which makes every follower distant.
  member.accepted('b', [1])
  const earlierRead = 1
  const laterRead = 2
  member.paxos.read(earlierRead)
  const firstRound = member.state.round

  // b responds only to the round that began before the later read.
  member.paxos.read(laterRead)
  member.accepted('b', [], member.state.promised, firstRound)

  expect([...member.readable.keys()]).toEqual([earlierRead])
})
