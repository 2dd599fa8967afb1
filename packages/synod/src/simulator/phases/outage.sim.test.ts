import { expect, test } from 'vitest'
import type { StoreSettings } from '../../lab/log-engine/tested-engine.ts'
import { multiPaxosSubject } from '../../lab/multi-paxos/index.ts'
import { pbftSubject } from '../../lab/pbft/index.ts'
import { raftSubject } from '../../lab/raft/index.ts'
import { drawPlan, lastingFaultTypes, simulate } from '../index.ts'
import type { LastingFault, SimulatedNode, Subject } from '../index.ts'

// @module-tag slow
// Its quicker twin is outage-plans.sim.test.ts.

// Checks that a healthy majority makes progress whatever state the minority is in, and that the minority reports its
// state. The only faults are those of the _outage_, a final phase of a run in which a minority gets faults that do not
// go away. A `deaf` member receives nothing, a `mute` one sends nothing, and a `partial` one reaches only one healthy
// member, and the rest of the minority. A run returns the members that got these faults as `minority`.

/** That of a drawn plan. */
const usualPatience = 40_000
/** Enough for most single faults. */
const shortPatience = 8000
/** For the faults that make a member's writes fail. It takes longer to recover from those. */
const patienceAfterFailedWrites = 16_000
/** The outage's writes are large enough to fill a journal segment, so large segments make a run slow. */
const segmentBytesMax = 128 * 1024

/**
 * Runs the outage in an otherwise healthy cluster of `nodes` members. Each fault must hit a member, and no check may
 * fail. `subject` is the protocol under test. The outage's phases and time limits are fractions of `patience`.
 */
function expectSurvival<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  nodes: number,
  outage: readonly LastingFault[],
  { seed = 1, patience = shortPatience } = {},
): void {
  const drawn = drawPlan(subject, seed, { nodes, duration: 2000, without: 'all' })
  const drawnSettings = drawn.settings as StoreSettings
  const segmentBytes = Math.min(drawnSettings.member.segmentBytes ?? Infinity, segmentBytesMax)
  // PBFT's settings may make members Byzantine (`liars`), in addition to the outage.
  const settings = { ...drawnSettings, member: { ...drawnSettings.member, segmentBytes }, liars: {} }

  const { violation, minority } = simulate(subject, { ...drawn, settings, outage, patience })

  expect(violation).toBeUndefined()
  expect(minority).toHaveLength(outage.length)
}

for (const type of lastingFaultTypes) {
  const outage = [{ type, role: 'leader' }] as const
  const patience = type === 'fullDisk' || type === 'noDescriptors' ? patienceAfterFailedWrites : shortPatience
  const title = `survives a leader with the lasting fault ${type}`
  test(`Raft ${title}`, () => expectSurvival(raftSubject, 3, outage, { patience }))
  test(`Multi-Paxos ${title}`, () => expectSurvival(multiPaxosSubject, 3, outage, { patience }))
  test(`PBFT ${title}`, () => expectSurvival(pbftSubject, 4, outage, { patience }))
}

test('a follower that cannot send reports a problem', () => {
  expectSurvival(raftSubject, 3, [{ type: 'mute', role: 'follower' }])
})

// The leader reaches one healthy member and the follower with the full disk. These three of five are a quorum for
// heartbeats, so the leader seems to work. But only two of them can store entries, so it commits nothing.
test('a leader that depends on a follower with a full disk is replaced', () => {
  const outage = [
    { type: 'partial', role: 'leader' },
    { type: 'fullDisk', role: 'follower' },
  ] as const

  // The leader steps down only after five election timeouts.
  const patience = 24_000

  expectSurvival(raftSubject, 5, outage, { patience })
  expectSurvival(multiPaxosSubject, 5, outage, { patience })
})

// The two `partial` members reach each other, one healthy member and the member with the full disk. These four of seven
// can elect either of the two. But only three of them can store entries, so neither could commit anything.
//
// Only some seeds give the timing in which they would take turns. If the mutant `outage-stalled-leaders-take-turns`
// survives, try other seeds until it is caught again.
test('two members that cannot commit do not take turns as the leader', () => {
  const outage = [
    { type: 'partial', role: 'leader' },
    { type: 'fullDisk', role: 'follower' },
    { type: 'partial', role: 'follower' },
  ] as const

  expectSurvival(raftSubject, 7, outage, { seed: 118, patience: usualPatience })
})

// The first seed draws a plan in which one write fills the leader's limit on uncommitted bytes, and round trips take up
// to 300 ms. The test keeps its settings, slow links and outage, and removes its other faults, its admin operations
// (`errands`) and its client operations. The seed 11 drives the random choices during the run.
test('a distant member gets its writes through to an overloaded leader', () => {
  const drawn = drawPlan(raftSubject, 1_930_000_838)
  const plan = { ...drawn, seed: 11, faults: [], errands: [], operations: [], duration: 2000 }

  const { violation, minority } = simulate(raftSubject, plan)

  expect(violation).toBeUndefined()
  expect(minority).toHaveLength(3)
})
