import { readdirSync } from 'node:fs'
import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { testSeed } from '../../../../scripts/seed.ts'
import { folder } from '../../../../packages/synod/test/fixtures/sqlite-store.ts'
import { accidents, pagesPlanOf, type PagesPlan } from './plan.ts'
import { runPagesPlan } from './run.ts'

// Goal: three members that replicate pages have the results of plain SQLite, and end with identical, intact files.
// Method: run the campaign `pages`, from seeds that change with every commit.

/** Returns the first plan of this kind from the test's seed on, so that the command can repeat it by its seed. */
function freshPlan(kind: Partial<PagesPlan>): PagesPlan {
  for (let seed = testSeed(); ; seed++) {
    const plan = pagesPlanOf(seed)
    if (isDeepStrictEqual(plan, { ...plan, ...kind })) return plan
  }
}

const isLinux = process.platform === 'linux'

test.runIf(isLinux).each<{ title: string; kind: Partial<PagesPlan> }>([
  { title: 'with large transactions', kind: { writesIndex: true, hasLargeTransactions: true } },
  { title: 'with all accidents', kind: { kind: 'random', writesIndex: true, accidents } },
  { title: 'of episodes', kind: { kind: 'episodes', writesIndex: true, hasLargeTransactions: false } },
  {
    title: 'with threads and other bytes at first',
    kind: { writesIndex: true, beginsUnshared: true, shareOnThread: 0.7 },
  },
  { title: 'in the slower way', kind: { writesIndex: false } },
])('a fresh seed $title violates no guarantee', async ({ kind }) => {
  const plan = freshPlan(kind)

  const { failure, checks } = await runPagesPlan(plan)

  expect(failure, `npm run campaign -- pages --seed ${plan.seed}`).toBeUndefined()
  expect(checks.counts.get('transactions that were committed')).toBeGreaterThan(0)
})

test.runIf(isLinux)('a seed repeats its run, and leaves no files', async () => {
  const plan = freshPlan({ shareOnThread: 0.2, hasLargeTransactions: false, accidents })
  const scratch = folder()

  const first = await runPagesPlan(plan, { scratch })
  const second = await runPagesPlan(plan, { scratch })

  expect(second).toEqual(first)
  expect(readdirSync(scratch)).toEqual([])
})
