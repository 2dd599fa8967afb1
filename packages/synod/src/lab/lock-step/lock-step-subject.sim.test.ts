import { expect, test } from 'vitest'
import { drawPlan, simulate, type Plan, type SimulatedNode, type Subject } from '../../simulator/index.ts'
import { oralMessagesSubject, signedMessagesSubject } from '../byzantine-generals/generals-subject.ts'
import { dolevStrongSubject } from '../dolev-strong/dolev-strong-subject.ts'

// Goal: with timer-driven rounds, honest nodes agree as long as messages arrive in time. Otherwise they may disagree
// even without a faulty node (pitfall J12). Method: random simulator runs, and then runs whose delay bound is too
// small.

/** Runs 20 seeds, and returns the coverage goals that they reach. */
function reached<Simulated extends SimulatedNode, Node>(subject: Subject<Simulated, Node>): ReadonlySet<string> {
  const situations = new Set<string>()
  for (let seed = 1; seed <= 20; seed++) {
    const run = simulate(subject, drawPlan(subject, seed, { duration: 5000, load: 5 }))
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    for (const situation of run.reached) situations.add(situation)
  }
  return situations
}

test('Dolev-Strong: honest nodes agree despite crashes and Byzantine faults', () => {
  expect(reached(dolevStrongSubject)).toContain('the default is decided')
})

test('SM(m) and OM(m): loyal generals agree, whatever the traitors send', () => {
  expect(reached(signedMessagesSubject)).toContain('two orders are seen')
  expect(reached(oralMessagesSubject)).toContain('a lieutenant does not do what the commander told it')
})

/** No traitor and no crash. Each frame takes between 1 and 100 ms. */
function quiet(seed: number, delayMax: number): Plan {
  const plan = drawPlan(dolevStrongSubject, seed, { nodes: 4, duration: 5000, load: 5, without: 'all' })
  const settings = { sender: 'a', faults: 1, liars: [], delayMax, driftMax: 0 }
  return { ...plan, settings, latency: { kind: 'uniform', min: 1, max: 100 } }
}

test('exceeding the delay bound violates agreement without any traitor', () => {
  const broken = (delayMax: number): (string | undefined)[] =>
    Array.from({ length: 12 }, (_, seed) => simulate(dolevStrongSubject, quiet(seed, delayMax)).violation?.invariant)
  expect(new Set(broken(110))).toEqual(new Set([undefined]))
  expect(broken(20).filter((one) => one?.startsWith('IC') === true).length).toBeGreaterThan(0)
})

test('invalid settings are reported as a violation instead of throwing', () => {
  const { violation } = simulate(dolevStrongSubject, { ...quiet(1, 110), settings: { sender: 'a', faults: 9 } })
  expect(violation?.message).toContain('0 ≤ f < n')
})
