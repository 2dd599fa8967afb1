import { expect, test } from 'vitest'
import { askerSubject, MajorityAsker, planWithCDown } from '../../test/fixtures/simulator/asker.ts'
import type { NodeId } from '../core/index.ts'
import { simulate, type Fault, type Plan } from './index.ts'

// Checks the simulated clients, each of which sends one operation at a time. What the protocol does is irrelevant here.

test("a client's next operation does not wait for a node that is down", () => {
  const subject = askerSubject(MajorityAsker)
  const ask = (node: NodeId): Plan['operations'][number] => ({
    at: 500,
    client: 'client',
    node,
    operation: { begin: null },
  })
  const faults: Fault[] = [
    { type: 'crash', at: 1, for: 4999, node: 'c' },
    { type: 'stall', at: 400, for: 500, node: 'a' },
  ]
  // While the paused node a holds up the first operation, the other two queue behind it. The one for c is never sent.
  const operations = [ask('a'), ask('c'), ask('b')]

  // A patience of 0 turns the liveness check off.
  const { answers } = simulate(subject, planWithCDown(subject, 1, { operations, faults, patience: 0 }))

  expect(answers).toEqual({ ok: 2, rejected: 0, unknown: 0, unsent: 1 })
})
