import { expect, test } from 'vitest'
import { ballotOf, commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: a follower on a slow link does not fill it with copies of the values that it has requested. Method: the test
// plays the leader b, which announces decided slots but never sends their values. The follower requests them with
// `learn` messages, and repeats a request when its `learn` timer fires.

/** Delivers a heartbeat from b, which says that the slots up to `decided` are decided. */
function heartbeat(member: OneMember, { decided }: { decided: number }): void {
  const ballotRound = 1
  member.accept('b', ballotRound, {}, decided)
}

/** A follower that lacks slot 1, and the timeouts of its first five requests as multiples of the election timeout. */
function laggingFollower(): { member: OneMember; timeouts: number[] } {
  const member = new OneMember()
  // The first heartbeat only tells the follower that the slot is missing. The first request follows the second one.
  heartbeat(member, { decided: 1 })

  const timeouts: number[] = []
  for (let request = 0; request < 5; request++) {
    if (request > 0) member.timeout('learn')
    heartbeat(member, { decided: 1 })
    timeouts.push(timeoutOf(member))
  }
  return { member, timeouts }
}

/** The delay of the `learn` timer, as a multiple of the election timeout. */
function timeoutOf({ timers, options }: OneMember): number {
  const shortestDelay = timers.get('learn')?.[0] ?? Number.NaN
  return shortestDelay / options.electionTimeoutMin
}

test('requests for missing slots back off', () => {
  // The timeout doubles three times at most.
  expect(laggingFollower().timeouts).toEqual([0.5, 1, 2, 4, 4])
})

test('the backoff ends when the follower has caught up', () => {
  const { member } = laggingFollower()
  const values = [{ ballot: ballotOf(1, 'b'), value: commandOf('x') }]
  member.receive('b', { type: 'chosen', first: 1, values, decided: 1 })

  // Now slot 2 is missing, and again the second heartbeat causes the request.
  heartbeat(member, { decided: 2 })
  heartbeat(member, { decided: 2 })

  expect(timeoutOf(member)).toBe(0.5)
})

test('an election does not wait for the backoff', () => {
  const { member } = laggingFollower()
  member.take('learn') // Discards the requests so far.

  // The follower asks for support. c refuses, and reports that it has decided slot 1.
  member.timeout('election')
  member.receive('c', { type: 'support', round: 2, granted: false, promised: ballotOf(1, 'b'), decided: 1 })

  expect(member.take('learn')).toMatchObject([{ to: 'c' }])
  expect(timeoutOf(member)).toBe(0.5)
})

test('a member under repair backs off too', () => {
  const member = new OneMember()
  member.prepare('b', 1)
  const lostRecords = 1
  member.restart(lostRecords)

  heartbeat(member, { decided: 1 })
  member.timeout('learn')
  member.timers.delete('election')
  heartbeat(member, { decided: 1 })

  expect(timeoutOf(member)).toBe(1)
  // The heartbeat has restarted the election timer, which would end the backoff.
  expect(member.timers.has('election')).toBe(true)
})
