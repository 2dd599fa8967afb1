import { setTimeout as sleep } from 'node:timers/promises'
import { present } from 'synod/internal/core'
import type { Bottleneck } from 'synod/internal/simulator'
import { describe, expect, test } from 'vitest'
import { runCommand } from '../run-command.ts'
import { simulateSeed } from './campaign-runs.ts'
import type { SimulatedWorld } from '../../../packages/server/src/simulation/simulated-world.ts'
import { guarantees, type Guarantee } from './guarantees.ts'
import { planOf } from './plan.ts'
import type { Outage, Plan } from './plan.ts'
import { campaignSetup } from './scenario.ts'

// @module-tag slow
// Its quicker twin is acknowledged-change.sim.test.ts.

// The campaign `server` runs clients against a simulated cluster, and checks its guarantees. A plan says what one
// seed does, and these tests choose their plans. A broken guarantee becomes the run's `failure`. The tests also look at
// the run's counts, which show that the relevant checks were made.

/** A plan with one lasting fault at the leader or at a follower, and without random faults. */
function planWithOutage(type: Outage['type'], at: Outage['at']): Plan {
  // With `sparesClients`, a network fault affects only the links between members, and clients still reach the member.
  const outage = { type, at, sparesClients: true }
  return { members: 3, engine: 'raft', hasUsers: false, randomFaultsMs: 0, outage, bottlenecks: [] }
}

async function expectNoViolation(type: Outage['type'], at: Outage['at']): Promise<void> {
  const counts = new Map<string, number>()
  const setup = campaignSetup({ ...planWithOutage(type, at), endsAfterOutage: true }, counts)

  const seed = 1
  const { failure } = await simulateSeed(setup, seed)

  expect(failure).toBeUndefined()
  // A run that checks nothing has no failure either, so make sure that the clients were active.
  expect(counts.get('calls that had to succeed')).toBeGreaterThan(100)
  expect(counts.get('responses to watches at one member')).toBeGreaterThan(50)
}

test("all guarantees hold while the leader's disk is full", async () => expectNoViolation('full-disk', 'leader'))
test('all guarantees hold while a follower is paused', async () => expectNoViolation('pause', 'follower'))
test('all guarantees hold while a follower cannot reach its peers', async () =>
  expectNoViolation('firewall', 'follower'))
test('all guarantees hold while a follower reads slowly', async () => expectNoViolation('slow-reader', 'follower'))

test('all guarantees hold and are in force with users, after the leader has crashed', async () => {
  // This plan has every optional check. Its overload is only nominal, because overload.sim.test.ts runs real ones.
  const overload = {
    capacity: 2,
    valueBytes: 10,
    burstSeconds: 0,
    through: 'leader',
    timeoutMs: 500,
    hasDeadline: true,
    reconnects: false,
  } as const
  const optionalChecks = { hasUsers: true, largeValueBytes: 1_000_000, overload, restoresVolumes: true }
  const counts = new Map<string, number>()
  // A guarantee is "in force" once the run reaches a situation in which a bug would break it.
  const inForce = new Set<Guarantee>()
  const setup = campaignSetup({ ...planWithOutage('crash', 'leader'), ...optionalChecks }, counts, inForce)

  // One guarantee is about rejected writes. A client's writes are rejected if it cannot reach any member in time.
  const scenario = async (world: SimulatedWorld): Promise<void> => {
    const playing = setup.scenario(world)
    // The scenario begins by healing all faults, so this one must come later.
    await sleep(1000)
    world.inject('partition', 'client-1', { duration: 25_000 })
    await playing
  }
  const seed = 1
  const { failure } = await simulateSeed({ ...setup, scenario }, seed)

  expect(failure).toBeUndefined()
  expect(counts.get('calls that had to succeed')).toBeGreaterThan(100)
  expect(counts.has('calls after a revocation')).toBe(true)
  expect(guarantees.filter((guarantee) => !inForce.has(guarantee))).toEqual([])
})

test.each(['hasUsers', 'largeValueBytes', 'overload', 'restoresVolumes'] as const)(
  'some of the first hundred seeds draw the optional check %s',
  (field) => {
    const plans = Array.from({ length: 100 }, (_, i) => planOf(i + 1))

    expect(plans.filter((plan) => Boolean(plan[field]))).not.toEqual([])
  },
)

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
  const onlyLinks = { randomFaultsMs: 0, hasUsers: false, restoresVolumes: false }

  const counts = new Map<string, number>()
  const { failure } = await simulateSeed(campaignSetup({ ...plan, ...onlyLinks }, counts), seed)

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

describe('npm run campaign -- server', () => {
  test('prints the timeline of one seed, and what it has checked', async () => {
    // This seed is quick, because it has none of the optional checks.
    const { code, stdout } = await runCommand(['server', '--seed', '27'])

    expect(stdout).toMatch(/became the leader[^]*calls that had to succeed[^]*No violation in 1 run\./)
    expect(code).toBe(0)
  })
})
