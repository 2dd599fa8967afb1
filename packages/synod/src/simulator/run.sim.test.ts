import { expect, test } from 'vitest'
import { raftSubject } from '../lab/raft/index.ts'
import { beginRun, drawPlan, simulate, type Plan, type SentFrame } from './index.ts'

// Goal: an observer sees exactly the run that `simulate` produces. Method: run plans with faults both ways, and compare
// the observations with the outcome.

// A plan whose faults include a partition, without a liveness check (`patience: 0`).
const drawn = drawPlan(raftSubject, 3, { nodes: 3, duration: 8000 })
const partition = { type: 'partition', at: 1000, for: 500, shape: 'mute', links: ['a>b', 'a>c'] } as const
const plan: Plan = { ...drawn, faults: [partition, ...drawn.faults], patience: 0 }
const defaultOptions = {}

test('advancing in steps with an observer gives the same run', () => {
  const whole = simulate(raftSubject, plan)
  const frames: SentFrame[] = []
  const ended: string[] = []
  const run = beginRun(raftSubject, plan, defaultOptions, {
    sent: (frame) => frames.push(frame),
    ended: (_operation, outcome) => ended.push(outcome),
  })

  // The step is an odd one, so that it does not line up with the plan's times.
  const step = 333.3
  for (let until = 0; run.now < plan.duration; until += step) run.advance(until)

  expect(run.trace.hash).toBe(whole.trace.hash)
  expect(run.outcome()).toEqual(whole)

  // The observer has seen every operation's outcome.
  for (const outcome of ['ok', 'rejected', 'unknown', 'unsent'] as const)
    expect(ended.filter((seen) => seen === outcome)).toHaveLength(whole.answers[outcome])

  // It has seen that dropped frames never arrive. A frame is an encoded message. Its `fate` is `cut` if a partition
  // dropped it, and undefined if it was delivered normally.
  const cut = frames.filter(({ fate }) => fate === 'cut')
  const lost = frames.filter(({ fate }) => fate === 'lost')
  expect(cut.length).toBeGreaterThan(0)
  for (const { arrivals } of [...cut, ...lost]) expect(arrivals).toEqual([])

  // It has seen every frame that was randomly lost, duplicated or corrupted. The outcome lists those as `deviations`.
  const deviating = frames.filter(({ fate }) => fate !== undefined && fate !== 'cut')
  const fates = deviating.map(({ from, to, number, fate }) => ({ link: `${from}>${to}`, frame: number, fate }))
  expect(fates).toEqual(whole.deviations)
})

test('an observer sees a node go down and come back', () => {
  const seen: string[] = []
  const crash = { type: 'crash', at: 2000, for: 1000, node: 'b' } as const
  const run = beginRun(raftSubject, { ...plan, faults: [crash], strikes: [] }, defaultOptions, {
    changed: (id, node) => {
      const state = node === undefined ? 'down' : 'up'
      if (id === 'b' && seen.at(-1) !== state) seen.push(state)
    },
  })

  run.advance(2000)
  // A node also counts as down while it reads its disk at the first start.
  expect(seen).toEqual(['down', 'up', 'down'])

  run.advance(plan.duration)
  expect(seen).toEqual(['down', 'up', 'down', 'up'])
})
