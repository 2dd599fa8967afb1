import { libsqlPlanOf, pagesPlanOf, planOf, runLibsqlPlan, runPagesPlan, runPlan } from './replicate/index.ts'
import { expect, test } from 'vitest'
import { runCommand } from './run-command.ts'

// @module-tag slow
// Its quicker twin is verify/campaigns/replicate/campaign.sim.test.ts.

test('the campaign replicate repeats the run of a seed in a test, and prints its timeline and coverage', async () => {
  // A failed test of the campaign recommends the command. This seed converts an immutable state, with stack overflows.
  const seed = 58
  const { timeline } = await runPlan(planOf(seed))

  const { code, stdout } = await runCommand(['replicate', '--seed', String(seed)])

  expect(stdout).toContain(timeline.join('\n'))
  expect(stdout).toMatch(/^Seed 58: [^]*restarts with the code[^]*calls with an outcome[^]*No violation in 1 run\./)
  expect(code).toBe(0)
})

test('the campaign libsql repeats the run of a seed in a test, and reports what it has covered', async () => {
  // This seed is quick, because it makes only one transition.
  const seed = 230
  const { duration, checks } = await runLibsqlPlan(libsqlPlanOf(seed))

  const { code, stdout } = await runCommand(['libsql', '--seed', String(seed), '--json'])

  expect(JSON.parse(stdout)).toMatchObject({ hours: duration / 3_600_000, checks: Object.fromEntries(checks.counts) })
  expect(code).toBe(0)
})

test('the campaign pages repeats the run of a seed in a test, and prints its timeline', async () => {
  const seed = 3
  const { timeline } = await runPagesPlan(pagesPlanOf(seed))

  const { code, stdout } = await runCommand(['pages', '--seed', String(seed)])

  expect(stdout).toContain(timeline.join('\n'))
  expect(stdout).toMatch(/^Seed 3: pages [^]*power failures[^]*No violation in 1 run\./)
  expect(code).toBe(0)
})

test('--seed-index and --seed-count select the share of one machine', async () => {
  const { stdout } = await runCommand(['pages', '--seed-index', '2', '--seed-count', '1', '--json'])

  expect(JSON.parse(stdout)).toMatchObject({ first: 3, seeds: 1 })
})

test.each([
  { args: ['raft'], message: 'Allowed choices are server, replicate, joining, libsql, pages' },
  { args: ['pages', '--svg', 'plot.svg'], message: "unknown option '--svg'" },
  { args: ['pages', '--seed-index', '2'], message: '--seed-index and --seed-count must be used together' },
])('the arguments $args are refused', async ({ args, message }) => {
  const { code, stderr } = await runCommand(args)

  expect(stderr).toContain(message)
  expect(code).toBe(2)
})
