import { expect, test } from 'vitest'
import { withoutFinalPhase } from '../../test/fixtures/simulator/cheap-runs.ts'
import { drawPlan, simulate } from '../simulator/index.ts'
import { ownSubjects } from './registry.ts'

// Goal: every protocol keeps its invariants under faults, and makes progress afterwards. Method: a few short runs of
// each. The `.sim.test.ts` files in the protocols' folders run more and longer plans.

const seeds = [2, 3]

/** The milliseconds of simulated time in which faults occur. */
const duration = 3000

test.each(ownSubjects.map(({ subject }) => subject))('$name survives short runs with random faults', (subject) => {
  const plans = seeds.map((seed) => withoutFinalPhase(drawPlan(subject, seed, { duration })))

  const outcomes = plans.map((plan) => simulate(subject, plan))

  // `judged` means that the run reached its end, where the final checks are made.
  for (const [i, outcome] of outcomes.entries())
    expect(outcome, `seed ${seeds[i]}`).toMatchObject({ violation: undefined, judged: true })

  const faults = outcomes.flatMap(({ fired }) => Array.from(fired.keys()))
  expect(faults, 'the faults that took effect').not.toEqual([])
})
