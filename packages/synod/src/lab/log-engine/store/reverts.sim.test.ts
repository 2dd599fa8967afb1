import { expect, test } from 'vitest'
import { drawPlan, simulate, type Outcome, type Plan, type Subject } from '../../../simulator/index.ts'
import type { SimulatedNode } from '../../../simulator/simulated-node.ts'
import { multiPaxosSubject } from '../../multi-paxos/index.ts'
import { pbftSubject } from '../../pbft/index.ts'
import { raftSubject } from '../../raft/index.ts'

const options = { nodes: 4, duration: 9000, load: 3, without: 'all' } as const
const faults: Plan['faults'] = [
  { type: 'revert', at: 1000, age: 1000, for: 300, node: 'a' },
  { type: 'truncation', at: 8000, for: 300, node: 'a' },
]

function run<Simulated extends SimulatedNode, Node>(subject: Subject<Simulated, Node>): Outcome {
  return simulate(subject, { ...drawPlan(subject, 1, options), faults })
}

test.each([
  ['Raft', () => run(raftSubject)],
  ['Multi-Paxos', () => run(multiPaxosSubject)],
  ['PBFT', () => run(pbftSubject)],
])('%s violates no invariant when a disk is reverted and a file is truncated', (_, outcome) => {
  const { violation, fired } = outcome()
  expect(violation).toBeUndefined()
  expect([fired.get('revert'), fired.get('truncation')]).toEqual([1, 1])
})
