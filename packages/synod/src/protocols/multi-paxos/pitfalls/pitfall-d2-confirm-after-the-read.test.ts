import { expect, test } from 'vitest'
import { OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a read is answered when a quorum has answered a round that began after it.
// Method: a leader whose followers answer an older round, then the newest one.
test('a response to an older round does not confirm a read', () => {
  const member = new OneMember()
  member.campaign()
  member.promise('b')
  member.accepted('b', [1], member.state.promised, 1)
  expect(member.state.decided).toBe(1)

  const { round } = member.state
  expect(member.paxos.read(1)).toBe(true)

  member.accepted('b', [], member.state.promised, round)
  expect(member.readable.size).toBe(0)

  member.accepted('b', [], member.state.promised, member.state.round)
  expect(member.readable.get(1)).toBe(1)
})

test('a read that new voters confirm includes the last slots of the old ones, which a later leader may have decided', () => {
  const member = new OneMember(['a', 'b', 'c', 'd', 'e'], { alpha: 4 })
  member.campaign()
  member.receive('c', { type: 'support', round: 1, granted: true, promised: member.state.promised, decided: 0 })
  for (const peer of ['b', 'c']) member.promise(peer)
  for (const peer of ['b', 'c']) member.accepted(peer, [1])
  member.paxos.change([
    { type: 'remove', id: 'd' },
    { type: 'remove', id: 'e' },
  ])
  member.settle()
  for (const peer of ['b', 'c']) member.accepted(peer, [2])

  // The acceptances of slots 3 to 5 were sent before the read. Since then, c, d and e may have elected another leader.
  member.paxos.read(1)
  member.accepted('b', [], member.state.promised, member.state.round)
  for (const peer of ['c', 'd']) member.accepted(peer, [3, 4, 5])

  expect(member.readable.get(1)).toBe(5)
})
