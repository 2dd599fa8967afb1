import { expect, test } from 'vitest'
import { describeProtocol, drawPlan, firstDifference, type ParticipantEnvironment, type Plan } from 'synod/simulator'
import { MendedPaxos } from '../../../../examples/mended-paxos.ts'
import type { Durable, Message } from '../../../../examples/paxos.ts'
import { tracedRun, tracedRuns } from './runs.ts'

// Goal: a plan always gives the same run, and any nondeterminism is located. Method: run everything twice, and run a
// protocol that uses the platform's random numbers, which is forbidden.

const seeds = 8
const runs = tracedRuns(seeds)

test('the same plan produces the same events', () => {
  const second = tracedRuns(seeds)

  for (const [i, { name, nodes, steps, hash, violation }] of runs.entries()) {
    expect(firstDifference(steps, second[i]?.steps ?? [], nodes), name).toBe(undefined)
    expect({ name, hash, violation }).toEqual({ name, hash: second[i]?.hash, violation: second[i]?.violation })
  }
})

test('the compared runs are distinct and nontrivial, and include a violation', () => {
  expect(new Set(runs.map(({ hash }) => hash)).size).toBe(runs.length)
  for (const { name, steps } of runs) expect(steps.length, name).toBeGreaterThan(50)
  expect(runs.filter(({ violation }) => violation !== undefined).map(({ violation }) => violation)).not.toEqual([])
})

test('nondeterminism is traced to the node where it occurred', () => {
  // Once `leaky` is set, node b lets Math.random() influence its retry timer.
  let leaky = false
  class Leaky extends MendedPaxos {
    override timeout(): void {
      super.timeout()
      if (leaky && this.env.self === 'b') this.env.setTimer('retry', 200 + Math.random(), 600)
    }
  }
  const subject = describeProtocol({
    name: 'leaky',
    make: (env: ParticipantEnvironment<Message, Durable>, nodes) => new Leaky(env, nodes),
    inputs: { propose: () => 'red' },
  })
  const plan: Plan = {
    ...drawPlan(subject, 1, { nodes: 3, duration: 5000, without: 'all' }),
    operations: [{ at: 500, client: 'client', node: 'b', operation: { propose: 'red' } }],
    // None of b's messages arrive, so b retries.
    faults: [{ type: 'partition', shape: 'mute', at: 100, for: 4000, links: ['b>a', 'b>c'] }],
  }

  const orderly = tracedRun(subject, plan)
  leaky = true
  const difference = firstDifference(orderly.steps, tracedRun(subject, plan).steps, plan.nodes)

  expect(difference).toMatch(
    /^event \d+ differs: in the first run a timer fires at b at [\d.]+ ms, in the second a timer fires at b at [\d.]+ ms$/,
  )
})
