import { expect, test } from 'vitest'
import { testSeed } from '../../../../scripts/seed.ts'
import { areAmple } from '../timeouts.ts'
import { longRunGuarantees, type LibsqlCoverageGoal } from './guarantees.ts'
import { kindOfRun } from './kinds.ts'
import { ampleTimeLimit } from './limits.ts'
import { dominantWeight } from './load.ts'
import { libsqlPlanOf, type LibsqlPlan } from './plan.ts'
import { runLibsqlPlan } from './run.ts'

// @module-tag slow
// Its quicker twin is url/campaign.sim.test.ts.

// Goal: transactions are strictly serializable through faults, and succeed without them.
// Method: run the campaign `libsql`, from seeds that change with every commit.

/** Every run with threads reaches these many times. */
const usualGoals: LibsqlCoverageGoal[] = [
  'forwarded writes that the leader ran',
  'queries on threads',
  'read transactions that outlasted a write',
  'writes and commits on threads',
]

/** Returns the first suitable plan from the test's seed on, so that the command can repeat it by its seed. */
function freshPlan(isSuitable: (plan: LibsqlPlan) => boolean, kind = 'long'): LibsqlPlan {
  for (let seed = testSeed(); ; seed++) {
    const plan = libsqlPlanOf(seed)
    if (kindOfRun(seed) === kind && plan.members === 3 && isSuitable(plan)) return plan
  }
}

test('a fresh seed with ample limits and threads makes every check, and passes it', async () => {
  const plan = freshPlan(
    ({ faults, limits, load, hasThreads, hasLargeTransactions, hasMigrations, archive }) =>
      faults === 'aimed' &&
      load.weights['counters'] === dominantWeight &&
      limits.timeLimits.contended === ampleTimeLimit &&
      hasThreads &&
      !hasLargeTransactions &&
      hasMigrations &&
      archive?.skewMs === 0,
  )

  const { failure, checks } = await runLibsqlPlan(plan)

  expect(failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(checks.inForce).toEqual(new Set(longRunGuarantees))
  expect([...checks.counts.keys()]).toEqual(expect.arrayContaining(usualGoals))
})

test('a fresh seed with a short time limit and large transactions violates no guarantee', async () => {
  const plan = freshPlan(
    ({ faults, limits, hasThreads, hasLargeTransactions, hasMigrations, archive }) =>
      faults === 'random' &&
      areAmple(limits.timeouts) &&
      limits.timeLimits.contended === 30 &&
      !hasThreads &&
      hasLargeTransactions &&
      !hasMigrations &&
      archive === undefined,
  )

  const { failure, checks } = await runLibsqlPlan(plan)

  expect(failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(checks.counts.get('large transactions that were committed')).toBeGreaterThan(0)
})

test('a fresh seed with short timeouts violates no guarantee, and gives the same run twice', async () => {
  const plan = freshPlan(
    ({ limits, load, hasLargeTransactions }) =>
      !areAmple(limits.timeouts) && load.thinkMsMax === 200 && !hasLargeTransactions,
  )

  const first = await runLibsqlPlan(plan)
  const second = await runLibsqlPlan(plan)

  expect(first.failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(second, `npm run campaign -- libsql --seed ${plan.seed}`).toEqual(first)
})

test('a fresh seed with pipelines keeps the order of their calls', async () => {
  const plan = freshPlan(({ load }) => load.thinkMsMax === 100, 'pipelines')

  const { failure, checks } = await runLibsqlPlan(plan)

  expect(failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(checks.counts.get('reads before a write of their client')).toBeGreaterThan(0)
})

test.each(['lost attempts', 'setups'])('a fresh seed with %s violates no guarantee', async (kind) => {
  const plan = freshPlan(() => true, kind)

  const { failure, faults } = await runLibsqlPlan(plan)

  expect(failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(faults).toBeGreaterThan(0)
})
