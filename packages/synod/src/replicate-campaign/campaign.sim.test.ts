import { expect, test } from 'vitest'
import { testSeed } from '../../../../scripts/seed.ts'
import { planOf, type Plan } from './plan.ts'
import { runPlan } from './run.ts'

// Goal: `replicate()` keeps its guarantees through faults and deployments.
// Method: run the campaign of `synod simulate replicate` once for each kind of plan, from seeds that change with every
// commit. So these tests demand only what holds for every seed.

const kinds: readonly Partial<Plan>[] = [
  { engine: 'raft', storage: 'collections', change: 'code' },
  { engine: 'multi-paxos', storage: 'sqlite', change: 'code' },
  { storage: 'collections', change: 'option' },
  { storage: 'sqlite', change: 'option' },
]

/** Returns the first plan of this kind from the test's seed on, so that the command can repeat it by its seed. */
function freshPlan(kind: Partial<Plan>): Plan {
  for (let seed = testSeed(); ; seed++) {
    const plan = planOf(seed)
    if (Object.entries(kind).every(([field, value]) => plan[field as keyof Plan] === value)) return plan
  }
}

test.each(kinds)('a fresh seed violates no guarantee: %j', async (kind) => {
  const plan = freshPlan(kind)

  const { failure, checks } = await runPlan(plan)

  expect(failure, `npx synod simulate replicate --seed ${plan.seed}`).toBeUndefined()
  expect(checks.inForce).toContain('a call gets the outcome of its command')
})
