import { expect, test } from 'vitest'
import { isTimePlan, planOf, type Plan } from './plan.ts'
import { runPlan } from './run.ts'

// Goal: `replicate()` keeps its guarantees through faults and deployments.
// Method: run the campaign `replicate` once for each kind of plan, under a light load. The
// nightly workflow runs new seeds under the full load.

/** Five members and slow commands make a run longer, so only one kind has them. */
const short = { members: 3, hasSlowCommands: false } as const

const kinds: readonly Partial<Plan>[] = [
  { ...short, change: 'code', storage: 'sqlite', hasOverflows: true, keepsLog: false },
  { ...short, change: 'option', keepsLog: false },
  { ...short, change: 'adoption', storage: 'collections', keepsLog: true, hasJoin: true },
  { ...short, change: 'conversion' },
  { change: 'code', storage: 'collections', members: 5, hasSlowCommands: true },
]

/** Returns the plan of this kind that has the lowest seed, with one caller on each member. */
function firstPlan(kind: Partial<Plan>): Plan {
  for (let seed = 1; ; seed++) {
    const plan = planOf(seed)
    if (isTimePlan(plan)) continue

    const isOfKind = Object.entries(kind).every(([field, value]) => plan[field as keyof Plan] === value)
    if (isOfKind) return { ...plan, callersPerMember: 1 }
  }
}

test.each(kinds)('a run violates no guarantee: %j', async (kind) => {
  const plan = firstPlan(kind)

  const { failure, checks } = await runPlan(plan)

  expect(failure).toBeUndefined()
  expect(checks.inForce).toContain('a call gets the outcome of its command')
})

test('the faults pause if they keep a member from catching up, and resume for the deployment', async () => {
  const plan = { ...firstPlan({ ...short, change: 'adoption' }), unsteadyMsMax: 0 }

  const { failure, timeline, checks } = await runPlan(plan)

  expect(failure).toBeUndefined()
  expect(checks.counts.get('runs whose faults paused for a member to catch up')).toBe(1)

  const resumedAt = timeline.findIndex((line) => line.includes('the random faults resume'))
  const lastDeployedAt = timeline.findLastIndex((line) => line.includes('restarts with the code of round 2'))
  expect(timeline.slice(resumedAt, lastDeployedAt)).toContainEqual(expect.stringMatching(/partition|lossyLinks/))
})

test('a seed gives the same run again, although its stack overflows at other points', async () => {
  const plan = firstPlan({ ...short, change: 'code', storage: 'collections', hasOverflows: true })

  // The first run has made the compiler optimize the code, which changes the sizes of its stack frames.
  const first = await runPlan(plan)
  const second = await runPlan(plan)

  expect(first.failure).toBeUndefined()
  expect(second).toEqual(first)
})

test('members of PBFT that lie about the time violate no guarantee', async () => {
  const plan = { seed: 1, engine: 'pbft', members: 4, skewMaxMs: 300, isVersioned: true } as const

  const { failure, checks } = await runPlan(plan)

  expect(failure).toBeUndefined()
  expect(checks.inForce).toContain('the time lags by at most its bound')
})
