import { expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// A large promise is sent in parts. Each reports the accepted values `from` one slot `through` another, and the last
// part has no `through`. The leader requests the next part with another `prepare`, and skips slots that it has decided.
//
// The test plays the peers of member a. `campaign()` makes a send its `prepare` requests. `promise(peer)` and
// `accepted(peer, slots)` deliver that peer's responses. `take(type)` removes and returns the messages that a has sent.

test('the rest of a partial promise is requested from the first undecided slot', () => {
  const member = new OneMember(['a', 'b', 'c'])
  const ballot = member.campaign()

  // c's promise stops after slot 1.
  const first = { slot: 1, ballot: { round: 0, id: 'c' }, value: commandOf('x', 0) }
  member.receive('c', { type: 'promise', ballot, from: 1, through: 1, accepted: [first], decided: 0 })

  // With b's complete promise, the member wins the election. It proposes c's value in slot 1 and an entry of its own in
  // slot 2, and b accepts both.
  member.promise('b')
  member.accepted('b', [1, 2])
  expect(member.state.decided).toBe(2)

  // At its next heartbeat, the leader asks c for the rest. c stopped before slot 2, but that slot is decided by now.
  member.take('prepare') // Discards the earlier requests.
  member.timeout('heartbeat')
  const [request] = member.take('prepare')
  expect(request).toMatchObject({ to: 'c', from: 3 })

  // c's response completes its promise, although it has never reported slot 2.
  member.receive('c', { type: 'promise', ballot, from: 3, through: undefined, accepted: [], decided: 0 })
  expect(member.state.promises['c']).toMatchObject({ complete: true })
})

test('a member supports no other candidate between the parts of its promise, however small they are', () => {
  const member = new OneMember(['a', 'b', 'c'], { maxMessageBytes: 1 })
  member.accept('b', 1, { 1: commandOf('x'), 2: commandOf('y') })
  member.timeout('lease')
  member.prepare('c', 2)
  expect(member.take('promise')).toMatchObject([{ to: 'c', through: 1 }])

  member.receive('b', { type: 'canvass', round: 3, decided: 0 })

  expect(member.take('support')).toEqual([])
})
