import { expect, test } from 'vitest'
import { simulateMembers } from '../fixtures/simulated-cluster.ts'

// Goal: a request waits for 5 seconds plus two election timeouts, as in etcd, but never for less than 7 seconds.
// Method: a write at a member that has lost its quorum, in simulated time.

const stopGraceMs = 5000

test.for([
  { electionTimeout: 500, seconds: 7 },
  { electionTimeout: 3000, seconds: 11 },
])('the request timeout follows the election timeout of $electionTimeout ms', async ({ electionTimeout, seconds }) =>
  simulateMembers(3, { electionTimeout }, async (cluster) => {
    await cluster.member(2).stop(stopGraceMs)
    await cluster.member(3).stop(stopGraceMs)

    const began = performance.now()
    const outcome = await cluster.ask(1, 'KV/Put', { key: btoa('k'), value: btoa('v') })
    const waitedSeconds = Math.floor((performance.now() - began) / 1000)

    expect(outcome).toHaveProperty('error')
    expect(waitedSeconds).toBe(seconds)
  }),
)
