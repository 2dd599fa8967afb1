import { expect, test } from 'vitest'
import {
  Asker,
  askerSubject,
  MajorityAsker,
  planWithCDown,
  type AskerSubject,
} from '../../../test/fixtures/simulator/asker.ts'
import { simulate, type Fault } from '../index.ts'

// Checks that the simulator reports exactly the protocols that make no progress. `Asker` decides once all three nodes
// have responded to it, and `MajorityAsker` once two have.
//
// The liveness check begins when a run's planned faults have ended. It chooses a quorum of nodes, the _core_, and gives
// the other nodes lasting faults. The core must then make progress within a time limit, which is 8,000 ms here.
//
// `askerSubject` wraps a protocol for the simulator. `planWithCDown` plans a run of 5,000 ms with the nodes a, b and c,
// in which c is down until the check begins. The result's `progress` is undefined if the check was skipped.

const seeds = Array.from({ length: 20 }, (_, i) => i + 1)

test('a protocol that any one node can block fails, even if all nodes were briefly up', () => {
  const subject = askerSubject(Asker)

  const violations = seeds.map((seed) => simulate(subject, planWithCDown(subject, seed)).violation)
  const found = violations.filter((violation) => violation !== undefined)

  // Not every run fails: only those in which c is outside the core, and its lasting fault blocks all of its messages.
  expect(found.length).toBeGreaterThan(3)
  for (const { invariant, message } of found) {
    expect(invariant).toBe('progress')
    // For example: "nodes a, b made no progress within 8000 ms, … (other nodes: c is dead): a has not decided …".
    expect(message).toMatch(/^nodes \w, \w made no progress within 8000 ms.*\(other nodes: \w .*\): \w has/)
  }
})

test('a protocol that needs only a majority passes in the same runs', () => {
  const subject = askerSubject(MajorityAsker)
  for (const seed of seeds) {
    const { violation, progress } = simulate(subject, planWithCDown(subject, seed))
    expect(violation).toBe(undefined)
    expect(progress?.core).toHaveLength(2)
  }
})

/** Runs a cluster in which no node counts as working. `mayBeMissing` says whether the plan is to blame for that. */
function runWithoutWorkingNodes({ mayBeMissing }: { mayBeMissing: boolean }) {
  const subject = askerSubject(MajorityAsker)
  // `play` begins a run, and returns the object that the liveness check asks about each node: whether the node works
  // (`takesPart`), and if not, whether the plan excuses that (`mayBeMissing`).
  const play: AskerSubject['play'] = (plan, context) =>
    Object.assign(subject.play(plan, context), { takesPart: () => false, mayBeMissing: () => mayBeMissing })
  return simulate({ ...subject, play }, planWithCDown(subject, 1))
}

test('having no working node is a violation', () => {
  const { violation } = runWithoutWorkingNodes({ mayBeMissing: false })

  // Nodes get a tenth of the time limit to start working.
  expect(violation).toMatchObject({
    invariant: 'progress',
    message: expect.stringMatching(
      /^no quorum can make progress 800 ms after all faults ended: a has .*; b has .*; c has/,
    ),
  })
})

test('the check is skipped if the plan itself removed too many nodes', () => {
  const { violation, progress } = runWithoutWorkingNodes({ mayBeMissing: true })

  expect(violation).toBe(undefined)
  expect(progress).toBe(undefined)
})

test('faults that keep nodes out of the core are not counted as planned faults', () => {
  const subject = askerSubject(MajorityAsker)
  const period = { at: 1, for: 4999 }
  // These two faults can never take effect: one cuts no links, and the other loses no messages. But the liveness check
  // cuts links and loses messages itself. If that were credited to the plan, they would seem to have taken effect.
  const harmless: Fault[] = [
    { type: 'partition', shape: 'random', ...period, links: [] },
    { type: 'loss', ...period, links: ['a>b'], share: 0 },
  ]

  for (const seed of seeds) {
    const { progress, silent, violation } = simulate(
      subject,
      planWithCDown(subject, seed, { faults: harmless, operations: [] }),
    )
    expect(violation).toBeUndefined()
    expect(progress).toBeDefined()
    // `silent` lists the planned types of faults that never took effect.
    expect(silent).toEqual(['partition', 'loss'])
  }
})
