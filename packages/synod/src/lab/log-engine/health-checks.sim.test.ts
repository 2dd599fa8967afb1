import { expect, test } from 'vitest'
import { drawPlan, simulate, type Fault, type Outcome, type Plan } from '../../simulator/index.ts'
import { raftSubject } from '../raft/index.ts'

// Goal: members judge each other's health correctly, as the simulator's checks see it. They must refuse a removal that
// would lose the quorum, and report the true tolerance: the number of further failures that the cluster can survive.
// Method: each plan gives c one long fault, and expects only that nothing is violated. The mutants that name this file
// (see verify/mutants) show that the checks can fail.

/** Each fault begins after two seconds, and lasts to the end of the run. */
const period = { at: 2000, for: 30_000 }
/** With `operations: 0`, the power fails at once. `spare` is the free bytes, and `a>c` is the link from a to c. */
const faults = {
  'has lost power': { type: 'powerCut', ...period, node: 'c', operations: 0 },
  'is paused': { type: 'stall', ...period, node: 'c' },
  'has a disk that hangs': { type: 'stalledDisk', ...period, node: 'c' },
  'has a full disk': { type: 'fullDisk', ...period, node: 'c', spare: 0 },
  'receives nothing': { type: 'partition', ...period, shape: 'deaf', links: ['a>c', 'b>c'] },
} satisfies Record<string, Fault>

/**
 * Runs three members with a put every 500 ms. The values are large enough to use up a journal segment within seconds.
 * `errands` are admin operations. `patience: 0` turns off the liveness check, and `unjudged` the checks at the end of
 * the run. The checks during the run remain.
 */
function run(duration: number, fault: Fault, errands: Plan['errands'] = []): Outcome {
  const operation = { type: 'put', key: 'a', value: 'x'.repeat(20_000) }
  const times = Array.from({ length: duration / 500 }, (_, i) => 500 * i)
  const operations = times.map((at) => ({ at, client: `client ${at}`, node: 'a', operation }))

  // A plan without any random faults.
  const quiet = drawPlan(raftSubject, 1, { nodes: 3, duration, without: 'all' })
  const settings = { member: { segmentBytes: 128 * 1024 } }
  const plan = { ...quiet, settings, operations, errands, faults: [fault], patience: 0 }
  return simulate(raftSubject, plan, { unjudged: true })
}

test.each(Object.entries(faults))('a removal leaves a working quorum while a member %s', (_, fault) => {
  const violationAfterRemovalAt = (at: number): Outcome['violation'] => {
    // Ask a (`nodes`) to remove b (`of`), and start no new machines (`newcomers`). With c failed, that would leave a
    // without a quorum, so the members must refuse it.
    const removeB = { at, nodes: ['a'], type: 'remove', newcomers: [], operation: { type: 'remove', of: ['b'] } }
    return run(at + 3000, fault, [removeB]).violation
  }

  expect(violationAfterRemovalAt(period.at + 1), 'just after the fault began').toBeUndefined()
  expect(violationAfterRemovalAt(8000), 'long after the fault began').toBeUndefined()
})

test.each(Object.entries(faults))('the reported tolerance is true while a member %s', (_, fault) => {
  const { violation, silent } = run(30_000, fault)

  expect(violation).toBeUndefined()
  expect(silent, 'the faults that never took effect').toEqual([])
})

test('the reported tolerance is true after a member has recovered', () => {
  const quiet = drawPlan(raftSubject, 1, { nodes: 3, duration: 30_000, without: 'all' })
  const plan = { ...quiet, operations: [], faults: [{ ...faults['is paused'], for: 6000 }] }

  expect(simulate(raftSubject, plan).violation).toBeUndefined()
})

test('the reported tolerance is true after new connections have overtaken the end of the old ones', () => {
  const quiet = drawPlan(raftSubject, 1, { nodes: 3, duration: 25_000, without: 'all' })
  const links = ['a>c', 'c>a']
  // For 20 ms, the links have a latency of 500 ms, and `flapping` resets their connections within that time. The news
  // of the reset therefore arrives after the members have connected again, and must not count as a failure.
  const resets: Fault[] = [
    { type: 'latency', at: 2000, for: 20, links, latency: { kind: 'uniform', min: 500, max: 500 } },
    { type: 'flapping', at: 2010, for: 10, every: 100, links },
  ]

  expect(simulate(raftSubject, { ...quiet, operations: [], faults: resets }).violation).toBeUndefined()
})
