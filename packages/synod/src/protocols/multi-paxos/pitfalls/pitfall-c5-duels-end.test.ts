import { expect, test } from 'vitest'
import { ballotOf, OneMember } from '../../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: two candidates do not preempt each other forever. Each waits for a random time, a live leader is protected, and
// a candidate that hears of a higher ballot gives up. Method: check one member's timers and responses.

test('a candidate waits for a time drawn from [T, 2T)', () => {
  const member = new OneMember()
  const { electionTimeoutMin } = member.options

  member.campaign()

  expect(member.timers.get('election')).toEqual([electionTimeoutMin, 2 * electionTimeoutMin])
})

test('a member ignores candidates while it hears from a leader', () => {
  const member = new OneMember()
  member.accept('b', 1, {})

  member.prepare('c', 2)
  member.receive('c', { type: 'canvass', round: 2, decided: 0 })
  expect([...member.take('promise'), ...member.take('support')]).toEqual([])

  member.timeout('lease')
  member.prepare('c', 2)
  expect(member.take('promise')).toHaveLength(1)
})

test("a refused candidate gives up, and next uses a higher round than the refusal's", () => {
  const member = new OneMember()
  member.campaign()

  member.receive('b', { type: 'refused', promised: ballotOf(7, 'c') })

  expect(member.state.role).toBe('follower')
  expect(member.campaign().round).toBe(8)
})
