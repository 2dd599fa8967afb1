import { expect, test } from 'vitest'
import { OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a ballot consists of round and server id, and is never used again, not even after a restart ("Paxos Made
// Live"). Method: a candidate that loses power before and after its ballot is durable.
test('a ballot is sent only once it is durable, and the next one after a restart is higher', () => {
  const member = new OneMember()
  member.quick = false

  const first = member.campaign()
  expect(member.take('prepare')).toEqual([])

  member.sync()
  expect(member.take('prepare')).toHaveLength(2)

  member.quick = true
  member.restart()
  const second = member.campaign()
  expect(second.round).toBeGreaterThan(first.round)
  expect(second.id).toBe('a')
})
