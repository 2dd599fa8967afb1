import { expect, it } from 'vitest'
import { runMembershipChurn } from '../fixtures/member/membership-churn.ts'

/**
 * Goal: while members are added and removed, no acknowledged write is lost, no change gets a wrong response, no member
 * halts without reason, and the cluster converges. Method: random runs of sixty events each, after which all faults are
 * healed. Runs are added until each important event has occurred often enough.
 */
const minimum = { runs: 20, occurrences: 4 }
const runsMax = 100

/** Names under which `runMembershipChurn` counts events. `part two` is a partition between two members. */
const importantEvents = [
  'addVoter: done',
  'addLearner: done',
  'promote: done',
  'remove: done',
  'exchange a disk',
  'cut the power',
  'kill',
  'part two',
  'transfer',
  'halted: removed',
  'halted: lost-disk',
]

it('membership changes are safe under crashes, partitions and replaced disks', () => {
  const counts: Record<string, number> = {}
  const rareEvents = (): string[] => importantEvents.filter((event) => (counts[event] ?? 0) < minimum.occurrences)

  for (let seed = 1; seed <= minimum.runs || (rareEvents().length > 0 && seed <= runsMax); seed++) {
    const run = runMembershipChurn(seed)
    expect(run.violations, `seed ${seed}`).toEqual([])
    for (const [event, times] of Object.entries(run.counts)) counts[event] = (counts[event] ?? 0) + times
  }

  expect(rareEvents()).toEqual([])
})
