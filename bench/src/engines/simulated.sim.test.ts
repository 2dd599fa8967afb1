import { describe, expect, test } from 'vitest'
import { costCases, measureCost } from './cost.ts'
import { changeCases, measureChange } from './changes.ts'
import { catchUpCases, measureRecovery } from './laggards.ts'
import { engineNames, type EngineName } from './measured-world.ts'
import { measureOutage, outageCases } from './outages.ts'
import { measurePartition } from './partitions.ts'
import { measureRepair, repairCases } from './repairs.ts'

// These deterministic simulations check what docs/concepts/engines.md says about messages, lagging members, membership
// changes, repairs and partitions. Each `measure…` function simulates one case on a new cluster, and returns what it
// has measured. Times are in simulated milliseconds, and a "frame" is a network message.

const seed = 1

test('with one client, an operation costs both engines the same messages and syncs, within 5%', () => {
  const operations = 100

  for (const costCase of costCases.filter(({ clients }) => clients === 1)) {
    const raft = measureCost('raft', costCase, operations)
    const paxos = measureCost('multi-paxos', costCase, operations)

    for (const what of ['frames', 'syncs'] as const) {
      // Both counts may be 0, which has no ratio.
      const difference = paxos[what] === raft[what] ? 0 : Math.abs(paxos[what] / raft[what] - 1)
      expect(difference, `${costCase.name}: ${what}`).toBeLessThan(0.05)
    }
  }
})

test('Raft never elects a lagging member, but Multi-Paxos may', () => {
  const behind = outageCases.find(({ laggedFor }) => laggedFor > 0)
  if (behind === undefined) throw new Error('no outage case has a lagging member')

  // With each of these seeds, Multi-Paxos elects the lagging member.
  const seeds = [1, 2]
  const everElectsIt = (engine: EngineName): boolean =>
    seeds.some((seed) => measureOutage(engine, behind, seed).laggingMemberLeads)

  expect(everElectsIt('raft')).toBe(false)
  expect(everElectsIt('multi-paxos')).toBe(true)
})

describe.each(engineNames)('%s', (engine) => {
  // `missed` is the number of commands that the member lacks.
  const shortLags = catchUpCases.filter(({ missed }) => missed < 1000)

  test.each(shortLags)('a lagging member catches up: $name', (lag) => {
    expect(measureRecovery(engine, lag, seed).took).toBeLessThan(1000)
  })

  test.each(changeCases)('replaces %s under load', (leavingVoter) => {
    // A change is complete when the old voters are no longer needed. `downtime` is the longest pause in the writes.
    const { answered: untilResponse, over: untilComplete, downtime } = measureChange(engine, leavingVoter, seed)
    expect(untilComplete).toBeGreaterThanOrEqual(untilResponse)
    expect(downtime).toBeLessThan(1000)
  })
})

test('with one of five members down, both engines repair a damaged record', () => {
  const [allAreUp, oneIsDown] = repairCases
  if (allAreUp === undefined || oneIsDown === undefined) throw new Error('expected two repair cases')

  // `took` is undefined if the record was never repaired.
  expect(measureRepair('multi-paxos', allAreUp, seed).took).toBeGreaterThan(0)
  expect(measureRepair('raft', oneIsDown, seed).took).toBeGreaterThan(0)
  expect(measureRepair('multi-paxos', oneIsDown, seed).took).toBeGreaterThan(0)
})

test('if only a lagging member reaches a quorum, Raft stalls but Multi-Paxos continues', () => {
  // In a "constrained election", all links are cut except those between one lagging member and the three other
  // followers. Only that member can be elected, but Raft's voters refuse a candidate with a shorter log.
  // The partition must outlast the final five seconds, in which `served` is counted.
  const partitionMs = 6000
  const raft = measurePartition('raft', 'constrained election', seed, partitionMs)
  const paxos = measurePartition('multi-paxos', 'constrained election', seed, partitionMs)

  // `served` is the number of members, of five, whose clients get responses.
  expect(raft).toMatchObject({ elections: 0, served: 0 })
  expect(paxos).toMatchObject({ elections: 1, served: 4 })
})
