import { expect, it } from 'vitest'
import { runMembershipChurn } from '../fixtures/member/membership-churn.ts'

// `runMembershipChurn` simulates a cluster through sixty random events, which are membership changes, writes and
// faults. Then it heals all faults. It reports a violation if an acknowledged write was lost, a membership change got a
// wrong response, a member halted without a reason, or the members did not converge. It also counts what has happened.
//
// Random runs prove little about an event that they never contain. Together, the known seeds contain each important
// event. If a change of the timing ends that, the test adds runs until each has occurred.

const knownSeeds = [1, 8, 10]
const lastSeed = 100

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
  const occurred = new Set<string>()
  const missingEvents = (): string[] => importantEvents.filter((event) => !occurred.has(event))

  const runSeed = (seed: number): void => {
    const { violations, counts } = runMembershipChurn(seed)
    expect(violations, `seed ${seed}`).toEqual([])
    for (const event of Object.keys(counts)) occurred.add(event)
  }

  for (const seed of knownSeeds) runSeed(seed)
  for (let seed = Math.max(...knownSeeds) + 1; seed <= lastSeed && missingEvents().length > 0; seed++) runSeed(seed)

  expect(missingEvents()).toEqual([])
})
