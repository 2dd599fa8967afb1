import { expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a value is chosen only when a quorum has accepted it in the same ballot. Method: the leader gets a duplicate
// acceptance and one from an older ballot. A follower is told of a decision in a slot that it accepted from another
// leader.

test('a duplicate acceptance, or one from an older ballot, does not count', () => {
  const member = new OneMember(['a', 'b', 'c', 'd', 'e'])

  // a becomes the leader, and proposes its no-op in slot 1.
  member.timeout('election')
  const round = member.take('canvass')[0]?.round ?? 0
  for (const id of ['b', 'c']) {
    const { promised } = member.state
    member.receive(id, { type: 'support', round, granted: true, promised, decided: 0 })
  }
  for (const id of ['b', 'c']) member.promise(id)

  member.accepted('b', [1])
  member.accepted('b', [1])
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
