import { expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// The test plays the peers of one member, a. `campaign()` and `promise(from)` make it the leader.
// `accept(from, round, valuesBySlot, decidedSlot)` and `accepted(from, slots)` deliver a peer's message, and
// `take(type)` removes and returns the messages that a has sent.

// A leader that hands over to a successor sends `handOver`, and waits for a response. A delayed message from the
// successor, for an earlier ballot, must not make the leader send it again.
test('an acceptance of an earlier ballot does not hurry a hand-over', () => {
  // a is first elected with b's promise.
  const member = new OneMember()
  const earlier = member.campaign()
  member.promise('b')
  member.accepted('b', [1])

  // c deposes a in round 2, and proposes a command in slot 2. Once c's lease has ended, a is elected again.
  const roundOfC = 2
  const lastDecidedSlot = 1
  member.accept('c', roundOfC, { 2: commandOf('x', roundOfC) }, lastDecidedSlot)
  member.timeout('lease')
  member.campaign()
  member.promise('b')
  // b accepts c's command and the new no-op, and then reports that it has decided both.
  member.accepted('b', [2, 3])
  const { promised: ballot, round, decided } = member.state
  member.receive('b', { type: 'accepted', ballot, slots: [], decided, round })

  expect(member.paxos.transfer('b')).toBe(true)
  expect(member.take('handOver')).toHaveLength(1)

  member.receive('b', { type: 'accepted', ballot: earlier, slots: [1], decided: 0, round: 0 })
  expect(member.take('handOver')).toEqual([])
})
