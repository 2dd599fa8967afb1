import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { drawPlan, simulate, type Plan } from '../../simulator/index.ts'
import { pbftSubject, type PbftSettings } from './index.ts'

// Goal: despite network, clock, disk and machine faults, and arbitrary messages from up to f replicas, the honest
// replicas execute the same commands, and make progress once they can reach each other.
// Method: random simulator runs. `drawPlan(subject, seed, options)` returns a plan, and a test with a large seed
// repeats a run that reaches the case in its title. In a plan, `errands` are the admin operations, `liars` are the
// Byzantine replicas, and a `patience` of 0 skips the liveness check. An outcome's `progress` is the result of that
// check.

/** Situations that at least one of the runs must reach. */
const goals = [
  'a new view with requests of the old one',
  'a view change goes on after a restart',
  'behind the stable checkpoint',
]

/** Leaves out the faults that are aimed at particular moments. The seeds below were chosen for their other faults. */
const withoutAimedFaults = { without: ['strikes'] } as const

test('random runs violate no invariant and reach the coverage goals', () => {
  const unreached = new Set(goals)

  // Run at least five seeds, and up to thirty while a goal is missing.
  for (let seed = 1; seed <= 5 || (unreached.size > 0 && seed <= 30); seed++) {
    const run = simulate(pbftSubject, drawPlan(pbftSubject, seed, { duration: 3000, ...withoutAimedFaults }))
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    for (const situation of run.reached) unreached.delete(situation)
  }

  expect([...unreached]).toEqual([])
})

test('a replica that runs twice under one identity is harmless', () => {
  const plan = drawPlan(pbftSubject, 3, { nodes: 4, without: 'all', duration: 1000, load: 20 })
  // `twins` runs two instances of a, each of which talks to a different half of the replicas.
  const settings = { ...(plan.settings as PbftSettings), liars: { a: 'twins' } }

  expect(simulate(pbftSubject, { ...plan, settings }).violation).toBe(undefined)
})

test('a member can be added before the initial members have connected', () => {
  const plan = drawPlan(pbftSubject, 1_331_000_344, withoutAimedFaults)
  const early = { ...plan, duration: 3000, patience: 0 }

  // The seed's first admin operation must still be the addition.
  expect(plan.errands[0]).toMatchObject({ newcomers: [{ id: 'n1' }] })
  expect(simulate(pbftSubject, early).violation).toBe(undefined)
})

test('progress is not required of initial members that have not connected', () => {
  const plan = drawPlan(pbftSubject, 1_660_180_028, withoutAimedFaults)
  // The disk of d is full from the start.
  const faults = [{ type: 'fullDisk', at: 0, for: 1900, node: 'd', spare: 0 }] as const

  const run = simulate(pbftSubject, { ...plan, faults, errands: plan.errands.slice(0, 1), operations: [] })

  expect(run.violation).toBe(undefined)
  // Without a violation, a missing result means that the liveness check was skipped.
  expect(run.progress).toBe(undefined)
})

test('progress is not required of a learner that is removed after the faults end', () => {
  const plan = drawPlan(pbftSubject, 1_311_000_189, withoutAimedFaults)

  // The seed's outage would come only after the liveness check.
  expect(simulate(pbftSubject, { ...plan, outage: [] }).violation).toBe(undefined)
})

test('a damaged member fetches 700 decisions, one per message, within the fixed time limit', () => {
  // The seed's slowdown of all disks would come only after the liveness check.
  const { slowdown: _, ...plan } = drawPlan(pbftSubject, 1_450_300_421, withoutAimedFaults)

  const { violation, progress } = simulate(pbftSubject, plan)

  expect(violation).toBe(undefined)
  expect(progress?.took).toBeLessThan(40_000)
})

test('on healthy links, a backup that withholds its requests from the primary causes no view change', () => {
  const plan = drawPlan(pbftSubject, 1, { nodes: 4, without: 'all', duration: 3000, load: 2 })
  const pbft = { viewChangeTimeout: 500, statusInterval: 100 }

  const run = simulate(pbftSubject, { ...plan, errands: [], settings: { pbft, liars: { d: 'withhold' } } })

  expect(run.violation).toBe(undefined)
  expect(run.reached).not.toContain('a view after the first')
})

test('the checks see the state of a reverted member again once it has restarted', () => {
  // Member a starts on an older copy, halts, restarts and is repaired. It then acknowledges the removal of d.
  const file = new URL('testdata/removal-after-a-revert.json', import.meta.url)
  const { plan } = JSON.parse(readFileSync(file, 'utf8')) as { plan: Plan }

  const run = simulate(pbftSubject, plan)

  expect(run.violation).toBe(undefined)
})
