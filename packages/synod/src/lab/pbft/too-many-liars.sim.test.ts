import { expect, test } from 'vitest'
import { drawPlan, simulate, type Outcome } from '../../simulator/index.ts'
import { attacks, type Attack } from './attacks.ts'
import { pbftSubject } from './index.ts'

// @module-tag slow
// Its quicker twin is conflicting-decisions.sim.test.ts.

// Goal: f, the number of Byzantine replicas that PBFT tolerates, is the limit. Two faulty replicas of four can do
// damage that one cannot. A title begins with the name of its attack: see attacks.ts.
// Method: simulator runs without any other faults. The attacks that need worst-case timing are scripted instead, in
// conflicting-decisions.sim.test.ts and scripted-attacks.sim.test.ts.

/** Simulates a cluster of this size, whose only faults are these Byzantine replicas with their attacks. */
function simulateAttacks(nodes: number, liars: Readonly<Record<string, Attack>>, seed: number): Outcome {
  // The number of messages for a request grows with the square of the cluster's size.
  const load = nodes === 4 ? 20 : 6
  // So does the number of status messages.
  const statusInterval = nodes === 4 ? 40 : 80
  const plan = drawPlan(pbftSubject, seed, { nodes, without: 'all', duration: 1000, load })
  const pbft = { checkpointInterval: 4, window: 8, viewChangeTimeout: 400, statusInterval }
  // `patience` is the time limit of the liveness check.
  return simulate(pbftSubject, { ...plan, settings: { pbft, liars }, patience: 3000 })
}

/** Returns the invariant that is violated when these replicas of four use this attack, if any. */
function invariantViolatedBy(attack: Attack, liars: readonly string[], seed: number): string | undefined {
  return simulateAttacks(4, Object.fromEntries(liars.map((id) => [id, attack])), seed).violation?.invariant
}

/** Expects no violation, a progress check that covers all honest members, and successful client requests. */
function expectHarmless(nodes: number, liars: Readonly<Record<string, Attack>>): void {
  const { violation, judged, progress, answers } = simulateAttacks(nodes, liars, 1)
  // `judged` means that the run reached its final checks. `core` lists the nodes that had to make progress in them.
  expect(violation).toBe(undefined)
  expect(judged).toBe(true)
  const honestInCore = progress?.core.filter((id) => liars[id] === undefined)
  expect(honestInCore).toHaveLength(nodes - Object.keys(liars).length)
  expect(answers.ok).toBeGreaterThan(0)
}

test('three faulty replicas of ten are harmless', () =>
  expectHarmless(10, { a: 'equivocate', b: 'stale', c: 'wrong-state' }))

test('four faulty replicas of thirteen are harmless', () =>
  expectHarmless(13, { a: 'twins', b: 'selective', c: 'huge', d: 'silent' }))

// Each attack with the invariant that two attackers can violate. Whether they succeed depends on the order of events,
// and therefore on the seed.
const breaches: readonly { attack: Attack; invariant: string }[] = [
  { attack: 'equivocate', invariant: 'assertion: the local checkpoint must match the stable checkpoint' },
  { attack: 'silent', invariant: 'progress' },
  { attack: 'huge', invariant: 'no honest replica is more than one view ahead of f + 1 honest ones' },
]

for (const { attack, invariant } of breaches)
  test(`${attack}: one faulty replica is harmless, two violate: ${invariant}`, () => {
    const seeds = Array.from({ length: 20 }, (_, i) => i + 1)

    const seed = seeds.find((candidate) => invariantViolatedBy(attack, ['a', 'b'], candidate) === invariant)

    if (seed === undefined) expect.unreachable('two faulty replicas violate the invariant with none of the seeds')
    expect(invariantViolatedBy(attack, ['a'], seed)).toBeUndefined()
  })

// The remaining attacks. Again, the attacker is the first primary.
const remainingAttacks = attacks.filter((attack) => !breaches.some((breach) => breach.attack === attack))
for (const attack of remainingAttacks)
  test(`${attack}: one faulty replica of four is harmless`, () => expectHarmless(4, { a: attack }))

// These attackers also send all regular messages. A replayed message adds nothing: it has already been counted, or is
// not signed by its sender.
test('replay: two faulty replicas are harmless', () => expectHarmless(4, { a: 'replay', b: 'replay' }))
