import { isDeepStrictEqual } from 'node:util'
import { expect, test } from 'vitest'
import { testSeed } from '../../../../../scripts/seed.ts'
import { longRunGuarantees, type LibsqlCoverageGoal } from './guarantees.ts'
import { ampleTimeLimit, libsqlPlanOf, type LibsqlPlan } from './plan.ts'
import { runLibsqlPlan } from './run.ts'

// Goal: transactions are strictly serializable through faults, and succeed without them.
// Method: run the campaign of `synod simulate libsql`, from seeds that change with every commit.

type PlanKind = Pick<LibsqlPlan, 'faults' | 'timeLimit' | 'storage' | 'hasLargeTransactions' | 'hasThreads'>

/** Every run with threads reaches these many times. */
const usualGoals: LibsqlCoverageGoal[] = [
  'forwarded writes that the leader ran',
  'queries on threads',
  'read transactions that outlasted a write',
  'writes and commits on threads',
]

/**
 * Returns the first plan of this kind from the test's seed on, so that the command can repeat it by its seed. A plan with
 * an archive has migrations too.
 */
function freshPlan(kind: PlanKind, hasArchive: boolean): LibsqlPlan {
  for (let seed = testSeed(); ; seed++) {
    const plan = libsqlPlanOf(seed)
    const isOfKind =
      plan.transition === undefined && plan.members === 3 && isDeepStrictEqual(plan, { ...plan, ...kind })
    const hasRightArchive = hasArchive ? plan.archive?.skewMs === 0 : plan.archive === undefined
    if (isOfKind && hasRightArchive && plan.hasMigrations === hasArchive) return plan
  }
}

test('a fresh seed with an ample time limit and a switch to pages with threads makes every check, and passes it', async () => {
  const kind = {
    faults: 'aimed',
    timeLimit: ampleTimeLimit,
    storage: 'switch',
    hasLargeTransactions: false,
    hasThreads: true,
  } as const
  const plan = freshPlan(kind, /* hasArchive */ true)

  const { failure, checks } = await runLibsqlPlan(plan)

  expect(failure, `npx synod simulate libsql --seed ${plan.seed}`).toBeUndefined()
  expect(checks.inForce).toEqual(new Set(longRunGuarantees))
  expect([...checks.counts.keys()]).toEqual(expect.arrayContaining(usualGoals))
})

test('a fresh seed with a short time limit and large transactions violates no guarantee', async () => {
  const kind = {
    faults: 'random',
    timeLimit: 30,
    storage: 'pages',
    hasLargeTransactions: true,
    hasThreads: false,
  } as const
  const plan = freshPlan(kind, /* hasArchive */ false)

  const { failure, checks } = await runLibsqlPlan(plan)

  expect(failure, `npx synod simulate libsql --seed ${plan.seed}`).toBeUndefined()
  expect(checks.counts.get('large transactions that were committed')).toBeGreaterThan(0)
})
