import { writeContact } from 'synod/internal/member'
import { expect, onTestFinished, test, vi } from 'vitest'
import { features } from '../cluster/features.ts'
import { askForTime } from './lease-time.ts'

function respondLate(_type: string, _id: bigint, told: (seconds: number) => void): () => void {
  const timer = setTimeout(() => told(10), 900)
  return () => clearTimeout(timer)
}

test.each([
  ['ask', []],
  ['askAfterRead', [features.leaseQueries]],
])('a response that arrives after a retry completes a renewal once: %s', (method, published) => {
  vi.useFakeTimers()
  onTestFinished(() => void vi.useRealTimers())
  const status = { leader: 'a', membership: { contacts: { a: writeContact({ features: published }) } } }
  const follower = {
    config: { electionTimeout: 1000 },
    member: { replica: { status }, store: { leases: new Map([[1n, {}]]) } },
    lessor: { renewHere: () => undefined, [method]: respondLate },
  }
  const answers: (number | undefined)[] = []
  askForTime(follower as never, 'leaseRenew', 1n, (seconds) => answers.push(seconds))
  vi.runAllTimers()
  expect(answers).toEqual([10])
})
