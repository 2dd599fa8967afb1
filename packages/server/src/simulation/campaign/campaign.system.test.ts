import { present } from 'synod/internal/core'
import type { Bottleneck } from 'synod/internal/simulator'
import { describe, expect, test } from 'vitest'
import { run, runCommandInProcess } from '../../../test/fixtures/processes.ts'
import { simulateSeed } from '../../../test/fixtures/simulation/campaign-runs.ts'
import { guarantees, type Guarantee } from './guarantees.ts'
import { planOf } from './plan.ts'
import type { Outage } from './plan.ts'
import { campaignSetup } from './scenario.ts'

// `synod simulate server` runs clients against a simulated cluster, and checks its guarantees. A plan says what one
// seed does, and these tests choose their plans. A broken guarantee becomes the run's `failure`. The tests also look at
// the run's counts, which show that the relevant checks were made.

/** Runs the clients through one lasting fault at the leader or at a follower, without random faults. */
async function expectNoViolation(type: Outage['type'], at: Outage['at'], { hasUsers = false } = {}): Promise<void> {
  const counts = new Map<string, number>()
  // With `sparesClients`, a network fault affects only the links between members, and clients still reach the member.
  const outage = { type, at, sparesClients: true }
  const setup = campaignSetup(
    { members: 3, engine: 'raft', hasUsers, randomFaultsMs: 0, outage, bottlenecks: [] },
    counts,
  )

  const seed = 1
  const { failure } = await simulateSeed(setup, seed)

  expect(failure).toBeUndefined()
  // A run that checks nothing has no failure either, so make sure that the clients were active.
  expect(counts.get('calls that had to succeed')).toBeGreaterThan(100)
  expect(counts.get('responses to watches at one member')).toBeGreaterThan(50)
  expect(counts.has('calls after a revocation')).toBe(hasUsers)
}

test("all guarantees hold while the leader's disk is full", async () => expectNoViolation('full-disk', 'leader'))
test('all guarantees hold while a follower is paused', async () => expectNoViolation('pause', 'follower'))
test('all guarantees hold while a follower cannot reach its peers', async () =>
  expectNoViolation('firewall', 'follower'))
test('all guarantees hold while a follower reads slowly', async () => expectNoViolation('slow-reader', 'follower'))
test('all guarantees hold with users, after the leader has crashed', async () =>
  expectNoViolation('crash', 'leader', { hasUsers: true }))

test('all guarantees hold on links of 300 ms and 10 Mbit/s', async () => {
  // Find a seed whose plan has large values, and three members with the slowest link between each pair.
  const isSlowestLink = (bottleneck: Bottleneck): boolean =>
    bottleneck.type === 'link' && bottleneck.roundTrip === 300 && bottleneck.megabits === 10
  const candidates = Array.from({ length: 1000 }, (_, seed) => ({ seed, plan: planOf(seed) }))
  const slowest = candidates.find(
    ({ plan }) =>
      plan.engine === 'raft' &&
      plan.largeValueBytes !== undefined &&
      plan.members === 3 &&
      plan.bottlenecks.filter(isSlowestLink).length === 3,
  )
  const { seed, plan } = present(slowest, 'some seed draws the slowest links')

  const counts = new Map<string, number>()
  const { failure } = await simulateSeed(campaignSetup(plan, counts), seed)

  expect(failure).toBeUndefined()
  expect(counts.get('bursts that crossed each link once')).toBe(1)
  expect(counts.get('calls that had to succeed')).toBeGreaterThan(50)
})

test('a value may cross a link twice if a member with a higher priority takes over', async () => {
  // The campaign writes a burst of large values, and demands that each crosses a link only once. In this seed, a
  // follower takes over during the burst. It may first forward a value to the old leader, and then replicate it there.
  const seed = 1_963_000_094
  const counts = new Map<string, number>()
  // The burst is part of the preparation, so the scenario after it is left out.
  const setup = { ...campaignSetup(planOf(seed), counts), scenario: async () => undefined }

  const { failure } = await simulateSeed(setup, seed)

  expect(failure).toBeUndefined()
  expect(counts.get('bursts during a handover')).toBe(1)
})

test('every guarantee is in force in some run', { timeout: 300_000 }, async () => {
  // A guarantee is "in force" once a run reaches a situation in which a bug would break it. Each run adds to `inForce`.
  // Two seeds are currently enough: one has an overload and a restore of the volumes, the other a rejected write. If a
  // change to the server alters their runs, the test goes on to seeds with users and large values.
  const knownSeeds = [23, 45]
  const seeds = Array.from({ length: 200 }, (_, seed) => seed)
  const fallbackSeeds = seeds.filter((seed) => planOf(seed).hasUsers && planOf(seed).largeValueBytes !== undefined)
  const inForce = new Set<Guarantee>()

  for (const seed of [...knownSeeds, ...fallbackSeeds.slice(0, 8)]) {
    const unusedCounts = new Map<string, number>()
    await simulateSeed(campaignSetup(planOf(seed), unusedCounts, inForce), seed)
    if (inForce.size === guarantees.length) break
  }

  expect(guarantees.filter((guarantee) => !inForce.has(guarantee))).toEqual([])
})

describe('synod simulate server', () => {
  test('prints the timeline of one seed, and what it has checked', async () => {
    // This seed is quick, because it has none of the optional checks.
    const { code, stdout } = await run(['simulate', 'server', '--seed', '27'])

    expect(stdout).toMatch(/became the leader[^]*calls that had to succeed[^]*No violation in 1 run\./)
    expect(code).toBe(0)
  })

  test('refuses a flag that applies only to protocols', async () => {
    const { code, stderr } = await runCommandInProcess(['simulate', 'server', '--svg', 'plot.svg'])

    expect(code).toBe(2)
    expect(stderr).toContain('--svg cannot be used with server')
  })
})
