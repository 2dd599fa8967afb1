import { libsqlPlanOf, planOf, runLibsqlPlan, runPlan } from 'synod/internal/replicate-campaign'
import { expect, test } from 'vitest'
import { run } from '../../../test/fixtures/processes.ts'

test('synod simulate replicate prints the timeline of one seed, and what it has covered', async () => {
  const { code, stdout } = await run(['simulate', 'replicate', '--seed', '1'])

  expect(stdout).toMatch(/^Seed 1: [^]*restarts with the code[^]*calls with an outcome[^]*No violation in 1 run\./)
  expect(code).toBe(0)
})

test('the bundled command repeats the run of a seed in the source', async () => {
  // A failed test of the campaign recommends the command. This seed converts an immutable state, with stack overflows.
  const seed = 7
  const { duration } = await runPlan(planOf(seed))

  const { stdout } = await run(['simulate', 'replicate', '--seed', String(seed), '--json'])

  expect(JSON.parse(stdout)).toMatchObject({ hours: duration / 3_600_000 })
})

test('synod simulate libsql repeats the run of a seed in the source, and reports what it has covered', async () => {
  const seed = 1
  const { duration, checks } = await runLibsqlPlan(libsqlPlanOf(seed))

  const { code, stdout } = await run(['simulate', 'libsql', '--seed', String(seed), '--json'])

  expect(JSON.parse(stdout)).toMatchObject({ hours: duration / 3_600_000, checks: Object.fromEntries(checks.counts) })
  expect(code).toBe(0)
})
