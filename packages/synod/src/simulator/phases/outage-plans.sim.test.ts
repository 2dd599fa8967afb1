import { expect, test } from 'vitest'
import { raftSubject } from '../../lab/raft/index.ts'
import { drawPlan, lastingFaultTypes, readArtefact, writeArtefact } from '../index.ts'
import type { SwarmOptions } from '../index.ts'

// Checks how plans and replay files hold the _outage_, a final phase of a run in which a minority gets faults that do
// not go away.

/** The types of faults in the outages of 60 plans. */
function outageTypesDrawn(options: SwarmOptions = {}): Set<string> {
  const plans = Array.from({ length: 60 }, (_, seed) =>
    drawPlan(raftSubject, seed, { nodes: 7, duration: 1, ...options }),
  )
  const faults = plans.flatMap(({ outage = [] }) => outage)
  return new Set(faults.map(({ type }) => type))
}

test('the outages of random plans use every type of lasting fault', () => {
  expect(outageTypesDrawn()).toEqual(new Set(lastingFaultTypes))
})

test('an outage has none of the faults that `without` excludes', () => {
  // `deaf`, `mute` and `partial` count as partitions.
  expect(outageTypesDrawn({ without: ['fullDisk', 'partition'] })).toEqual(new Set(['stalledDisk', 'noDescriptors']))
  expect(outageTypesDrawn({ without: 'all' }).size).toBe(0)
})

test('a replay file keeps the outage', () => {
  const plan = drawPlan(raftSubject, 1, { duration: 1, without: 'all' })
  const outage = [{ type: 'mute', role: 'leader' }] as const

  const file = writeArtefact({ plan: { ...plan, outage }, violation: undefined, trace: '' })

  expect(readArtefact(file).plan.outage).toEqual(outage)
})

test('a replay file of version 2, which has no outage, can still be read', () => {
  const plan = drawPlan(raftSubject, 1, { duration: 1, without: 'all' })
  const file = writeArtefact({ plan, violation: undefined, trace: '' })

  const oldFile = file.replace(/"version":\d+/, '"version":2')

  expect(readArtefact(oldFile)).toMatchObject({ version: 2, plan })
})
