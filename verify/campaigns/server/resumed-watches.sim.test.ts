import { expect, test } from 'vitest'
import { simulateCheck } from './campaign-runs.ts'
import { enableAuthentication } from './permissions.ts'
import { checkResumedWatches } from './resumed-watches.ts'

// Goal: a watch that resumes at a lagging member misses nothing and repeats nothing, however that member catches up.
// Method: run `checkResumedWatches`, a check of the campaign `server`, in a simulated cluster of three.

test.each([
  { engine: 'raft', hasUsers: false },
  { engine: 'multi-paxos', hasUsers: true },
] as const)('watches resume at a member that lags, with $engine', async ({ engine, hasUsers }) => {
  const { failure, counts } = await simulateCheck({ engine, hasUsers }, async (trial) => {
    if (hasUsers) await enableAuthentication(trial)
    await checkResumedWatches(trial)
  })

  expect(failure).toBeUndefined()
  // Without these situations, the check would prove little.
  expect(counts.get('watches that resumed ahead of their member')).toBeGreaterThan(2)
  expect(counts.get('snapshots installed under resumed watches')).toBeGreaterThan(0)
})
