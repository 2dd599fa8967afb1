import { describe, expect, test } from 'vitest'
import { costCases, measureCost } from './cost.ts'
import { changeCases, measureChange } from './changes.ts'
import { catchUpCases, measureRecovery } from './laggards.ts'
import { engineNames } from './measured-world.ts'
import { measureOutage, outageCases } from './outages.ts'
import { measurePartition } from './partitions.ts'
import { measureRepair, repairCases } from './repairs.ts'

// These deterministic simulations check what docs/concepts/engines.md says about messages, lagging members and
// partitions.

test('with one client, an operation costs both engines the same messages and syncs', () => {
  for (const of of costCases.filter(({ clients }) => clients === 1)) {
    const [raft, paxos] = engineNames.map((engine) => measureCost(engine, of, 200))
    for (const what of ['frames', 'syncs'] as const)
      expect(Math.abs((paxos?.[what] ?? 0) / (raft?.[what] ?? 0) - 1 || 0), `${of.name}: ${what}`).toBeLessThan(0.05)
  }
})

test('Raft never elects a lagging member, but Multi-Paxos may', () => {
  const behind = outageCases.find(({ laggedFor }) => laggedFor > 0)
  if (behind === undefined) throw new Error('no outage case has a lagging member')

  const leads = engineNames.map((engine) =>
    Array.from({ length: 8 }, (_, i) => measureOutage(engine, behind, i + 1).laggingMemberLeads),
  )

  expect(leads[0]).not.toContain(true)
  expect(leads[1]).toContain(true)
})

describe.each(engineNames)('%s', (engine) => {
  test.each(catchUpCases.filter(({ missed }) => missed < 1000))('a lagging member catches up: $name', (of) => {
    expect(measureRecovery(engine, of, 1).took).toBeLessThan(1000)
  })

  test.each(changeCases)('replaces %s under load', (of) => {
    const { answered, over, downtime } = measureChange(engine, of, 1)
    expect(over).toBeGreaterThanOrEqual(answered)
    expect(downtime).toBeLessThan(1000)
  })
})

test('with one of five members down, both engines repair a damaged record', () => {
  const [all, oneIsDown] = repairCases
  if (all === undefined || oneIsDown === undefined) throw new Error('expected two repair cases')

  expect(measureRepair('multi-paxos', all, 1).took).toBeGreaterThan(0)
  expect(measureRepair('raft', oneIsDown, 1).took).toBeGreaterThan(0)
  expect(measureRepair('multi-paxos', oneIsDown, 1).took).toBeGreaterThan(0)
})

test('if only a lagging member reaches a quorum, Raft stalls but Multi-Paxos continues', () => {
  expect(measurePartition('raft', 'constrained election', 1, 10_000)).toMatchObject({ elections: 0, served: 0 })
  expect(measurePartition('multi-paxos', 'constrained election', 1, 10_000)).toMatchObject({ elections: 1, served: 4 })
})
