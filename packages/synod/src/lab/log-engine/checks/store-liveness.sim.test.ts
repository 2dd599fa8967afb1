import { expect, test } from 'vitest'
import { drawPlan, simulate, type Fault } from '../../../simulator/index.ts'
import { raftSubject } from '../../raft/index.ts'

// The liveness check chooses a core of nodes that must make progress. It adds the members under repair to that core.

test('no repair is demanded of an initial member that still waits to be accepted by a halted one', () => {
  // In this seed, g loses its journal before it has accepted f's disk, and halts. Then f's journal is damaged too.
  const nodes = ['a', 'b', 'c', 'f', 'g']
  const faults: Fault[] = [
    { type: 'truncation', at: 60, for: 2181, node: 'g' },
    { type: 'blackout', at: 2100, for: 1600, except: ['f', 'c', 'g'] },
    { type: 'unreadable', at: 4100, for: 1400, node: 'f', blocks: 3 },
    { type: 'blackout', at: 6100, for: 3500, except: ['f', 'c', 'g'] },
  ]
  const drawn = drawPlan(raftSubject, 1_952_000_294)
  const plan = { ...drawn, nodes, faults, duration: 20_000, skew: {}, bottlenecks: [], errands: [], operations: [] }

  const { violation, progress } = simulate(raftSubject, plan)

  expect(violation).toBeUndefined()
  expect(progress?.core).toEqual(['a', 'b', 'c'])
})
