import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { knownSeedsFirst, withoutFinalPhase } from '../../../test/fixtures/simulator/cheap-runs.ts'
import type { MembershipChange } from '../../core/index.ts'
import { drawPlan, simulate, type AdminOperation, type Plan } from '../../simulator/index.ts'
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

  for (const seed of knownSeedsFirst([1, 2, 6], { last: 60, isGoalMissing: () => unreached.size > 0 })) {
    const plan = drawPlan(pbftSubject, seed, { nodes: 4, duration: 3000, ...withoutAimedFaults })
    const run = simulate(pbftSubject, withoutFinalPhase(plan))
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

/** An admin operation that asks all of a, b, c and d for their consent to a change. */
function consentAt(at: number, change: MembershipChange): AdminOperation {
  const newcomers = change.type === 'addLearner' ? [{ id: change.id, after: 0 }] : []
  return { at, nodes: ['a'], type: change.type, newcomers, operation: { change, few: false } }
}

/** A plan for four honest replicas without faults, in which every message takes `latency` milliseconds. */
function quietPlan({ duration, latency }: { duration: number; latency: number }): Plan {
  const plan = drawPlan(pbftSubject, 1, { nodes: 4, without: 'all', duration, load: 2 })
  const settings = { ...(plan.settings as PbftSettings), liars: {} }
  return { ...plan, settings, latency: { kind: 'uniform', min: latency, max: latency }, patience: 8000 }
}

test('progress is not required of a learner that is removed after the faults end', () => {
  // The liveness check cuts all links until it has chosen its `core`, so the removal is decided only after that.
  const errands = [
    consentAt(1000, { type: 'addLearner', id: 'n1', contact: '{"v":1}' }),
    consentAt(2995, { type: 'remove', id: 'n1' }),
  ]

  const { violation, progress } = simulate(pbftSubject, { ...quietPlan({ duration: 3000, latency: 5 }), errands })

  expect(violation).toBe(undefined)
  expect(progress?.core).toContain('n1')
})

test('a damaged member fetches its missing decisions, one per message, without pausing between them', () => {
  const quiet = quietPlan({ duration: 5000, latency: 20 })
  const drawn = quiet.settings as PbftSettings
  // A message holds only one decision, and there is no snapshot to fetch instead.
  const pbft = { ...drawn.pbft, checkpointInterval: 16, window: 48, maxMessageBytes: 64, snapshotInterval: 100_000 }
  const puts = Array.from({ length: 100 }, (_, i) => ({
    at: 500 + 40 * i,
    client: `client ${i}`,
    node: 'a',
    operation: { type: 'put', key: 'a', value: String(i) },
  }))
  // Member d is down from before the first put until the liveness check.
  const faults = [{ type: 'truncation', node: 'd', at: 300, for: 5000 }] as const

  // The seed selects the `core`, the members that must make progress in that check.
  const run = simulate(pbftSubject, { ...quiet, seed: 2, settings: { ...drawn, pbft }, operations: puts, faults })

  expect(run.violation).toBe(undefined)
  expect(run.progress?.core).toContain('d')
  // It needs 2 s. If it waited for the others' next status in between, it would need almost 5 s.
  expect(run.progress?.took).toBeLessThan(3000)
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

test('a distant member gets the time that the commands of its repair take', () => {
  // Member a is damaged, and 120 ms from b and c. Its 288 commands take more than the 40 s of the liveness check.
  const file = new URL('testdata/repair-of-a-distant-member.json', import.meta.url)
  const { plan } = JSON.parse(readFileSync(file, 'utf8')) as { plan: Plan }

  const run = simulate(pbftSubject, plan)

  expect(run.violation).toBe(undefined)
  expect(run.progress?.took).toBeGreaterThan(plan.patience)
})

test('a replica may ignore a request that its origin sends after its removal', () => {
  const file = new URL('testdata/request-from-a-removed-learner.json', import.meta.url)
  const { plan } = JSON.parse(readFileSync(file, 'utf8')) as { plan: Plan }

  const run = simulate(pbftSubject, plan)

  expect(run.violation).toBe(undefined)
})
