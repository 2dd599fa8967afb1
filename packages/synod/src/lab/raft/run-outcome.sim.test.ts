import { describe, expect, test } from 'vitest'
import { raftWithOverrides, seeds } from '../../../test/fixtures/raft/simulated-runs.ts'
import { drawPlan, simulate } from '../../simulator/index.ts'
import { raftSubject } from './index.ts'

// Goal: a simulated run reports what did not happen: faults without an effect, failed admin operations, and progress.
// Method: draw a plan without any faults (`without: 'all'`), and add a few events by hand.
//
// A plan's `errands` are admin operations. Each is sent to the first of its `nodes` that is up, and its `newcomers` are
// new machines, which start `after` that many milliseconds. In the outcome, `fired` counts the events that took effect,
// `silent` lists those that never did, and `progress` is set if the final liveness check has succeeded.

describe('the outcome of a run', () => {
  const seed = 7

  test('reports the admin operations that never succeeded', () => {
    const quiet = drawPlan(raftSubject, seed, { nodes: 3, duration: 5000, without: 'all' })
    const add = { type: 'addVoter', operation: { type: 'addVoter', id: 'd' }, newcomers: [{ id: 'd', after: 0 }] }
    const transfer = { type: 'transfer', operation: { type: 'transfer', of: [] }, newcomers: [] }
    // The node x does not exist. So the addition goes to b, and the leadership transfer is never sent.
    const errands = [
      { ...add, at: 3000, nodes: ['x', 'b'] },
      { ...transfer, at: 3000, nodes: ['x'] },
    ]

    const { silent, fired, errands: tally } = simulate(raftSubject, { ...quiet, operations: [], errands })

    expect(silent).toEqual(['transfer'])
    expect(fired.get('addVoter')).toBe(1)
    expect(tally).toEqual({ ok: 1, rejected: 0, unknown: 0, unsent: 1 })
  })

  test('reports the faults that never took effect', () => {
    const quiet = drawPlan(raftSubject, seed, { nodes: 3, duration: 5000, without: 'all' })
    // Syncs would fail only in the last millisecond of an idle run, when the node writes nothing.
    const fault = { type: 'failingSync', at: 4999, for: 1, node: 'a' } as const

    const { silent } = simulate(raftSubject, { ...quiet, operations: [], faults: [fault] })

    expect(silent).toEqual(['failingSync'])
  })
})

describe('a fault', () => {
  test('that is scheduled after the fault phase never takes effect, even during the liveness check', () => {
    const quiet = drawPlan(raftSubject, 7, { nodes: 3, duration: 2000, without: 'all' })
    // Faults happen only before the plan's `duration` ends. The liveness check begins then.
    const late = { type: 'crash', at: 2000, for: 500, node: 'a' } as const

    const outcome = simulate(raftSubject, { ...quiet, operations: [], faults: [late] })

    expect(outcome.silent).toEqual(['crash'])
    expect(outcome.progress).toBeDefined()
  })

  test('affects only nodes that have been added and started', () => {
    const quiet = drawPlan(raftSubject, 7, { nodes: 3, duration: 6000, without: 'all' })
    const crash = { type: 'crash', for: 500, node: 'd' } as const
    const adminOperation = { at: 3000, nodes: ['a'], type: 'addVoter', operation: { type: 'addVoter', id: 'd' } }
    const plan = { ...quiet, operations: [], errands: [{ ...adminOperation, newcomers: [{ id: 'd', after: 1000 }] }] }
    const runWithCrashAt = (at: number): ReturnType<typeof simulate> =>
      simulate(raftSubject, { ...plan, faults: [{ ...crash, at }] })

    // Node d is added at 3,000 ms, and starts at 4,000 ms.
    const beforeAddition = runWithCrashAt(2000)
    const beforeStart = runWithCrashAt(3500)
    const afterStart = runWithCrashAt(4500)

    expect(beforeAddition.silent).toEqual(['crash'])
    expect(beforeStart.silent).toEqual(['crash'])
    expect(afterStart.silent).toEqual([])
    expect(afterStart.progress).toBeDefined()
  })
})

describe('liveness', () => {
  test('a quorum that makes no progress is a violation that reports the state of each node', () => {
    const quiet = drawPlan(raftSubject, 11, { nodes: 5, duration: 3000, without: 'all' })
    const plan = { ...quiet, operations: [], patience: 5000 }
    // The liveness check chooses some nodes, the `core`, which must make progress within `patience` ms. Each of the
    // others gets a random lasting fault. Here the core is only two of five nodes, so it needs help from a faulty node.
    // Some of those faults still allow that, so not every seed fails.
    const tooSmallCore = raftWithOverrides(() => ({ core: () => ['a', 'b'] }))

    const broken = seeds(6)
      .map((seed) => simulate(tooSmallCore, { ...plan, seed }).violation)
      .filter((violation) => violation !== undefined)

    expect(broken).not.toEqual([])
    for (const { invariant, message } of broken) {
      expect(invariant).toBe('progress')
      expect(message).toMatch(/nodes a, b made no progress within 5000 ms.*other nodes: c .*; d .*; e .*a follows/)
    }
  })
})
