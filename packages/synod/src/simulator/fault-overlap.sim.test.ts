import { expect, test } from 'vitest'
import {
  describeProtocol,
  drawPlan,
  jsonCommand,
  simulate,
  type Fault,
  type ParticipantEnvironment,
  type Plan,
} from './index.ts'

// The simulator reports whether a run's faults hit the protocol while it was at work (`faultsOverlapped`), because
// faults at other times test little. The work lasts from the first input to the last new decision.
//
// Goal: only a fault in that time counts. Method: node a gets an input at 1,000 ms, and decides at 1,500 ms. It repeats
// that decision after each restart, which does not count as work.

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
    this.state.asked++
    this.env.persist(this.state.asked)
    this.env.setTimer('decide', 500, 500)
  }

  timeout(): void {
    const term = 0
    this.env.decide(this.state.asked, term, jsonCommand(null))
  }

  receive(): void {}
}

const subject = describeProtocol({
  name: 'slow',
  make: (env: Env) => new Slow(env),
  inputs: { ask: () => null },
  // The work is finished when every node that got an input has decided.
  settled: (nodes) => nodes.every(({ state, decided }) => state.asked === 0 || decided.length > 0),
})

/** Two nodes with these faults, and no liveness check (`patience: 0`). Node a gets an input at each of `inputTimes`. */
function planOf(faults: readonly Fault[], inputTimes: readonly number[] = [1000]): Plan {
  const operations = inputTimes.map((at) => ({ at, client: 'client', node: 'a', operation: { ask: null } }))
  const quiet = drawPlan(subject, 1, { nodes: 2, duration: 4000, without: 'all' })
  // Clock skew lasts for the whole run, and must not count as an overlapping fault.
  return { ...quiet, skew: { a: 5 }, operations, faults, patience: 0 }
}

const crash = (at: number, { node = 'a', lasts = 100 } = {}): Fault => ({ type: 'crash', node, at, for: lasts })

// `overlapped` is undefined if there is nothing to measure.
test.each<{ title: string; faults: Fault[]; inputTimes?: number[]; overlapped: boolean | undefined }>([
  { title: 'a crash that ends before the input', faults: [crash(500)], overlapped: false },
  { title: 'a crash after the decision, which is repeated', faults: [crash(2000)], overlapped: false },
  { title: 'a crash before the decision', faults: [crash(1200)], overlapped: true },
  { title: 'a crash that lasts beyond the input', faults: [crash(950, { node: 'b' })], overlapped: true },
  { title: 'a crash that prevents the decision', faults: [crash(1200, { lasts: 9000 })], overlapped: true },
  { title: 'a crash between two decisions', faults: [crash(2000)], inputTimes: [1000, 3000], overlapped: true },
  { title: 'no fault', faults: [], overlapped: undefined },
  { title: 'no work', faults: [crash(500)], inputTimes: [], overlapped: undefined },
])('whether faults overlapped the work: $title', ({ faults, inputTimes, overlapped }) => {
  const { faultsOverlapped } = simulate(subject, planOf(faults, inputTimes))

  expect(faultsOverlapped).toBe(overlapped)
})

// A protocol that decides only once could finish before any fault, so its plans delay the first input.
test('with decidesOnce, a plan has the same faults, and its first input comes during one or just before one', () => {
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
