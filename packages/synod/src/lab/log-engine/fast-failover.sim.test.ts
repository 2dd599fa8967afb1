import { expect, test } from 'vitest'
import { drawPlan, simulate, type Outcome, type Plan, type SimulatedNode, type Subject } from '../../simulator/index.ts'
import { traced } from '../../simulator/trace.ts'
import { multiPaxosSubject } from '../multi-paxos/index.ts'
import { pbftSubject } from '../pbft/index.ts'
import { raftSubject } from '../raft/index.ts'

// Goal: fast failover, in which a closed connection to the leader triggers an election, is safe with every engine.
// Method: one run of each in which connections are reset again and again (`flapping`), and then a member crashes.

/** A plan with five client operations per second, and without faults of its own. */
const options = { nodes: 4, duration: 4000, load: 5, without: 'all' } as const
/** The connections that are reset, each written as `from>to`. */
const links = ['a>b', 'a>c', 'a>d', 'b>a', 'c>d']
const faults: Plan['faults'] = [
  { type: 'flapping', at: 500, for: 2000, every: 170, links },
  { type: 'crash', at: 3000, for: 500, node: 'a' },
]

/** Runs the faults, and keeps every step of the trace. */
function run<Simulated extends SimulatedNode, Node>(subject: Subject<Simulated, Node>): Outcome {
  return simulate(subject, { ...drawPlan(subject, 1, options), faults }, { keepSteps: true })
}

test.each([
  ['Raft', () => run(raftSubject)],
  ['Multi-Paxos', () => run(multiPaxosSubject)],
  ['PBFT', () => run(pbftSubject)],
])('%s violates no invariant when connections close, with or without a crash', (_, runEngine) => {
  const { violation, fired, trace } = runEngine()

  expect(violation).toBeUndefined()
  // The resets really happened, and members were told of the closed connections.
  expect(fired.get('flapping')).toBeGreaterThan(10)
  expect(trace.steps?.filter(({ kind }) => kind === traced.closed).length).toBeGreaterThan(10)
})
