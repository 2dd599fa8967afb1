import { expect, test } from 'vitest'
import { multiPaxosSubject } from '../lab/multi-paxos/index.ts'
import { pbftSubject } from '../lab/pbft/index.ts'
import { raftSubject } from '../lab/raft/index.ts'
import { drawPlan, lastingFaultTypes, readArtefact, simulate, writeArtefact } from './index.ts'
import type { LastingFault, SimulatedNode, Subject } from './index.ts'

// Goal: a healthy majority makes progress whatever state the minority is in, and the minority reports its state.
// Method: plans whose only faults are those of the final outage, in which a minority gets faults that do not go away.
// A `deaf` member receives nothing, a `mute` one sends nothing, and a `partial` one reaches only one healthy member.
// With the latency `stragglers`, one message in 50 takes `straggle` ms longer.

/**
 * Runs the outage in an otherwise healthy cluster of `nodes` members. Every fault must hit one, and no check may fail.
 */
function expectSurvival<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  nodes: number,
  outage: readonly LastingFault[],
  seed = 1,
): void {
  const drawn = drawPlan(subject, seed, { nodes, duration: 2000, without: 'all' })
  // Some settings would make members Byzantine.
  const settings = { ...Object(drawn.settings), liars: {} }

  const { violation, minority } = simulate(subject, { ...drawn, settings, outage })

  expect(violation).toBeUndefined()
  expect(minority).toHaveLength(outage.length)
}

for (const type of lastingFaultTypes) {
  const outage = [{ type, role: 'leader' }] as const
  const title = `survives a leader with the lasting fault ${type}`
  test(`Raft ${title}`, () => expectSurvival(raftSubject, 3, outage))
  test(`Multi-Paxos ${title}`, () => expectSurvival(multiPaxosSubject, 3, outage))
  test(`PBFT ${title}`, () => expectSurvival(pbftSubject, 4, outage))
}

// This tests the simulator's own check, which must notice healthy members that report problems too often.
test.each([
  ['short delays', { kind: 'uniform', min: 0.1, max: 5 }],
  ['delays that can depose the leader', { kind: 'stragglers', min: 0.1, max: 5, straggle: 400 }],
] as const)('false alarms during a quarter of the time are a violation, with %s', (_, latency) => {
  // Raft, except that every member's health check reports a problem during one second in four.
  const falseAlarms: typeof raftSubject = {
    ...raftSubject,
    play(plan, stage) {
      const play = raftSubject.play(plan, stage)
      const service = play.service?.bind(play)
      const problem = (): string | undefined => (stage.now() % 4000 < 1000 ? 'isolated' : undefined)
      play.service = () => {
        const honest = service?.()
        return honest && { ...honest, problem }
      }
      return play
    },
  }
  const quiet = drawPlan(raftSubject, 1, { nodes: 3, duration: 1000, without: 'all' })
  const outage = [{ type: 'mute', role: 'follower' }] as const

  // `patience` is the time limit from which the outage's phases derive.
  const { violation } = simulate(falseAlarms, { ...quiet, settings: { member: {} }, latency, outage, patience: 12_000 })

  expect(violation?.message).toMatch(/^a healthy member reports a problem/)
})

test('a follower that cannot send reports a problem', () => {
  expectSurvival(raftSubject, 3, [{ type: 'mute', role: 'follower' }])
})

// The leader's heartbeats are acknowledged by a quorum, but one member of that quorum stores nothing.
test('a leader that depends on a follower with a full disk is replaced', () => {
  const outage = [
    { type: 'partial', role: 'leader' },
    { type: 'fullDisk', role: 'follower' },
  ] as const

  expectSurvival(raftSubject, 5, outage)
  expectSurvival(multiPaxosSubject, 5, outage)
})

// The minority has three members. Two of them can each win an election with the other's vote, but neither can commit.
for (let seed = 1; seed <= 40; seed++)
  test(`two members that cannot commit do not take turns as the leader, with seed ${seed}`, () => {
    const outage = [
      { type: 'partial', role: 'leader' },
      { type: 'fullDisk', role: 'follower' },
      { type: 'partial', role: 'follower' },
    ] as const
    expectSurvival(raftSubject, 7, outage, seed)
  })

// In the next two tests, healthy members have reason to report a problem now and then. The simulator must not count
// that as a violation.
//
// Here, every commit needs all four healthy members, and some of their messages take a whole election timeout.
test('a bare majority with delayed messages may report a problem briefly', () => {
  const outage = (['leader', 'follower', 'follower'] as const).map((role) => ({ type: 'stalledDisk', role }) as const)
  const latency = { kind: 'stragglers', min: 0.1, max: 5, straggle: 200 } as const

  for (const seed of [253, 267]) {
    const drawn = drawPlan(multiPaxosSubject, seed, { nodes: 7, duration: 2000, without: 'all' })
    expect(simulate(multiPaxosSubject, { ...drawn, outage, latency }).violation).toBeUndefined()
  }
})

// The leader steps down when two of its four connections stall, and the election needs the same connections.
test('members with a spare voter may report a problem briefly if delays exceed the election timeout', () => {
  const outage = [
    { type: 'stalledDisk', role: 'leader' },
    { type: 'deaf', role: 'follower' },
  ] as const
  const latency = { kind: 'stragglers', min: 0.1, max: 5, straggle: 250 } as const
  const drawn = drawPlan(raftSubject, 2, { nodes: 7, duration: 2000, without: 'all' })

  const { violation, minority } = simulate(raftSubject, { ...drawn, outage, latency })

  expect(violation).toBeUndefined()
  expect(minority).toHaveLength(2)
})

// This seed draws a plan in which one write fills the leader's limit on uncommitted bytes, and round trips take up to
// 300 ms. Only its settings, bottlenecks and outage are kept. The second seed drives the random choices of the run.
test('a distant member gets its writes through to an overloaded leader', () => {
  const drawn = drawPlan(raftSubject, 1_930_000_838)
  const plan = { ...drawn, seed: 16, faults: [], errands: [], operations: [], duration: 2000 }

  const { violation, minority } = simulate(raftSubject, plan)

  expect(violation).toBeUndefined()
  expect(minority).toHaveLength(3)
})

test('some plans have an outage, unless its faults are left out', () => {
  const outages = (without?: 'all' | ['fullDisk', 'partition']): Set<string> => {
    const options = { nodes: 7, duration: 1, ...(without !== undefined && { without }) }
    const plans = Array.from({ length: 60 }, (_, seed) => drawPlan(raftSubject, seed, options))
    return new Set(plans.flatMap(({ outage = [] }) => outage.map(({ type }) => type)))
  }

  expect(outages()).toEqual(new Set(lastingFaultTypes))
  // `deaf`, `mute` and `partial` count as partitions.
  expect(outages(['fullDisk', 'partition'])).toEqual(new Set(['stalledDisk', 'noDescriptors']))
  expect(outages('all').size).toBe(0)
})

test('a replay file keeps the outage, and one of version 2 is read without it', () => {
  const plan = drawPlan(raftSubject, 1, { duration: 1, without: 'all' })
  const outage = [{ type: 'mute', role: 'leader' }] as const
  const written = writeArtefact({ plan: { ...plan, outage }, violation: undefined, trace: '' })
  expect(readArtefact(written).plan.outage).toEqual(outage)

  const released = writeArtefact({ plan, violation: undefined, trace: '' }).replace(/"version":\d+/, '"version":2')
  expect(readArtefact(released)).toMatchObject({ version: 2, plan })
})
