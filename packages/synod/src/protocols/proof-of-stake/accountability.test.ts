import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { rulesFor, StakeWorld } from '../../lab/proof-of-stake/stake-world.ts'
import { VirtualSignatures } from '../../simulator/index.ts'
import { isExplained, watchConflicts, type Conflict } from './accountability.ts'
import type { ProofOfStakeOptions } from './options.ts'

// Goal: when two conflicting blocks are both final, the blame is measured correctly. Method: two networks that never
// meet each finalize their own blocks, which takes votes from two thirds of the stake.
//
// A conflict says how much of the `total` stake is `guilty` of contradictory votes, and how much has `leaked`, that is,
// was taken from validators for not voting. By Casper's theorem, a conflict is possible only if
// 3 × guilty + 2 × leaked ≥ total. `isExplained` tests that inequality.

const four = ['a', 'b', 'c', 'd']
/** The stake that `StakeWorld` gives each validator. */
const stake = 32_000_000
/** How many epochs a network may take to finalize its first blocks. */
const epochsMax = 40

/** Runs two separate networks with these validators, and returns the first conflict between their final blocks. */
function conflictBetween(firstSide: string[], secondSide: string[], rules: Partial<ProofOfStakeOptions>): Conflict {
  // The networks share their keys, so a validator that runs in both signs with the same identity.
  const signatures = new VirtualSignatures()
  // This function remembers the final blocks of each node that it is shown, and returns their conflicts with earlier
  // ones. So it finds none for the first network.
  const conflictsOf = watchConflicts(rulesFor(four, rules))

  const conflicts = [firstSide, secondSide].flatMap((nodes) => {
    const world = new StakeWorld(four, { nodes, signatures, rules })
    const { env, state } = present(world.nodes[0], 'a node runs')
    // `decided` lists the node's final blocks.
    world.passUntil(() => state.decided.length > 2, epochsMax)
    return conflictsOf({ id: env.self, state })
  })
  return present(conflicts[0], 'the networks have finalized apart')
}

test('validators that vote on both sides are guilty, and nobody else is', () => {
  // c and d run in both networks, so each has three quarters of the stake.
  const conflict = conflictBetween(['a', 'c', 'd'], ['b', 'c', 'd'], { slotsPerEpoch: 2 })

  expect(conflict).toMatchObject({ total: 4 * stake, guilty: 2 * stake, leaked: 0 })
})

test('a leak explains a conflict only by the amount that has leaked', () => {
  // Neither half is a quorum until the other half's stake has leaked away. The low quotient makes that quick.
  const conflict = conflictBetween(['a', 'b'], ['c', 'd'], { slotsPerEpoch: 2, leakQuotient: 30 })

  expect(conflict.guilty).toBe(0)
  expect(isExplained(conflict)).toBe(true)
  // With nobody guilty, the inequality needs a leak of half the total, so a third is too little.
  expect(isExplained({ ...conflict, leaked: conflict.total / 3 })).toBe(false)
})
