import { expect, test } from 'vitest'
import { drawPlan, simulate, type Fault } from '../../../simulator/index.ts'
import { raftSubject } from '../../raft/index.ts'

// After a run's faults, the liveness check chooses a _core_ of nodes that must make progress. It normally adds the
// members with a damaged journal to that core, because they must repair themselves from their peers.
//
// But an initial member starts its Raft engine only after all the others have accepted its disk. If one of them has
// halted before that, the member can never start, and so cannot repair itself.

test('no repair is demanded of an initial member that still waits to be accepted by a halted one', () => {
  // A fault begins `at` a time and lasts `for` a while, both in milliseconds. A blackout restarts all nodes, and cuts
  // the power of those that are not in `except`. With this seed:
  //
  // 1. The truncation destroys g's journal before g has accepted f's disk. g halts, so f can never start its engine.
  // 2. Blocks of f's journal become unreadable, which would normally put f into the core.
  const nodes = ['a', 'b', 'c', 'f', 'g']
  const faults: Fault[] = [
    { type: 'truncation', at: 60, for: 2181, node: 'g' },
    { type: 'blackout', at: 2100, for: 1600, except: ['f', 'c', 'g'] },
    { type: 'unreadable', at: 4100, for: 1400, node: 'f', blocks: 3 },
    { type: 'blackout', at: 6100, for: 3500, except: ['f', 'c', 'g'] },
  ]
  const drawn = drawPlan(raftSubject, 1_952_000_294)
  // Keep the seed's settings, but none of its clock skews, slow parts, admin operations and client operations.
  const plan = { ...drawn, nodes, faults, duration: 20_000, skew: {}, bottlenecks: [], errands: [], operations: [] }

  const { violation, progress } = simulate(raftSubject, plan)

  expect(violation).toBeUndefined()
  // f is not in the core.
  expect(progress?.core).toEqual(['a', 'b', 'c'])
})
