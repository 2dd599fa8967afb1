import { describe, expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { describeProtocol, drawPlan, simulate, type Plan } from '../../simulator/index.ts'
import { chandraTouegDescription, chandraTouegSubject } from './chandra-toueg-subject.ts'
import { strongConsensusSubject } from './strong-subject.ts'

// Goal: consensus is reached exactly when the paper says it can be, also if half of the processes crash (pitfall L12).
// Method: random simulator runs, and runs with a fixed number of permanent crashes.
//
// A failure detector of class S never suspects some correct process. One of class ◊S only does so eventually, and then
// consensus needs a majority. `chandraTouegSubject` is the algorithm for ◊S, and `strongConsensusSubject` that for S.
//
// `drawPlan(subject, seed, options)` makes a random plan of faults and proposals, and `without: 'all'` leaves out the
// faults. `simulate` runs a plan. It returns any `violation`, and `progress` if the required nodes have decided.

const seeds = Array.from({ length: 6 }, (_, i) => i + 1)

test('with ◊S, no invariant is violated and a majority decides', () => {
  for (const seed of seeds) {
    const plan = drawPlan(chandraTouegSubject, seed, { duration: 8000 })

    const { violation, progress } = simulate(chandraTouegSubject, plan)

    expect(violation, `seed ${seed}`).toBe(undefined)
    expect(progress).not.toBe(undefined)
  }
})

test('with ◊S, the liveness check leaves no coordinator that is heard but hears nothing', () => {
  // In this plan, nobody has decided when the faults end, and the coordinator is outside the core.
  const plan = drawPlan(chandraTouegSubject, 1799147217)

  const { violation } = simulate(chandraTouegSubject, plan)

  expect(violation).toBe(undefined)
})

test('with S, no invariant is violated and the surviving processes decide', () => {
  for (const seed of seeds) {
    const { violation } = simulate(strongConsensusSubject, drawPlan(strongConsensusSubject, seed))

    expect(violation, `seed ${seed}`).toBe(undefined)
  }
})

test("with S, a partition that outlasts the detector's bound violates agreement", () => {
  const plan = drawPlan(strongConsensusSubject, 1, { nodes: 2, without: 'all', duration: 5000 })
  // The detector suspects a node whose messages take more than 2,400 ms. At 3,500 ms, each node suspects the other, and
  // is asked to propose its own color.
  const faults = [{ type: 'partition' as const, shape: 'halves' as const, at: 100, for: 4000, links: ['a>b', 'b>a'] }]
  const operations = ['blue', 'green'].map((color, i) => ({
    at: 3500,
    client: `client${i}`,
    node: present(plan.nodes[i], 'there are two nodes'),
    operation: { ask: color },
  }))

  const { violation } = simulate(strongConsensusSubject, { ...plan, faults, operations })

  expect(violation?.invariant).toBe('agreement')
})

/**
 * Makes the first `crashes` nodes crash before any proposal, and then asks all nodes to propose. The subjects below
 * never restart a crashed node, so the faults' duration (`for`) does not matter.
 */
function withCrashes(plan: Plan, crashes: number): Plan {
  const faults = plan.nodes.slice(0, crashes).map((node) => ({ type: 'crash' as const, node, at: 50, for: 10 }))
  const operations = plan.nodes.map((node, i) => ({
    at: 1000 + i,
    client: `client${i}`,
    node,
    operation: { ask: i % 2 === 0 ? 'red' : 'green' },
  }))
  return { ...plan, faults, operations, settings: { detector: 'heartbeat', timeout: 100 } }
}

/** The algorithm for ◊S, in a simulation where crashed nodes stay down, and all the others are required to decide. */
const crashStop = describeProtocol({ ...chandraTouegDescription, recovers: false, quorum: 'all that work' })

describe.each([
  { n: 3, f: 1, hasMajority: true },
  { n: 4, f: 1, hasMajority: true },
  { n: 4, f: 2, hasMajority: false },
  { n: 5, f: 2, hasMajority: true },
  { n: 5, f: 3, hasMajority: false },
])('pitfall L12: of $n processes $f crash', ({ n, f, hasMajority }) => {
  test(`with ◊S ${hasMajority ? 'the others decide' : 'no process ever decides'}`, () => {
    const plan = withCrashes(drawPlan(crashStop, 1, { nodes: n, without: 'all', duration: 5000 }), f)

    const { violation } = simulate(crashStop, plan)

    // The simulator reports a missing decision as a violation of `progress`.
    expect(violation?.invariant).toBe(hasMajority ? undefined : 'progress')
  })

  test('with S the others decide', () => {
    const plan = withCrashes(drawPlan(strongConsensusSubject, 1, { nodes: n, without: 'all', duration: 5000 }), f)

    const { violation, progress } = simulate(strongConsensusSubject, plan)

    expect(violation).toBe(undefined)
    // The core is the set of nodes that were required to decide.
    expect(progress?.core).toHaveLength(n - f)
  })
})
