import { expect, test } from 'vitest'
import { drawPlan, simulate } from '../../../simulator/index.ts'
import { pbftSubject, type PbftSettings } from '../index.ts'
import { abuses } from './abuses.ts'

// Goal: the campaign has drills, and correct replicas pass them. The lines `campaign: pbft` in verify/mutants/pbft.txt
// name the bugs that the monitors must find in them.

const seeds = Array.from({ length: 100 }, (_, i) => i + 1)

test('most plans of the campaign are drills, and they have every abuse', () => {
  const plans = seeds.map((seed) => drawPlan(pbftSubject, seed, { withContests: true }))

  const drills = plans.filter(({ duration }) => duration <= 6000)
  const drawnAbuses = new Set(drills.flatMap(({ settings }) => (settings as PbftSettings).abuses ?? []))

  expect(drills.length).toBeGreaterThan(80)
  expect(drills.length).toBeLessThan(100)
  expect(drawnAbuses).toEqual(new Set(abuses))
})

test.each([
  { seed: 2, about: 'membership changes' },
  { seed: 3, about: 'a busy member' },
  { seed: 4, about: 'an idle cluster' },
])('a drill with $about violates no check', ({ seed }) => {
  const drill = pbftSubject.drawDrill?.(seed)

  const outcome = drill && simulate(pbftSubject, drill)

  expect(outcome).toMatchObject({ violation: undefined, judged: true })
})
