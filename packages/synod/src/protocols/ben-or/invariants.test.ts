import { expect, test } from 'vitest'
import { benOrInvariants, type BenOrNode } from './invariants.ts'
import { initialState, type BenOrState } from './state.ts'

// Goal: each invariant detects its violation. Method: constructed states that violate it, and states that do not.

function node(id: string, state: Partial<BenOrState>, durable: Partial<BenOrState> = state): BenOrNode {
  return { id, incarnation: 1, state: { ...initialState(), ...state }, durable: { ...initialState(), ...durable } }
}

function violationOf(name: string, ...snapshots: BenOrNode[][]): string | undefined {
  const watch = benOrInvariants.find((invariant) => invariant.name === name)?.watch()
  let violation: string | undefined
  for (const nodes of snapshots) for (const seen of nodes) violation ??= watch?.(seen, nodes)
  return violation
}

test('at most one value is proposed per round', () => {
  const name = 'one value is proposed a round'
  const one = node('a', { said: [{ proposal: 1 }] })
  expect(violationOf(name, [one, node('b', { said: [{ proposal: 0 }] })])).toBe('both values are proposed in round 1')
  expect(violationOf(name, [one, node('b', { said: [{ proposal: '?' }, { proposal: 0 }] })])).toBe(undefined)
})

test('a decision locks its value', () => {
  const name = 'a decision locks its value'
  const decided = node('a', { decided: { type: 'decided', round: 1, value: 1 } })
  expect(violationOf(name, [decided, node('b', { said: [{ report: 0 }, { report: 0 }] })])).toContain(
    'b reports 0 in round 2',
  )
  expect(violationOf(name, [decided, node('b', { said: [{ report: 0 }, { report: 1 }] })])).toBe(undefined)
})

test('a durable vote never changes', () => {
  const before = [node('a', { said: [{ report: 1 }] })]
  expect(violationOf('votes are kept', before, [node('a', { said: [{ report: 0 }] })])).toBe(
    'a voted 1 (report 1), and now 0',
  )
  expect(violationOf('votes are kept', before, [node('a', {})])).toContain('and now undefined')
  expect(violationOf('votes are kept', before, [node('a', { said: [{ report: 1, proposal: 1 }] })])).toBe(undefined)
})

test('durable before sent', () => {
  const heard = node('a', { heard: [{ round: 1, report: { b: 1 }, proposal: {}, confirmation: {} }] })
  expect(violationOf('durable before sent', [heard, node('b', { said: [{ report: 1 }] }, {})])).toContain(
    'report from b',
  )
  expect(violationOf('durable before sent', [heard, node('b', { said: [{ report: 1 }] })])).toBe(undefined)
})
