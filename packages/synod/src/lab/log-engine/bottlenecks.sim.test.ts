import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { drawPlan, shrink, simulate, storyOf, type Bottleneck, type Plan } from '../../simulator/index.ts'
import { raftSubject } from '../raft/index.ts'

// Goal: a plan's bottlenecks (a slow link, disk or state machine) take effect, and can be shrunk like faults. Method:
// runs of two Raft members without faults, in which every other delay is one millisecond.

/** The plan of a run without faults. `segmentBytes` is the size of a journal file, here well above the largest put. */
const quiet: Plan = {
  ...drawPlan(raftSubject, 1, { nodes: 2, duration: 6000, without: 'all' }),
  settings: { member: { segmentBytes: 1024 * 1024 } },
  latency: { kind: 'uniform', min: 1, max: 1 },
  syncTime: { kind: 'uniform', min: 1, max: 1 },
  // No time for the liveness check: only safety is checked.
  patience: 0,
}

/** A bottleneck that slows nothing down, as the baseline. */
const fastLink = { type: 'link', between: ['a', 'b'], roundTrip: 0, megabits: 1000 } as const

function put(at: number, value: string): Plan['operations'][number] {
  return { at, client: `client ${at}`, node: 'a', operation: { type: 'put', key: 'a', value } }
}

/** Whether a put of 125 kB, sent 100 simulated milliseconds before the run ends, is acknowledged in time. */
function isQuick(bottleneck: Bottleneck): boolean {
  const plan = { ...quiet, duration: 4100, bottlenecks: [bottleneck], operations: [put(4000, 'x'.repeat(125_000))] }
  return simulate(raftSubject, plan).answers.ok === 1
}

test('latency, bandwidth and sync time each delay a write', () => {
  expect(isQuick(fastLink)).toBe(true)
  expect(isQuick({ ...fastLink, roundTrip: 100 })).toBe(false)
  // 125 kB are one megabit, which takes 100 ms at this rate.
  expect(isQuick({ ...fastLink, megabits: 10 })).toBe(false)
  expect(isQuick({ type: 'sync', node: 'b', time: 100 })).toBe(false)
})

/**
 * Raft, with a planted check, so that there is a failure to shrink. A member that has been applying entries for a while
 * _yields_: it pauses before the next entry, to let the event loop run. The check fails as soon as b does that.
 */
const failsOnBacklog: typeof raftSubject = {
  ...raftSubject,
  // `play` creates the run, so this adds the polling to each run.
  play(plan, stage) {
    const { world } = stage
    const poll = (): void => {
      const isPausingInBacklog = world.nodes.get('b')?.member?.state.stage.type === 'yielding'
      if (isPausingInBacklog) stage.violation('no backlog', 'b yields')
      world.schedule.after(10, poll)
    }
    poll()
    return raftSubject.play(plan, stage)
  },
}

test('a slow state machine yields with a backlog, and shrinking keeps only that bottleneck', () => {
  // Each step of b's state machine takes about 50 ms.
  const slow = { type: 'apply', node: 'b', time: 50 } as const
  // After its restart, b has all entries to apply at once.
  const faults = [{ type: 'crash', node: 'b', at: 2000, for: 100 }] as const
  const operations = [put(1000, '1'), put(1500, '2')]
  // Only `slow` is needed for the failure, so shrinking should remove the other two.
  const bottlenecks = [fastLink, slow, { type: 'apply', node: 'a', time: 1 }] as const
  const settings = { member: { segmentBytes: 16 * 1024 } }

  // To save time, shrinking stops once a single bottleneck is left.
  let smallest: Plan = { ...quiet, settings, faults, operations, bottlenecks }
  const shrunk = shrink(failsOnBacklog, smallest, 'no backlog', {
    progress: (smaller) => {
      smallest = smaller
    },
    enough: () => smallest.bottlenecks?.length === 1,
  })

  const { plan } = present(shrunk, 'the planted check fails')
  expect(plan.bottlenecks).toEqual([slow])
  expect(storyOf(failsOnBacklog, plan)).toContain('applying takes about 50 ms per step at b')
})
