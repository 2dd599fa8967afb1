import { expect, test } from 'vitest'
import { simulateCheck } from './campaign-runs.ts'
import { checkRestoredVolumes } from './restored-volumes.ts'

// Goal: a cluster continues from restored volumes, and its clients notice.
// Method: run `checkRestoredVolumes`, a check of the campaign `server`, in a simulated cluster of three. It puts
// older copies of the members' disks back. It throws if a revision is then used twice, if a watch from before does not
// fail as `Compacted`, or if the holder of a lease is not told.

test.each(['raft', 'multi-paxos'] as const)(
  'no revision is reused, and watches and leases end, with %s',
  async (engine) => {
    const { failure, counts } = await simulateCheck({ engine, timeLimit: 200_000 }, checkRestoredVolumes)

    expect(failure).toBeUndefined()
    // The count shows that the check got as far as its verdict.
    expect(counts.get('recoveries from restored volumes')).toBe(1)
  },
)
