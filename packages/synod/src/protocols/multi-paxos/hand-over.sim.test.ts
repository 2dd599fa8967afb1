import { expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// The test plays the peers of one member, a. `campaign()` and `promise(from)` make it the leader.
// `accept(from, round, valuesBySlot, decidedSlot)` and `accepted(from, slots)` deliver a peer's message, and
// `take(type)` removes and returns the messages that a has sent.

// A leader that transfers its leadership sends `handOver` to the successor. In case that is lost, it repeats it after
// each `accepted` from the successor. A delayed `accepted` for an earlier ballot must not have that effect.
test('an acceptance of an earlier ballot does not hurry a hand-over', () => {
  // a is first elected with b's promise, and b accepts its no-op in slot 1.
  const member = new OneMember()
  const earlierBallot = member.campaign()
  member.promise('b')
  member.accepted('b', [1])

  // c deposes a with a ballot of round 2, and proposes a command in slot 2.
  const roundOfC = 2
  const lastDecidedSlot = 1
  member.accept('c', roundOfC, { 2: commandOf('x', roundOfC) }, lastDecidedSlot)

  // a stops trusting c as the leader when its timer `lease` fires, and is then elected again.
  member.timeout('lease')
  member.campaign()
  member.promise('b')

  // b accepts c's command and the new no-op, and then reports that it has decided both. A successor must have caught
  // up like this. The `round` of an `accepted` message echoes the number of a heartbeat, and is not a ballot's round.
  member.accepted('b', [2, 3])
  const { promised: currentBallot, decided, round: heartbeatNumber } = member.state
  member.receive('b', { type: 'accepted', ballot: currentBallot, slots: [], decided, round: heartbeatNumber })

  expect(member.paxos.transfer('b')).toBe(true)
  expect(member.take('handOver')).toHaveLength(1)

  // A copy of b's very first acceptance arrives late.
  member.receive('b', { type: 'accepted', ballot: earlierBallot, slots: [1], decided: 0, round: 0 })
  expect(member.take('handOver')).toEqual([])
})
