import { expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a follower on a slow link does not fill it with copies of the values that it has requested.

/** A follower that lacks slot 1, and the timeouts of its first five requests as multiples of the election timeout. */
function laggingFollower(): { member: OneMember; timeouts: number[] } {
  const member = new OneMember()
  member.accept('b', 1, {}, 1)

  // The second heartbeat that reports the missing slot causes the first request.
  const timeouts: number[] = []
  for (let request = 0; request < 5; request++) {
    if (request > 0) member.timeout('learn')
    member.accept('b', 1, {}, 1)
    timeouts.push(timeoutOf(member))
  }
  return { member, timeouts }
}

function timeoutOf({ timers, options }: OneMember): number {
  return (timers.get('learn')?.[0] ?? Number.NaN) / options.electionTimeoutMin
}

test('requests for missing slots back off', () => {
  expect(laggingFollower().timeouts).toEqual([0.5, 1, 2, 4, 4])
})

test('the backoff ends when the follower has caught up', () => {
  const { member } = laggingFollower()
  const values = [{ ballot: ballotOf(1, 'b'), value: commandOf('x') }]
  member.receive('b', { type: 'chosen', first: 1, values, decided: 1 })

  member.accept('b', 1, {}, 2)
  member.accept('b', 1, {}, 2)

  expect(timeoutOf(member)).toBe(0.5)
})

test('an election does not wait for the backoff', () => {
  const { member } = laggingFollower()
  member.take('learn')

  member.timeout('election')
  member.receive('c', { type: 'support', round: 2, granted: false, promised: ballotOf(1, 'b'), decided: 1 })

  expect(member.take('learn')).toMatchObject([{ to: 'c' }])
  expect(timeoutOf(member)).toBe(0.5)
})
