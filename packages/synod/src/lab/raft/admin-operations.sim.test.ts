import { describe, expect, test } from 'vitest'
import {
  errandAt,
  movingCluster,
  rareMembershipGoals,
  removeAAndB,
  withoutFaults,
} from '../../../test/fixtures/raft/simulated-runs.ts'
import { simulate, type Plan } from '../../simulator/index.ts'
import { raftSubject } from './index.ts'
import { removedStopped } from './membership-situations.ts'

// Goal: admin operations change the membership of a simulated Raft cluster, and reach the related coverage goals.
// Method: add them to a plan without faults, as its `errands`. `errandAt(time, operation, newMachines)` creates one.

describe('admin operations', () => {
  test('can move a cluster to new nodes, which must then make progress', () => {
    // `movingCluster` starts with a, b and c, and has three operations: add d, add e, and replace a and b by f.
    const { violation, errands, progress, reached } = simulate(raftSubject, movingCluster)

    expect(violation).toBeUndefined()
    expect(errands).toEqual({ ok: 3, rejected: 0, unknown: 0, unsent: 0 })
    // `core` lists the nodes that made progress in the liveness check at the end of the run.
    expect(progress?.core).not.toContain('a')
    expect(progress?.core).not.toContain('b')
    expect(reached).toEqual(expect.arrayContaining(['a joint phase was entered', 'a learner was made a voter']))
    expect(reached).toContain(removedStopped)
  })

  test('reach the rare goals: a leader change in a joint phase, and a change that is rolled back', () => {
    const reached = new Set<string>()
    const hasRareGoal = (): boolean => [...rareMembershipGoals].some((name) => reached.has(name))

    // At 4000 ms, a and b are removed, which takes a joint phase. Leadership is transferred `delay` ms later. Messages
    // take 20 ms, so with some delays the joint phase is still in progress. A `patience` of 0 skips the liveness check.
    const withTransferAfter = (delay: number): Plan => ({
      ...withoutFaults,
      duration: 6000,
      patience: 0,
      nodes: ['a', 'b', 'c', 'd', 'e'],
      operations: [],
      latency: { kind: 'uniform', min: 20, max: 20 } as const,
      errands: [errandAt(4000, removeAAndB), errandAt(4000 + delay, { type: 'transfer', of: ['c', 'd', 'e'] })],
    })
    // The first delay that reaches the goal is enough.
    for (let delay = 5; delay < 150 && !hasRareGoal(); delay += 20)
      for (const name of simulate(raftSubject, withTransferAfter(delay)).reached) reached.add(name)

    // A change is rolled back if the leader is isolated just before it accepts the change. Any node may be the leader,
    // so try each.
    const { nodes } = withoutFaults
    for (const node of nodes) {
      const links = nodes.flatMap((other) => (other === node ? [] : [`${node}>${other}`, `${other}>${node}`]))
      const partition = { type: 'partition', shape: 'isolated', at: 3990, for: 5000, links } as const
      // The operation is sent to the isolated node alone, 10 ms after the partition begins.
      const errands = [{ ...errandAt(4000, { type: 'addVoter', id: 'd' }, ['d']), nodes: [node] }]
      const plan = { ...withoutFaults, operations: [], faults: [partition], errands, duration: 12_000, patience: 0 }
      for (const name of simulate(raftSubject, plan).reached) reached.add(name)
    }

    // `rareMembershipGoals` has the names of the two goals in this test's title.
    expect([...rareMembershipGoals].filter((name) => !reached.has(name))).toEqual([])
  })
})
