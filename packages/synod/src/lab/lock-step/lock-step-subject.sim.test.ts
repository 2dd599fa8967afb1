import { expect, test } from 'vitest'
import { drawPlan, simulate, type Plan, type SimulatedNode, type Subject } from '../../simulator/index.ts'
import { oralMessagesSubject, signedMessagesSubject } from '../byzantine-generals/generals-subject.ts'
import { dolevStrongSubject } from '../dolev-strong/dolev-strong-subject.ts'

// Goal: with timer-driven rounds, honest nodes agree as long as messages arrive in time. Otherwise they may disagree
// even without a faulty node (pitfall J12). Method: random simulator runs, and then runs whose delay bound is too
// small.
//
// A _subject_ is a protocol as the simulator tests it, and a _plan_ describes one run, with its faults and settings. In
// the settings, `faults` is the number of faulty nodes to tolerate, and `liars` lists those that really are Byzantine.

/** Runs 20 seeds, expects no violation in any of them, and returns the coverage goals that they reach. */
function runSeedsWithoutViolation<Simulated extends SimulatedNode, Node>(subject: Subject<Simulated, Node>): string[] {
  const goals = new Set<string>()
  for (let seed = 1; seed <= 20; seed++) {
    const run = simulate(subject, drawPlan(subject, seed, { duration: 5000, load: 5 }))
    expect(run.violation, `seed ${seed}`).toBe(undefined)
    for (const goal of run.reached) goals.add(goal)
  }
  return [...goals]
}

test('Dolev-Strong: honest nodes agree despite crashes and Byzantine faults', () => {
  const goals = runSeedsWithoutViolation(dolevStrongSubject)

  expect(goals).toEqual(
    expect.arrayContaining([
      'the default is decided',
      'a value is extracted in the last of several rounds',
      'a message has one signature too few',
      'a message has a repeated signer',
      'a message has a first signer other than the sender',
      'a node drops out during the rounds',
    ]),
  )
})

test('signed messages, SM(m): loyal generals agree, whatever the traitors send', () => {
  const goals = runSeedsWithoutViolation(signedMessagesSubject)

  expect(goals).toContain('two orders are seen')
  expect(goals).toContain('an order arrives in the last round, with m ≥ 2')
})

test('oral messages, OM(m): loyal generals agree, whatever the traitors send', () => {
  const goals = runSeedsWithoutViolation(oralMessagesSubject)

  expect(goals).toContain('a lieutenant does not do what the commander told it')
})

const latencyMax = 100
const sufficientBound = latencyMax + 10

/**
 * No traitor and no crash, although the protocol is set up to tolerate one. Each frame takes up to `latencyMax`, and
 * the protocol assumes that none takes longer than `delayMax`.
 */
function faultlessPlan({ seed = 1, delayMax = sufficientBound } = {}): Plan {
  const plan = drawPlan(dolevStrongSubject, seed, { nodes: 4, duration: 5000, load: 5, without: 'all' })
  const settings = { sender: 'a', faults: 1, liars: [], delayMax, driftMax: 0 }
  return { ...plan, settings, latency: { kind: 'uniform', min: 1, max: latencyMax } }
}

test('exceeding the delay bound violates agreement without any traitor', () => {
  const violationsWith = (delayMax: number): (string | undefined)[] => {
    const plans = Array.from({ length: 12 }, (_, seed) => faultlessPlan({ seed, delayMax }))
    return plans.map((plan) => simulate(dolevStrongSubject, plan).violation?.invariant)
  }

  const withinBound = violationsWith(sufficientBound)
  const beyondBound = violationsWith(20)

  expect(new Set(withinBound)).toEqual(new Set([undefined]))
  // The names of the agreement and validity properties begin with IC1 and IC2.
  expect(beyondBound.filter((name) => name?.startsWith('IC') === true).length).toBeGreaterThan(0)
})

test('a node that crashes after its decision reports it again', () => {
  // Near the end of the run of 5000 ms, b is down for 100 ms.
  const crash = { type: 'crash', node: 'b', at: 4500, for: 100 } as const

  const { violation, checks } = simulate(dolevStrongSubject, { ...faultlessPlan(), faults: [crash] })

  expect(violation).toBe(undefined)
  // True means that the run has exercised this check.
  expect(checks?.get('a decision is reported again after a restart')).toBe(true)
})

test('an unknown attack is reported with the known ones', () => {
  const settings = { sender: 'a', faults: 1, liars: ['a'], attack: 'siege' }

  const { violation } = simulate(dolevStrongSubject, { ...faultlessPlan(), settings })

  expect(violation?.message).toContain('the attack must be one of random, late reveal, equivocation, forgery')
})

test('invalid settings are reported as a violation instead of throwing', () => {
  // Four nodes cannot tolerate nine faulty ones.
  const settings = { sender: 'a', faults: 9 }

  const { violation } = simulate(dolevStrongSubject, { ...faultlessPlan(), settings })

  expect(violation?.message).toContain('0 ≤ f < n')
})
