import { expect, test } from 'vitest'
import { drawPlan, simulate, type Fault } from '../../../simulator/index.ts'
import { raftSubject } from '../../raft/index.ts'
import type { StoreSettings } from '../tested-engine.ts'
import { checkNames } from './store-checks.ts'

// A member reports its _tolerance_: how many more voters may fail before the quorum is lost. The simulator checks that
// the report counts no voter that has stopped making progress. This test scripts a run in which that check must not
// raise a false alarm.

test('a candidate that waits for slow disks does not count as a failed voter', () => {
  // The check normally takes a voter for failed if it leaves a committed entry unapplied for a long time.
  //
  // Here every sync takes 14 election timeouts. The leader, a, commits an entry, but its messages are cut off just
  // before it can announce that. Its successor is healthy, but is still a candidate, and learns of that commit only
  // after three syncs. So the other members are right to keep counting it.
  const quiet = drawPlan(raftSubject, 1_952_000_381, { nodes: 5, duration: 15_000, without: 'all' })
  const settings = { ...(quiet.settings as StoreSettings), leaderPriorities: { a: 1 } }
  const put = { at: 4000, client: 'client', node: 'a', operation: { type: 'put', key: 'a', value: '1' } }
  const faults: Fault[] = [
    ...quiet.nodes.map((node): Fault => ({ type: 'slowDisk', node, at: 3900, for: 20_000, syncTime: 2836 })),
    { type: 'partition', shape: 'mute', at: put.at + 2600, for: 20_000, links: ['a>b', 'a>c', 'a>d', 'a>e'] },
  ]
  const latency = { kind: 'uniform', min: 1, max: 1 } as const

  // A `patience` of 0 skips the liveness check.
  const run = simulate(raftSubject, { ...quiet, settings, latency, operations: [put], faults, patience: 0 })

  expect(settings.member.electionTimeout, 'the seed still gives this timeout').toBe(200)
  expect(run.violation).toBeUndefined()
  expect(run.checks?.get(checkNames.tolerance), 'the check was in force').toBe(true)
})
