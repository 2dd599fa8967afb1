import { expect, test } from 'vitest'
import {
  describeProtocol,
  drawPlan,
  jsonCommand,
  shrink,
  simulate,
  type Fault,
  type ParticipantEnvironment,
  type Plan,
} from './index.ts'

// Goal: only a fault during the protocol's work counts as overlapping it. The work lasts from the first input to the
// last new decision. Method: node a gets an input at 1,000 ms, and decides at 1,500 ms. It repeats that decision after
// each restart, which does not count as work.

type Env = ParticipantEnvironment<never, number>

/** Decides 500 ms after each input. The index of the decision is the number of inputs so far, `asked`. */
class Slow {
  state = { asked: 0 }
  private readonly env: Env

  constructor(env: Env) {
    this.env = env
  }

  restore(asked: number): void {
    this.state.asked = asked
  }

  start(): void {
    if (this.state.asked > 0) this.timeout()
  }

  ask(): void {
    this.env.persist(++this.state.asked)
    this.env.setTimer('decide', 500, 500)
  }

  timeout(): void {
    this.env.decide(this.state.asked, 0, jsonCommand(null))
  }

  receive(): void {}
}

const subject = describeProtocol({
  name: 'slow',
  make: (env: Env) => new Slow(env),
  inputs: { ask: () => null },
  settled: (core) => core.every(({ state, decided }) => state.asked === 0 || decided.length > 0),
})

/** Two nodes with these faults, and no liveness check. Node a gets an input at each of the times in `inputs`. */
function planOf(faults: readonly Fault[], inputs: readonly number[] = [1000]): Plan {
  const operations = inputs.map((at) => ({ at, client: 'client', node: 'a', operation: { ask: null } }))
  const quiet = drawPlan(subject, 1, { nodes: 2, duration: 4000, without: 'all' })
  // Clock skew lasts for the whole run, and must not count as an overlapping fault.
  return { ...quiet, skew: { a: 5 }, operations, faults, patience: 0 }
}

const crash = (node: string, at: number, lasts = 100): Fault => ({ type: 'crash', node, at, for: lasts })

// The last column is undefined if there is nothing to measure.
test.each<[string, Plan, boolean | undefined]>([
  ['a crash that ends before the input', planOf([crash('a', 500)]), false],
  ['a crash after the decision, which is repeated', planOf([crash('a', 2000)]), false],
  ['a crash before the decision', planOf([crash('a', 1200)]), true],
  ['a crash that lasts beyond the input', planOf([crash('b', 950)]), true],
  ['a crash that prevents the decision', planOf([crash('a', 1200, 9000)]), true],
  ['a crash between two decisions', planOf([crash('a', 2000)], [1000, 3000]), true],
  ['no fault', planOf([]), undefined],
  ['no work', planOf([crash('a', 500)], []), undefined],
])('whether faults overlapped the work: %s', (_, plan, overlapped) => {
  expect(simulate(subject, plan).faultsOverlapped).toBe(overlapped)
})

// A protocol that decides only once could finish before any fault, so its plans delay the first input.
test('with decidesOnce, the first input comes during a fault or just before one', () => {
  const aimed = describeProtocol({ name: 'slow', make: (env: Env) => new Slow(env), decidesOnce: true })
  for (let seed = 1; seed <= 10; seed++) {
    const usual = drawPlan(subject, seed)
    const { operations, faults } = drawPlan(aimed, seed)

    const firstInputAt = operations[0]?.at ?? NaN
    // "Just before" is at most 40 ms, a 25th of the default time scale.
    const isClose = (fault: Fault): boolean => {
      const end = fault.at + ('for' in fault ? fault.for : 0)
      return fault.at - 40 <= firstInputAt && firstInputAt <= end
    }
    expect(faults).toEqual(usual.faults)
    expect(faults.some(isClose)).toBe(true)
  }
})

test('shrinking tells whether it was stopped early', () => {
  const failing = describeProtocol({
    name: 'slow',
    make: (env: Env) => new Slow(env),
    inputs: { ask: () => null },
    // This invariant fails at the first input, so there is a plan to shrink.
    invariants: [{ name: 'idle', watch: () => (node) => (node.state.asked > 0 ? 'it was asked' : undefined) }],
  })
  const stopped = (isEnough: boolean) => shrink(failing, planOf([]), 'idle', { enough: () => isEnough })?.stoppedEarly

  expect(stopped(true)).toBe(true)
  expect(stopped(false)).toBe(false)
})
