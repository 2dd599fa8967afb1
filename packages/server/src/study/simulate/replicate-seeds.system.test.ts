import {
  libsqlPlanOf,
  pagesPlanOf,
  planOf,
  runLibsqlPlan,
  runPagesPlan,
  runPlan,
} from 'synod/internal/replicate-campaign'
import { expect, test } from 'vitest'
import { run } from '../../../test/fixtures/processes.ts'

// @module-tag slow
// Its quicker twin is replicate-campaign/campaign.sim.test.ts.

test('synod simulate replicate repeats the run of a seed in the source, and prints its timeline and coverage', async () => {
  // A failed test of the campaign recommends the command. This seed converts an immutable state, with stack overflows.
  const seed = 58
  const { timeline } = await runPlan(planOf(seed))

  const { code, stdout } = await run(['simulate', 'replicate', '--seed', String(seed)])

  expect(stdout).toContain(timeline.join('\n'))
  expect(stdout).toMatch(/^Seed 58: [^]*restarts with the code[^]*calls with an outcome[^]*No violation in 1 run\./)
  expect(code).toBe(0)
})

test('synod simulate libsql repeats the run of a seed in the source, and reports what it has covered', async () => {
  // This seed is quick, because it makes only one transition.
  const seed = 230
  const { duration, checks } = await runLibsqlPlan(libsqlPlanOf(seed))

  const { code, stdout } = await run(['simulate', 'libsql', '--seed', String(seed), '--json'])

  expect(JSON.parse(stdout)).toMatchObject({ hours: duration / 3_600_000, checks: Object.fromEntries(checks.counts) })
  expect(code).toBe(0)
})

test('synod simulate pages repeats the run of a seed in the source, and prints its timeline', async () => {
  const seed = 3
  const { timeline } = await runPagesPlan(pagesPlanOf(seed))

  const { code, stdout } = await run(['simulate', 'pages', '--seed', String(seed)])

  expect(stdout).toContain(timeline.join('\n'))
  expect(stdout).toMatch(/^Seed 3: pages [^]*power failures[^]*No violation in 1 run\./)
  expect(code).toBe(0)
})

test("a system's help leaves out the flags that only a protocol takes", async () => {
  const protocolOnly = /--scenario|--artefact|--svg/

  const ofSystem = await run(['simulate', 'pages', '--help'])
  const ofProtocol = await run(['simulate', 'raft', '--help'])

  expect(ofSystem.stdout).toContain('synod simulate pages --hours 1')
  expect(ofSystem.stdout).not.toMatch(protocolOnly)
  expect(ofProtocol.stdout).toMatch(protocolOnly)
})
