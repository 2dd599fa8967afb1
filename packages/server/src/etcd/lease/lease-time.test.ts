import { expect, onTestFinished, test, vi } from 'vitest'
import { askForTime } from './lease-time.ts'

// A follower asks the leader to renew a lease, and asks again every 500 ms. It does so through its _lessor_, the part
// of a member that manages leases.
//
// Here, a stub of its `askAfterRead` takes 900 ms to respond. So the first response arrives while a second request is
// in flight, and the caller must still get exactly one answer.

const ttlSeconds = 10

/** Returns a function that cancels the request, as the lessor's methods do. */
function respondLate(_type: string, _id: bigint, respond: (seconds: number) => void): () => void {
  const timer = setTimeout(() => respond(ttlSeconds), 900)
  return () => clearTimeout(timer)
}

test('a response that arrives after a retry completes a renewal once', () => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())

  // Just enough of a follower, in whose store lease 1 exists.
  const follower = {
    config: { electionTimeout: 1000 },
    member: { store: { leases: new Map([[1n, {}]]) } },
    lessor: { renewHere: () => undefined, askAfterRead: respondLate },
  }

  const answers: (number | undefined)[] = []
  askForTime(follower as never, 'leaseRenew', 1n, (seconds) => answers.push(seconds))
  vi.runAllTimers()

  expect(answers).toEqual([ttlSeconds])
})
