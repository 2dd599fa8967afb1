import { expect, test } from 'vitest'
import { chainGrowth, confirmationsBelow, doubleSpendProbability, selfishRevenue, tolerableShare } from './laws.ts'

// Goal: the formulas for proof of work give the published values. Method: tables that were computed for this project
// from the papers.
//
// A `share` is the attacker's fraction of the hash rate. To reverse a payment, the attacker's secret branch must
// overtake the honest one (`get-ahead`). With `one-block-in-advance`, the attacker has mined a block before paying, and
// only needs to match the honest miners' new blocks.

test('pitfall M19: the double-spend probability is exact, unlike the approximation in §11 of the Bitcoin paper', () => {
  const inAdvance = [
    { share: 0.1, confirmations: 1, exact: 0.2 },
    { share: 0.1, confirmations: 6, exact: 0.0005914 },
    { share: 0.2, confirmations: 5, exact: 0.0391629 },
    { share: 0.3, confirmations: 6, exact: 0.1564496 },
    { share: 0.3, confirmations: 10, exact: 0.0651067 },
  ]
  for (const { share, confirmations, exact } of inAdvance)
    expect(doubleSpendProbability(share, confirmations, 'one-block-in-advance')).toBeCloseTo(exact, 7)

  expect(doubleSpendProbability(0.3, 6, 'get-ahead')).toBeCloseTo(0.0891, 4)
  // With no confirmations, the attacker only has to get one block ahead. The chance of that is 0.3 / 0.7.
  expect(doubleSpendProbability(0.3, 0, 'get-ahead')).toBeCloseTo(3 / 7, 12)
  // With half of the hash rate, the attacker always succeeds in the end.
  expect(doubleSpendProbability(0.5, 100, 'get-ahead')).toBe(1)
})

test('computes the confirmations needed for a double-spend risk below 0.1%', () => {
  const inAdvance = [
    { share: 0.1, needed: 6 },
    { share: 0.15, needed: 9 },
    { share: 0.2, needed: 13 },
    { share: 0.25, needed: 20 },
    { share: 0.3, needed: 32 },
    { share: 0.35, needed: 58 },
    { share: 0.4, needed: 133 },
    { share: 0.45, needed: 539 },
  ]
  for (const { share, needed } of inAdvance)
    expect(confirmationsBelow(0.001, share, 'one-block-in-advance')).toBe(needed)

  expect(confirmationsBelow(0.001, 0.3, 'get-ahead')).toBe(29)
  expect(confirmationsBelow(0.001, 0.5, 'get-ahead')).toBe(undefined)
})

test("computes a selfish miner's revenue", () => {
  // The arguments are the miner's share, and the fraction of honest miners that build on its block in a tie. The result
  // is the miner's fraction of the chain's blocks.
  expect(selfishRevenue(0.3, 0)).toBeCloseTo(0.273126, 6)
  expect(selfishRevenue(0.25, 0.5)).toBeCloseTo(0.25, 12)
  expect(selfishRevenue(0.45, 1)).toBeCloseTo(0.709423, 6)
})

test('computes chain growth and the tolerable attacker share', () => {
  // Both take the number of blocks that are mined while one block propagates. The growth is the fraction of blocks that
  // extend the chain. The tolerable share is the largest at which the honest chain still outgrows the attacker's.
  expect(chainGrowth(0.5)).toBeCloseTo(2 / 3, 12)
  expect(tolerableShare(0)).toBe(0.5)
  expect(tolerableShare(0.1)).toBeCloseTo(0.488, 3)
  expect(tolerableShare(1)).toBeCloseTo(0.382, 3)
})
