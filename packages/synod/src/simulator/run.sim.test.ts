import { expect, test } from 'vitest'
import { raftSubject } from '../lab/raft/index.ts'
import { beginRun, drawPlan, simulate, type Plan, type SentFrame } from './index.ts'

// Goal: an observer sees exactly the run that `simulate` produces. Method: run plans with faults both ways, and compare
// the observations with the outcome.

const plan: Plan = { ...drawPlan(raftSubject, 3, { nodes: 3, duration: 8000 }), patience: 0 }

test('advancing in steps with an observer gives the same run', () => {
  const whole = simulate(raftSubject, plan)
  const frames: SentFrame[] = []
  const ended: string[] = []
  const run = beginRun(
    raftSubject,
    plan,
    {},
    {
      sent: (frame) => frames.push(frame),
      ended: (_operation, how) => ended.push(how),
    },
  )
  for (let until = 0; run.now < plan.duration; until += 333.3) run.advance(until)
  expect(run.trace.hash).toBe(whole.trace.hash)
  expect(run.outcome()).toEqual(whole)

  for (const how of ['ok', 'rejected', 'unknown', 'unsent'] as const)
    expect(ended.filter((one) => one === how)).toHaveLength(whole.answers[how])
  const [cut, lost] = ['cut', 'lost'].map((fate) => frames.filter((frame) => frame.fate === fate))
  expect(cut?.length).toBeGreaterThan(0)
  for (const { arrivals } of [...(cut ?? []), ...(lost ?? [])]) expect(arrivals).toEqual([])
  const fates = frames.flatMap(({ from, to, number, fate }) =>
    fate === undefined || fate === 'cut' ? [] : [{ link: `${from}>${to}`, frame: number, fate }],
  )
  expect(fates).toEqual(whole.deviations)
})

test('an observer sees a node go down and come back', () => {
  const seen: string[] = []
  const crash = { type: 'crash', at: 2000, for: 1000, node: 'b' } as const
  const run = beginRun(
    raftSubject,
    { ...plan, faults: [crash], strikes: [] },
    {},
    {
      changed: (id, node) => {
        const now = node === undefined ? 'down' : 'up'
        if (id === 'b' && seen.at(-1) !== now) seen.push(now)
      },
    },
  )
  run.advance(2000)
  expect(seen).toEqual(['down', 'up', 'down'])
  run.advance(plan.duration)
  expect(seen).toEqual(['down', 'up', 'down', 'up'])
})
