import { expect, test } from 'vitest'
import { OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: reads never rely on a lease, which could outlive the leadership (unlike in "Paxos Made Live", §5.2). Method: a
// leader that was confirmed a moment ago gets another read, which must wait for a new round of heartbeats.
test('each read needs a round of its own, however recently the leader was confirmed', () => {
  const member = new OneMember()
  member.campaign()
  member.promise('b')
  member.accepted('b', [1])

  member.paxos.read(1)
  member.accepted('b', [], member.state.promised, member.state.round)
  expect(member.readable.has(1)).toBe(true)

  member.paxos.read(2)
  expect(member.readable.has(2)).toBe(false)

  member.accepted('b', [], member.state.promised, member.state.round)
  expect(member.readable.has(2)).toBe(true)
})
