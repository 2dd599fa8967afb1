import { expect, test } from 'vitest'
import { testSeed } from '../../../../../scripts/seed.ts'
import { libsqlPlanOf, type LibsqlPlan } from '../plan.ts'
import { runLibsqlPlan } from '../run.ts'
import type { TransitionPlan } from './plan.ts'

// Goal: each transition survives faults at its steps, and loses no write.
// Method: make the short runs of the campaign `libsql`, from seeds that change with every commit.

/** Returns the first plan of this kind from the test's seed on, so that the command can repeat it by its seed. */
function freshPlan(kind: TransitionPlan['kind']): LibsqlPlan {
  for (let seed = testSeed(); ; seed++) {
    const plan = libsqlPlanOf(seed)
    if (plan.transition?.kind === kind) return plan
  }
}

test.each([
  { kind: 'import', check: 'a cluster begins with the state that it was given' },
  { kind: 'lineage', check: 'a recovery finds the lineage with all writes' },
  { kind: 'lease', check: 'a recovery finds the lineage with all writes' },
] as const)('a fresh seed with only one $kind violates no guarantee', async ({ kind, check }) => {
  const plan = freshPlan(kind)

  const { failure, checks } = await runLibsqlPlan(plan)

  expect(failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(checks.inForce).toContain(check)
})

test('a fresh seed with a restore violates no guarantee, and repeats its run although it uses real files', async () => {
  const plan = freshPlan('restore')

  const first = await runLibsqlPlan(plan)
  const second = await runLibsqlPlan(plan)

  expect(first.failure, `npm run campaign -- libsql --seed ${plan.seed}`).toBeUndefined()
  expect(first.checks.inForce).toContain('the founders of a cluster agree on its state')
  expect(second).toEqual(first)
})
