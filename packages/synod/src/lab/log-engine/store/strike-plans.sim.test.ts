import { expect, test } from 'vitest'
import { multiPaxos, planWithStrike, raft, runWithLog } from '../../../../test/fixtures/log-engine/strike-runs.ts'
import { present } from '../../../core/index.ts'
import { drawPlan, readArtefact, shrink, simulate, storyOf, writeArtefact } from '../../../simulator/index.ts'
import type { Step, Subject } from '../../../simulator/index.ts'
import { pbftSubject } from '../../pbft/index.ts'

// A strike is a script of faults, whose steps run in order. These tests cover strikes as a part of a simulation's plan:
// how they are drawn at random, shrunk, and saved in a replay file.
//
// A `Subject` is a system under test, such as `raft`, and its `play` begins a run. `planWithStrike` returns a plan
// whose only event is one strike, at 2,000 ms. A `patience` of 0 skips the liveness check at the end of a run.

const pbft = pbftSubject as unknown as Subject

test('shrinking removes the steps that a failure does not need, and the replay file repeats the rest', () => {
  // A planted invariant that any restart violates: `incarnation` counts a node's starts. Of the three steps below, only
  // the crash causes a restart.
  const reportRestart = (node: unknown): string | undefined => {
    const { incarnation } = node as { incarnation: number }
    return incarnation > 1 ? 'restarted' : undefined
  }
  const planted = { name: 'no restart', watch: () => reportRestart }
  const subject: Subject = {
    ...raft,
    play: (plan, stage) => Object.assign(raft.play(plan, stage), { invariants: [planted] }),
  }
  const crash: Step = { type: 'crash', target: 'leader', for: 10 }
  const plan = planWithStrike(subject, [{ type: 'stall', target: 'follower', for: 10 }, crash, { type: 'heal' }])

  const shrunk = present(shrink(subject, { ...plan, duration: 2500 }, planted.name), 'the planted invariant fails')
  const replayFile = writeArtefact({ plan: shrunk.plan, violation: undefined, trace: '' })
  const replayed = readArtefact(replayFile).plan

  expect(replayed.strikes?.map(({ steps }) => steps)).toEqual([[crash]])
  expect(simulate(subject, replayed).trace.hash).toBe(shrunk.outcome.trace.hash)
  // The story describes the run in words, one line for each event.
  expect(storyOf(subject, replayed)).toContainEqual(expect.stringMatching(/ strike: crash of the leader, for 10 ms$/))
})

test('a type of fault that is left out does not occur in strikes either', () => {
  const plans = Array.from({ length: 20 }, (_, seed) => drawPlan(raft, seed, { without: ['crash', 'truncation'] }))

  const types = plans.flatMap(({ strikes = [] }) => strikes.flatMap(({ steps }) => steps.map(({ type }) => type)))

  expect(types).toContain('partition')
  // `powerCut` and `copy` include a crash, so they go too. Without a copy, there is nothing to revert to.
  expect(types.filter((type) => ['crash', 'powerCut', 'truncation', 'copy', 'revert'].includes(type))).toEqual([])
})

test.each([raft, multiPaxos, pbft])('$name: a random run with strikes violates nothing', (subject) => {
  const plans = Array.from({ length: 10 }, (_, seed) => drawPlan(subject, seed, { nodes: 4, duration: 5000, load: 2 }))
  const plan = plans.find(({ strikes = [] }) => strikes.length > 1)

  const { outcome, lines } = runWithLog(subject, { ...present(plan, 'most plans have strikes'), patience: 0 })

  expect(outcome.violation).toBeUndefined()
  expect(lines).toContainEqual(expect.stringMatching(/^strike: /))
})
