import { expect, it } from 'vitest'
import { runMembershipChurn } from '../fixtures/member/membership-churn.ts'

// `runMembershipChurn` simulates a cluster through sixty random events, which are membership changes, writes and
// faults. Then it heals all faults. It reports a violation if an acknowledged write was lost, a membership change got a
// wrong response, a member halted without a reason, or the members did not converge. It also counts what has happened.
//
// Random runs prove little about an event that they never contain. So the test adds runs until each important event has
// occurred often enough.

const runsMin = 6
const runsMax = 100
const occurrencesMin = 2

/** The names under which `runMembershipChurn` counts these events. */
const importantEvents = [
  // Membership changes that have succeeded.
  'addVoter: done',
  'addLearner: done',
  'promote: done',
  'remove: done',
  // Faults.
  'exchange a disk', // A member gets an empty disk.
  'cut the power',
  'kill',
  'part two', // The network between two members is cut.
  // A leadership transfer.
  'transfer',
  // A member has stopped itself for a good reason.
  'halted: removed',
  'halted: lost-disk',
]

it('membership changes are safe under crashes, partitions and replaced disks', () => {
  const totals: Record<string, number> = {}
  const tooRareEvents = (): string[] => importantEvents.filter((event) => (totals[event] ?? 0) < occurrencesMin)

  const runSeed = (seed: number): void => {
    const { violations, counts } = runMembershipChurn(seed)
    expect(violations, `seed ${seed}`).toEqual([])
    for (const [event, count] of Object.entries(counts)) totals[event] = (totals[event] ?? 0) + count
  }

  for (let seed = 1; seed <= runsMin; seed++) runSeed(seed)
  for (let seed = runsMin + 1; seed <= runsMax && tooRareEvents().length > 0; seed++) runSeed(seed)

  expect(tooRareEvents()).toEqual([])
})
