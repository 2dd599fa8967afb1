import { describe, expect, test } from 'vitest'
import { chainGrowth, doubleSpendProbability, selfishRevenue, type DoubleSpend } from '../../chain/index.ts'
import { seeded } from '../../core/index.ts'
import { mean } from '../simulation/mean.ts'
import { delayedGrowth } from './delayed-growth.ts'
import { doubleSpendSucceeds } from './double-spend-race.ts'
import { selfishRound } from './selfish-miner.ts'

// Goal: attacks on the production block tree and fork choice rule succeed as often as the papers predict. Method: fixed
// seeds and 99.9% confidence intervals. `synod chain attack` takes more samples.
//
// `share` is the attacker's fraction of the hash rate. `mean` returns an average, and the margin of its confidence
// interval. The tests also limit that margin, because a wide interval would accept any result.

describe("the double-spend rate matches the exact formula, not Nakamoto's approximation in §11", () => {
  // The attacker must overtake the honest chain (`get-ahead`), or only match it if it has mined one block in advance.
  const cases: { share: number; confirmations: number; attack: DoubleSpend }[] = [
    { share: 0.3, confirmations: 2, attack: 'get-ahead' },
    { share: 0.3, confirmations: 2, attack: 'one-block-in-advance' },
    { share: 0.1, confirmations: 1, attack: 'get-ahead' },
    { share: 0.4, confirmations: 6, attack: 'one-block-in-advance' },
  ]
  test.each(cases)('share $share, $confirmations confirmations, $attack', ({ share, confirmations, attack }) => {
    const stream = seeded(1)
    const attempt = { share, confirmations, attack }

    const races = Array.from({ length: 1000 }, () => (doubleSpendSucceeds(attempt, stream) ? 1 : 0))

    const { average, margin } = mean(races)
    expect(Math.abs(average - doubleSpendProbability(share, confirmations, attack))).toBeLessThan(margin)
    expect(margin).toBeLessThan(0.055)
  })
})

// A selfish miner withholds its blocks. `followed` is the fraction of honest miners that build on its block in a tie.
// Its revenue is its fraction of the chain's blocks. Each round adds `all` blocks, of which `own` are the miner's.
test.each([
  { share: 0.3, followed: 0 },
  { share: 0.4, followed: 0.5 },
  { share: 0.35, followed: 1 },
])(
  'pitfall M20: a selfish miner with $share of the work, followed by $followed of the others',
  ({ share, followed }) => {
    const stream = seeded(1)

    const rounds = Array.from({ length: 2000 }, () => selfishRound({ share, followed }, stream))

    // Rounds differ in length, so the revenue is a ratio of two means, and has no margin of its own. To get one, take
    // how far the miner's blocks in each round are from the expected `revenue * all`, relative to an average round.
    const blocksPerRound = mean(rounds.map(({ all }) => all)).average
    const revenue = mean(rounds.map(({ own }) => own)).average / blocksPerRound
    const { margin } = mean(rounds.map(({ own, all }) => (own - revenue * all) / blocksPerRound))
    expect(Math.abs(revenue - selfishRevenue(share, followed))).toBeLessThan(margin)
    expect(margin).toBeLessThan(0.08)
  },
)

test('pitfall M21: no depth protects a payment from a miner with most of the work', () => {
  const stream = seeded(1)
  const successesIn50Races = (share: number): number => {
    const attempt = { share, confirmations: 50, attack: 'get-ahead' } as const
    return Array.from({ length: 50 }, () => doubleSpendSucceeds(attempt, stream)).filter(Boolean).length
  }

  expect(successesIn50Races(0.3)).toBe(0)
  expect(successesIn50Races(0.6)).toBe(50)
})

test('the chain grows by 1/(1 + blocks per delay) with many miners, and faster with four', () => {
  // The fraction of the mined blocks that extend the chain, if half a block is found per propagation delay.
  const growth = (miners: number): { average: number; margin: number } => {
    // This yields the chain's height after each block that is found.
    const heights = delayedGrowth({ blocksPerDelay: 0.5, miners }, seeded(1))
    const blocksPerSample = 100
    const heightAfterNextSample = (): number => {
      for (let i = 1; i < blocksPerSample; i++) heights.next()
      return heights.next().value
    }

    // Each sample is the height that the chain gains while 100 blocks are found.
    const fractions: number[] = []
    let previous = heightAfterNextSample()
    for (let sample = 0; sample < 40; sample++) {
      const height = heightAfterNextSample()
      fractions.push((height - previous) / blocksPerSample)
      previous = height
    }
    return mean(fractions)
  }

  const many = growth(100_000)
  expect(Math.abs(many.average - chainGrowth(0.5))).toBeLessThan(many.margin)
  expect(many.margin).toBeLessThan(0.03)
  // The formula gives 2/3. Few miners waste less, because each one knows its own blocks at once.
  expect(growth(4).average).toBeGreaterThan(0.72)
})
