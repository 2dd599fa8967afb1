import { expect, test } from 'vitest'
import { describeProtocol, drawPlan, firstDifference, type ParticipantEnvironment, type Plan } from 'synod/simulator'
import { MendedPaxos } from '../../../../examples/mended-paxos.ts'
import type { Durable, Message } from '../../../../examples/paxos.ts'
import { tracedRun, tracedRuns } from './runs.ts'

// The simulator must be deterministic: the same _plan_, which lists a run's faults and client operations, must always
// produce the same events. If a protocol breaks that, `firstDifference` must show where two runs begin to differ.
//
// `tracedRuns` simulates a fixed selection of plans for several protocols, one of which has a deliberate bug. For each
// run it returns the events (`steps`), a hash of those events, and the violated invariant, if there is one.

const firstRuns = tracedRuns()

test('the same plan produces the same events', () => {
  const secondRuns = tracedRuns()

  for (const [i, first] of firstRuns.entries()) {
    const second = secondRuns[i]
    expect(firstDifference(first.steps, second?.steps ?? [], first.nodes), first.name).toBe(undefined)
    expect(second?.hash, first.name).toBe(first.hash)
    expect(second?.violation, first.name).toBe(first.violation)
  }
})

// The comparison above would prove little if the runs were empty, or all alike.
test('the compared runs are distinct and nontrivial, and include a violation', () => {
  const distinctHashes = new Set(firstRuns.map(({ hash }) => hash))
  expect(distinctHashes.size).toBe(firstRuns.length)

  for (const { name, steps } of firstRuns) expect(steps.length, name).toBeGreaterThan(50)

  expect(firstRuns.some(({ violation }) => violation !== undefined)).toBe(true)
})

/** A correct Paxos, except that node b uses `Math.random()` for its retry timer. Protocols must never do that. */
class NondeterministicPaxos extends MendedPaxos {
  override timeout(): void {
    super.timeout()
    if (this.env.self === 'b') this.env.setTimer('retry', 200 + Math.random(), 600)
  }
}

/** Describes a Paxos class to the simulator. */
function subjectFor(PaxosClass: typeof MendedPaxos) {
  return describeProtocol({
    name: 'leaky',
    make: (env: ParticipantEnvironment<Message, Durable>, nodes) => new PaxosClass(env, nodes),
    inputs: { propose: () => 'red' },
  })
}

test('nondeterminism is traced to the node where it occurred', () => {
  const deterministic = subjectFor(MendedPaxos)
  const nondeterministic = subjectFor(NondeterministicPaxos)

  // Begin with a plan that has no faults, and add one operation and one fault. Node b proposes a value, but its
  // messages are lost, so its retry timer fires.
  const seed = 1
  const plan: Plan = {
    ...drawPlan(deterministic, seed, { nodes: 3, duration: 5000, without: 'all' }),
    operations: [{ at: 500, client: 'client', node: 'b', operation: { propose: 'red' } }],
    faults: [{ type: 'partition', shape: 'mute', at: 100, for: 4000, links: ['b>a', 'b>c'] }],
  }

  const expectedSteps = tracedRun(deterministic, plan).steps
  const actualSteps = tracedRun(nondeterministic, plan).steps

  expect(firstDifference(expectedSteps, actualSteps, plan.nodes)).toMatch(
    /^event \d+ differs: in the first run a timer fires at b at [\d.]+ ms, in the second a timer fires at b at [\d.]+ ms$/,
  )
})
