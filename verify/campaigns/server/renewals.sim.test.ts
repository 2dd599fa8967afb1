import { expect, test } from 'vitest'
import { simulateCheck } from './campaign-runs.ts'
import { checkRenewals } from './renewals.ts'

// Goal: a leader change never shortens a renewed lease.
// Method: run `checkRenewals`, a check of the campaign `server`, in a simulated cluster of three. It renews eight
// leases, cuts the leader's power, and throws if the new leader gives a lease less time than its renewal promised.

test.each(['raft', 'multi-paxos'] as const)(
  'a new leader honors every acknowledged renewal, with %s',
  async (engine) => {
    const { failure, counts } = await simulateCheck({ engine }, checkRenewals)

    expect(failure).toBeUndefined()
    expect(counts.get('renewals that a new leader had to honor')).toBe(8)
  },
)
