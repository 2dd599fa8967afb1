import { expect, test } from 'vitest'
import { simulateCheck } from './campaign-runs.ts'
import { checkLeaseIsKept } from './kept-leases.ts'
import { enableAuthentication } from './permissions.ts'

// Goal: a holder whose renewals reach a live leader keeps its lease. Method: run `checkLeaseIsKept`, a check of
// the campaign `server`, with each of its hindrances. It throws if the lease is gone afterwards.

test.each([
  { hindrance: 'hanging-disk', engine: 'raft', members: 3, hasUsers: false },
  { hindrance: 'hanging-disk', engine: 'multi-paxos', members: 3, hasUsers: true },
  { hindrance: 'full-disk', engine: 'raft', members: 3, hasUsers: true },
  { hindrance: 'full-disk', engine: 'multi-paxos', members: 3, hasUsers: false },
  { hindrance: 'lagging-follower', engine: 'raft', members: 3, hasUsers: true },
  { hindrance: 'lagging-follower', engine: 'multi-paxos', members: 5, hasUsers: false },
] as const)('a lease outlasts a $hindrance: $engine, $members members, users $hasUsers', async (plan) => {
  const { hindrance, ...options } = plan

  const { failure, counts } = await simulateCheck(options, async (trial) => {
    if (trial.hasUsers) await enableAuthentication(trial)
    await checkLeaseIsKept(trial, hindrance)
  })

  expect(failure).toBeUndefined()
  expect(counts.get('leases that had to outlast a member that cannot write')).toBeGreaterThan(0)
})
