import { expect, it } from 'vitest'
import { runMembershipChurn } from '../fixtures/member/membership-churn.ts'

/**
 * Goal: while members are added and removed, no acknowledged write is lost, no change gets a wrong response, no member
 * halts without reason, and the cluster converges. Method: random runs of sixty events each, after which all faults are
 * healed. Runs are added until each important event has occurred often enough.
 */
const least = { runs: 20, times: 4 }

const wanted = [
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
  const rare = (): string[] => wanted.filter((what) => (counts[what] ?? 0) < least.times)
  for (let seed = 1; seed <= least.runs || (rare().length > 0 && seed <= 100); seed++) {
    const play = runMembershipChurn(seed)
    expect(play.violations, `seed ${seed}`).toEqual([])
    for (const [what, times] of Object.entries(play.counts)) counts[what] = (counts[what] ?? 0) + times
  }
  expect(rare()).toEqual([])
})
