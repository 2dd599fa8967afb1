import { expect, test } from 'vitest'
import type { JoiningCoverageGoal } from './guarantees.ts'
import { ampleCallTimeout, type JoiningPlan } from './plan.ts'
import { runJoiningPlan } from './run.ts'

// @module-tag slow
// Its quicker twin is replicate/joining/joining.system.test.ts.

// Goal: `join: 'auto'` keeps its guarantees while disks are wiped and duplicates start.
// Method: run the campaign `joining`. These plans have a single incident, and most have no random
// faults, so that they reach their situation even if a change of the product shifts the timing.

const calm: Omit<JoiningPlan, 'seed'> = {
  engine: 'raft',
  sizes: [3],
  earlyIncidents: [],
  incidents: [],
  mayLoseQuorum: false,
  faultSpacing: Infinity,
  callTimeout: ampleCallTimeout,
}

interface Case {
  readonly title: string
  readonly plan: Partial<JoiningPlan>
  readonly seeds: readonly number[]
  readonly goal: JoiningCoverageGoal
}

const cases: readonly Case[] = [
  {
    title: 'a wiped member is replaced',
    plan: { engine: 'multi-paxos', incidents: ['wipe'] },
    seeds: [1],
    goal: 'members that were replaced',
  },
  {
    title: 'all members start without their volumes and without consent',
    plan: { incidents: ['startWithoutVolumes'] },
    seeds: [1, 2],
    goal: 'empty starts of all members without consent',
  },
  {
    title: 'a leader is cut off and wiped',
    plan: { incidents: ['wipeLeader'] },
    seeds: [1],
    goal: 'members that were replaced',
  },
  {
    title: 'a removed name starts with an empty disk',
    plan: { incidents: ['removeAndAdd'] },
    // In a third of the runs, the removal races with a replacement, and fails.
    seeds: [1, 2],
    goal: 'empty starts with a removed name',
  },
  {
    title: 'a duplicate takes part in the first start',
    plan: { earlyIncidents: ['startDuplicate'] },
    // Only in about half of the runs do both processes decide to found the cluster.
    seeds: [2, 3],
    goal: 'calls with an outcome',
  },
  {
    title: 'an initial member is wiped before it has accepted all others',
    plan: { sizes: [5], earlyIncidents: ['wipeFounder'] },
    seeds: [1],
    goal: 'initial members that were stranded',
  },
  {
    title: 'founders restart while they agree on the ID',
    plan: { earlyIncidents: ['restartFounders'] },
    seeds: [1, 2],
    goal: 'runs that healed',
  },
  {
    title: 'all members found a second cluster',
    plan: { incidents: ['foundAgain'], mayLoseQuorum: true },
    seeds: [1],
    goal: 'members that met a later founding',
  },
  {
    title: 'a copy starts at other addresses',
    plan: { incidents: ['startCopy'] },
    seeds: [1],
    goal: 'refusals of a copy',
  },
  {
    title: 'a member is wiped while its list has only itself',
    plan: { sizes: [1, 3], earlyIncidents: ['wipeOutdated'] },
    seeds: [1],
    goal: 'dials of old peers that reached an empty member',
  },
]

const titledCases = cases.map((each) => [each.title, each] as const)

test.each(titledCases)('no guarantee is violated if %s', async (_, { plan, seeds, goal }) => {
  const reached = new Set<string>()

  for (const seed of seeds) {
    const { failure, checks } = await runJoiningPlan({ ...calm, ...plan, seed })

    expect(failure).toBeUndefined()
    for (const counted of checks.counts.keys()) reached.add(counted)
  }

  expect(reached).toContain(goal)
})

test('a seed with random faults violates no guarantee, and gives the same run again', async () => {
  const plan: JoiningPlan = { ...calm, seed: 1, incidents: ['wipeTwice'], faultSpacing: 3 }

  const first = await runJoiningPlan(plan)
  const second = await runJoiningPlan(plan)

  expect(first.failure).toBeUndefined()
  expect(second).toEqual(first)
})
