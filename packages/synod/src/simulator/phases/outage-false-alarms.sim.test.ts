import { expect, test } from 'vitest'
import { multiPaxosSubject } from '../../lab/multi-paxos/index.ts'
import { raftSubject } from '../../lab/raft/index.ts'
import { drawPlan, simulate } from '../index.ts'

// In the _outage_ at the end of a run, a minority gets faults that do not go away. These tests check that the simulator
// fails a run in which healthy members then report a problem, unless long message delays give them a reason. With the
// latency `stragglers`, one message in 50 takes `straggle` ms longer.
//
// `drawPlan(subject, seed, …)` draws the plan of a run, and `without: 'all'` leaves out its random faults. The plan's
// `outage` has one fault for each member of the minority. A `mute` member cannot send, and a `deaf` one cannot receive.

/**
 * A run's time limit for progress. Health is checked for half of it, and those six seconds are long enough to contain a
 * false alarm.
 */
const patience = 12_000

/** Raft, except that every member's health check reports a problem during one second in four. */
const falseAlarms: typeof raftSubject = {
  ...raftSubject,
  play(plan, context) {
    const problem = (): string | undefined => (context.now() % 4000 < 1000 ? 'isolated' : undefined)

    // `play` sets up one run. The outage's checks ask that run's `service` for each member's health, so replace the
    // service's `problem` method, and nothing else.
    const run = raftSubject.play(plan, context)
    const trueService = run.service?.bind(run)
    run.service = () => {
      const service = trueService?.()
      return service && { ...service, problem }
    }
    return run
  },
}

test.each([
  { title: 'short delays', latency: { kind: 'uniform', min: 0.1, max: 5 } },
  { title: 'delays that can depose the leader', latency: { kind: 'stragglers', min: 0.1, max: 5, straggle: 400 } },
] as const)('false alarms during a quarter of the time are a violation, with $title', ({ latency }) => {
  const quiet = drawPlan(raftSubject, 1, { nodes: 3, duration: 1000, without: 'all' })
  const outage = [{ type: 'mute', role: 'follower' }] as const

  const { violation } = simulate(falseAlarms, { ...quiet, settings: { member: {} }, latency, outage, patience })

  expect(violation?.message).toMatch(/^a healthy member reports a problem/)
})

// Three of seven members have stalled disks, so every commit needs all four healthy ones. Some of their messages take
// longer than an election timeout.
test('a bare majority with delayed messages may report a problem briefly', () => {
  const outage = [
    { type: 'stalledDisk', role: 'leader' },
    { type: 'stalledDisk', role: 'follower' },
    { type: 'stalledDisk', role: 'follower' },
  ] as const
  const latency = { kind: 'stragglers', min: 0.1, max: 5, straggle: 300 } as const
  // The first seed draws an election timeout of 200 ms. With the second, a healthy member does report a problem.
  const drawn = drawPlan(multiPaxosSubject, 267, { nodes: 7, duration: 2000, without: 'all' })

  const { violation, minority } = simulate(multiPaxosSubject, { ...drawn, seed: 1, outage, latency, patience })

  expect(violation).toBeUndefined()
  expect(minority).toHaveLength(3)
})

// Five of seven members are healthy, which is one more than a quorum. Their leader steps down when two of its
// connections to the other four stall, and the election that follows needs the same connections.
test('members with a spare voter may report a problem briefly if delays exceed the election timeout', () => {
  const outage = [
    { type: 'stalledDisk', role: 'leader' },
    { type: 'deaf', role: 'follower' },
  ] as const
  const latency = { kind: 'stragglers', min: 0.1, max: 5, straggle: 250 } as const
  const drawn = drawPlan(raftSubject, 2, { nodes: 7, duration: 2000, without: 'all' })

  const { violation, minority } = simulate(raftSubject, { ...drawn, outage, latency, patience })

  expect(violation).toBeUndefined()
  expect(minority).toHaveLength(2)
})
