import { expect, test } from 'vitest'
import { withoutFinalPhase } from '../../../../test/fixtures/simulator/cheap-runs.ts'
import { drawPlan, simulate, type Plan } from '../../../simulator/index.ts'
import { multiPaxosSubject } from '../../multi-paxos/index.ts'
import { pbftSubject } from '../../pbft/index.ts'
import { raftSubject } from '../../raft/index.ts'

// Goal: the simulated watch, lease and lock clients detect bugs, and report none in correct code. Method: runs with
// these clients and all kinds of faults. The clients make their own checks, so each test only expects no violation.
// The mutants of watches that name this file (see verify/mutants) show that those checks can fail.

// The engines' subjects differ only in their type of node, which these tests do not look at.
const multiPaxos = multiPaxosSubject as unknown as typeof raftSubject
const pbft = pbftSubject as unknown as typeof raftSubject

/** Adds the watch, lease and lock clients to a plan. Its final outage or slowdown is left out. */
function withClients(plan: Plan): Plan {
  return { ...withoutFinalPhase(plan), settings: { ...(plan.settings as object), watchesAndLocks: true } }
}

/** A run without faults, in which leadership is transferred every 4 s. An abandoned lease's TTL is longer: 5 s. */
function withTransfers(subject: typeof raftSubject, { seed, duration }: { seed: number; duration: number }): Plan {
  const plan = withClients(drawPlan(subject, seed, { duration, nodes: 3 }))
  const { nodes } = plan
  // `errands` are the plan's admin operations.
  const errands = Array.from({ length: Math.floor(duration / 4000) }, (_, i) => ({
    at: 4000 * (i + 1),
    nodes,
    type: 'transfer',
    newcomers: [],
    operation: { type: 'transfer', of: nodes },
  }))
  return { ...plan, operations: [], faults: [], deviations: [], errands }
}

for (const subject of [raftSubject, multiPaxos]) {
  test(`${subject.name}: leases expire despite leader changes, and a leader honors the renewals of its predecessor`, () => {
    const plan = withTransfers(subject, { seed: 1, duration: 30_000 })

    expect(simulate(subject, plan).violation).toBeUndefined()
  })
}

for (const subject of [raftSubject, multiPaxos, pbft]) {
  test(`${subject.name}: watches miss no event, no lease expires early, and stale lock holders are fenced`, () => {
    const smallestTolerantCluster = subject === pbft ? 4 : 3
    const plan = withClients(drawPlan(subject, 4, { nodes: smallestTolerantCluster, duration: 20_000 }))

    expect(simulate(subject, plan).violation).toBeUndefined()
  })
}
