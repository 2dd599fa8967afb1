import { expect, test } from 'vitest'
import { testSeed } from '../../../../../scripts/seed.ts'
import { areAmple } from '../../timeouts.ts'
import { ampleTimeLimit } from '../limits.ts'
import { libsqlPlanOf, type LibsqlPlan } from '../plan.ts'
import { runLibsqlPlan } from '../run.ts'
import type { UrlPlan } from './plan.ts'

// Goal: callers at the URL get what the manual promises, whatever the balancer does to their messages.
// Method: make the runs of the campaign `libsql` that use the URL, from seeds that change with every commit.

/** Returns the first suitable plan with ample limits from the test's seed on, so that the command can repeat it. */
function freshPlan(isSuitable: (url: UrlPlan) => boolean): LibsqlPlan {
  for (let seed = testSeed(); ; seed++) {
    const plan = libsqlPlanOf(seed)
    const { timeouts, timeLimits } = plan.limits

    const isAmple = areAmple(timeouts) && timeLimits.contended === ampleTimeLimit
    if (isAmple && plan.url !== undefined && isSuitable(plan.url)) return plan
  }
}

test('a fresh seed with clients that send any request violates no guarantee, and gives the same run twice', async () => {
  const plan = freshPlan(({ clients }) => clients.count === 12)

  const first = await runLibsqlPlan(plan)
  const second = await runLibsqlPlan(plan)

  expect(first.failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(first.checks.counts.get('URL: commits that were acknowledged')).toBeGreaterThan(0)
  expect(second).toEqual(first)
})

test('a fresh seed with a crowd and a small budget makes messages wait, and violates no guarantee', async () => {
  const plan = freshPlan(
    ({ crowd, pacingLimits }) =>
      crowd.count === 80 && pacingLimits.budgetBytes === 10_000 && pacingLimits.smallMessageBytes === 0,
  )

  const { failure, checks } = await runLibsqlPlan(plan)

  expect(failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(checks.counts.get('URL: messages that found others waiting for memory')).toBeGreaterThan(0)
  expect(checks.inForce).toContain("the URL's memory is free once its clients have gone")
})
