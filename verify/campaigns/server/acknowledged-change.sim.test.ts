import { expect, test } from 'vitest'
import { simulateCheck } from './campaign-runs.ts'
import { checkAcknowledgedChange } from './acknowledged-change.ts'
import { enableAuthentication } from './permissions.ts'

// Goal: a crash never takes back a change to the permissions at the member that acknowledged it.
// Method: run `checkAcknowledgedChange`, a check of the campaign `server`, in a simulated cluster of three. The check
// makes a change through one member, crashes all members, and restarts only that member. It throws if the member then
// serves a call that the change forbids. With users, the change withdraws a permission. Without them, it enables
// authentication.

test.each([
  { engine: 'raft', hasUsers: false },
  { engine: 'multi-paxos', hasUsers: true },
] as const)(
  'a lone member enforces the change that it acknowledged last, with $engine',
  async ({ engine, hasUsers }) => {
    const { failure, counts } = await simulateCheck({ engine, hasUsers }, async (trial) => {
      if (hasUsers) await enableAuthentication(trial)
      await checkAcknowledgedChange(trial)
    })

    expect(failure).toBeUndefined()
    // The count shows that the check got as far as its verdict.
    expect(counts.get('lone members that had to enforce an acknowledged change')).toBe(1)
  },
)
