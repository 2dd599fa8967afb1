import { expect, test } from 'vitest'
import { simpleMembership } from '../../../core/index.ts'
import { electorateAt, membershipAt } from '../configuration.ts'

// Goal: a member that installs a snapshot needs at least the same voters for each later slot as one that has the log.
// Method: slot 10 holds a change, which governs the slots from 14 on. Snapshots are taken before, during and after
// that.
const alpha = 4
const before = simpleMembership(['a', 'b', 'c'])
const after = simpleMembership(['c', 'd', 'e'])
const memberships = [
  { index: 0, membership: before },
  { index: 10, membership: after },
]

test.each([10, 11, 12])('a snapshot at slot %i, before the change takes effect, has both sets of voters', (index) => {
  const membership = membershipAt({ memberships, decided: index }, index, alpha)
  expect(membership).toMatchObject({ voters: after.voters, outgoing: before.voters })

  const installed = { memberships: [{ index, membership }], decided: index }
  for (let slot = index + 1; slot < 20; slot++) {
    const { voters, outgoing } = electorateAt(installed, slot, alpha)
    const needed = electorateAt({ memberships, decided: index }, slot, alpha).voters
    expect([voters, outgoing]).toContainEqual(needed)
  }
})

test.each([9, 13, 20])('a snapshot at slot %i has only one set of voters', (index) => {
  const membership = membershipAt({ memberships, decided: index }, index, alpha)
  expect(membership).toEqual(index < 10 ? before : after)
})
