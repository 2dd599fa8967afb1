import { expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a read waits until every value that phase 1 found is decided, because another leader may already have shown it
// to a client. Method: b reports a value in slot 2, and accepts that slot last. It responds to the read's round before
// that.
test('no read is answered before all that phase 1 reported is decided', () => {
  const member = new OneMember()
  member.campaign()
  member.promise('b', { 2: { round: 0, id: 'c', value: commandOf('x') } })

  expect(member.paxos.read(1)).toBe(true)

  member.accepted('b', [1, 3], member.state.promised, 9)
  expect(member.readable.size).toBe(0)

  member.accepted('b', [2], member.state.promised, 9)
  member.accepted('b', [], member.state.promised, 10)
  expect(member.decided).toEqual([undefined, 'x', undefined])
  expect(member.readable.get(1)).toBe(3)
})
