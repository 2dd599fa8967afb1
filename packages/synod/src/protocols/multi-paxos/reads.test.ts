import { expect, test } from 'vitest'
import { OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: the shortcuts for reads never confirm a read too early. Method: a new leader gets responses one by one.

/** A leader whose first slot is not decided yet. */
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
  member.paxos.env.roundTrip = () => 50
  member.accepted('b', [1])
  member.paxos.read(1)
  const firstRound = member.state.round

  member.paxos.read(2)
  member.accepted('b', [], member.state.promised, firstRound)

  expect([...member.readable.keys()]).toEqual([1])
})
