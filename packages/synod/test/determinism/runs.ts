import { drawPlan, simulate, type Plan, type SimulatedNode, type Subject, type TraceStep } from 'synod/simulator'
import { subject as mendedPaxos } from '../../../../examples/mended-paxos.ts'
import { subject as paxos } from '../../../../examples/paxos.ts'
import { chandraTouegSubject } from '../../src/lab/chandra-toueg/chandra-toueg-subject.ts'
import { detectorSubject } from '../../src/lab/failure-detectors/detector-subject.ts'
import { raftSubject } from '../../src/lab/raft/index.ts'

/** One run, as plain data that another platform can compare with its own. */
export interface TracedRun {
  /** For example, `raft, seed 3`. */
  readonly name: string
  readonly nodes: Plan['nodes']
  readonly hash: string
  readonly steps: readonly TraceStep[]
  /** The violated invariant, with the exact text of its message. */
  readonly violation: string | undefined
}

export function tracedRun<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  plan: Plan,
): TracedRun {
  const { trace, violation } = simulate(subject, plan, { keepSteps: true })
  return {
    name: `${subject.name}, seed ${plan.seed}`,
    nodes: plan.nodes,
    hash: trace.hash,
    steps: trace.steps ?? [],
    violation: violation && `${violation.invariant}: ${violation.message} at ${violation.at}`,
  }
}

/**
 * The same runs every time, on every platform: Raft with the store, and small protocols with and without a bug, under
 * all faults.
 */
export function tracedRuns(): TracedRun[] {
  // These seeds have two and five nodes. Seed 1 has seven, and three times as many events as both together.
  const raft = [2, 3].map((seed) => tracedRun(raftSubject, drawPlan(raftSubject, seed, { duration: 10_000 })))
  const bare = [paxos, mendedPaxos].flatMap((subject) =>
    [1, 2, 3].map((seed) => tracedRun(subject, drawPlan(subject, seed))),
  )

  // Two of these seeds use φ, with both distributions: arithmetic in which two JavaScript engines might differ.
  const detectors = [1, 2, 5].map((seed) =>
    tracedRun(detectorSubject, drawPlan(detectorSubject, seed, { duration: 5000 })),
  )
  const consensus = [1, 2].map((seed) =>
    tracedRun(chandraTouegSubject, drawPlan(chandraTouegSubject, seed, { duration: 5000 })),
  )

  return [...raft, ...bare, ...detectors, ...consensus]
}
