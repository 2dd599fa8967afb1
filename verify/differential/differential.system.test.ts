import { expect, test } from 'vitest'
import { testSeed } from '../../scripts/seed.ts'
import { Campaign, repeatCommand, seedsForAllPaths } from './campaign.ts'
import { describeFailure } from './print.ts'

// Goal: a statement has the outcome that it has on a local file, on every path. Method: see README.md.

const seedsMin = 3

test('generated SQL has the same outcomes as on a local file, on every path', { timeout: 900_000 }, async () => {
  const firstSeed = testSeed()
  const campaign = new Campaign()
  const needsMore = (): boolean => campaign.seeds < seedsMin || campaign.missedPaths.length > 0

  while (needsMore() && campaign.seeds < seedsForAllPaths) {
    const seed = firstSeed + campaign.seeds
    const failure = await campaign.run(seed)
    if (failure !== undefined) expect.fail(`${describeFailure(failure, 1)}\nshrink it: ${repeatCommand(seed)}`)
  }

  expect(campaign.pathCounts.size).toBeGreaterThan(0)
  expect(campaign.missedPaths).toEqual([])
})
