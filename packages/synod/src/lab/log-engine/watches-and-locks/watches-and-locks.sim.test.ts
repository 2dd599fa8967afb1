import { expect, test } from 'vitest'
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

/** Adds the watch, lease and lock clients to a plan. */
function withClients(plan: Plan): Plan {
  return { ...plan, settings: { ...(plan.settings as object), watchesAndLocks: true } }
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
    for (const seed of [1, 2, 3]) {
      const plan = withTransfers(subject, { seed, duration: 30_000 })

      expect(simulate(subject, plan).violation).toBeUndefined()
    }
  })
}

for (const subject of [raftSubject, multiPaxos, pbft]) {
  const expectNoViolation = ({ seed, duration }: { seed: number; duration: number }): void => {
    const outcome = simulate(subject, withClients(drawPlan(subject, seed, { duration })))
    expect(outcome.violation, `seed ${seed}`).toBeUndefined()
  }

  test(`${subject.name}: watches miss no event, no lease expires early, and stale lock holders are fenced`, () => {
    expectNoViolation({ seed: 4, duration: 20_000 })
  })

  test(`${subject.name}: responses that arrive simultaneously keep their order`, () => {
    // With this seed, two responses are due at the same time. If the simulator scheduled each on its own, a rounding
    // error would deliver the second one first.
    expectNoViolation({ seed: 1_965_001_911, duration: 5000 })
  })
}

test('a new leader does not renew a lease that its predecessor is about to expire', () => {
  // This seed reaches that moment within the shortened run, if the faults that are aimed at particular moments
  // (`strikes`) are left out. A `patience` of 0 skips the liveness check.
  const plan = withClients(drawPlan(raftSubject, 2342, { without: ['strikes'] }))

  expect(simulate(raftSubject, { ...plan, duration: 23_000, patience: 0 }).violation).toBeUndefined()
})
