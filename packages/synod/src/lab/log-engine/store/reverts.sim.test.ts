import { expect, test } from 'vitest'
import { drawPlan, simulate, type Outcome, type Plan, type Subject } from '../../../simulator/index.ts'
import type { SimulatedNode } from '../../../simulator/simulated-node.ts'
import { multiPaxosSubject } from '../../multi-paxos/index.ts'
import { pbftSubject } from '../../pbft/index.ts'
import { raftSubject } from '../../raft/index.ts'

// Goal: every engine survives a disk that is replaced by an older copy (a revert), and a journal that loses its end.
// Method: one simulated run of each with just these two faults.

/** A plan with three client operations per second, and without faults of its own. PBFT needs four nodes. */
const options = { nodes: 4, duration: 9000, load: 3, without: 'all' } as const
const faults: Plan['faults'] = [
  // The disk of a is copied at 1000 ms. At least `age` later, a is killed, and after 300 ms it starts on that copy.
  { type: 'revert', at: 1000, age: 1000, for: 300, node: 'a' },
  // At 8000 ms, a is killed again, and one of its files is truncated or deleted.
  { type: 'truncation', at: 8000, for: 300, node: 'a' },
]

function run<Simulated extends SimulatedNode, Node>(subject: Subject<Simulated, Node>): Outcome {
  return simulate(subject, { ...drawPlan(subject, 1, options), faults })
}

test.each([
  ['Raft', () => run(raftSubject)],
  ['Multi-Paxos', () => run(multiPaxosSubject)],
  ['PBFT', () => run(pbftSubject)],
])('%s violates no invariant when a disk is reverted and a file is truncated', (_, runEngine) => {
  const { violation, fired } = runEngine()

  expect(violation).toBeUndefined()
  // Both faults really happened.
  expect(fired.get('revert')).toBe(1)
  expect(fired.get('truncation')).toBe(1)
})
