import { expect, test } from 'vitest'
import { benOrInvariants, type BenOrNode } from './invariants.ts'
import { initialState, type BenOrState } from './state.ts'

// Goal: each invariant detects its violation. Method: constructed states that violate it, and states that do not. A
// node's own votes are in `said`, one entry per round from round 1 on, and those that it has received are in `heard`.
//
// In each round, a node first votes for its current bit (its `report`). It then votes for the bit that had a majority
// of the reports (its `proposal`), or for '?' if neither bit had one.

/** A node that has never restarted. `durable` is what its disk holds, which by default is all of `state`. */
function node(id: string, state: Partial<BenOrState>, durable: Partial<BenOrState> = state): BenOrNode {
  return { id, incarnation: 1, state: { ...initialState(), ...state }, durable: { ...initialState(), ...durable } }
}

/** Shows the invariant each snapshot of the nodes in turn, and returns the first violation that it reports. */
function violationOf(name: string, ...snapshots: BenOrNode[][]): string | undefined {
  const watch = benOrInvariants.find((invariant) => invariant.name === name)?.watch()
  let violation: string | undefined
  for (const nodes of snapshots) for (const seen of nodes) violation ??= watch?.(seen, nodes)
  return violation
}

test('at most one value is proposed per round', () => {
  const name = 'one value is proposed a round'
  const proposesOne = node('a', { said: [{ proposal: 1 }] })
  const proposesZero = node('b', { said: [{ proposal: 0 }] })
  const proposesZeroLater = node('b', { said: [{ proposal: '?' }, { proposal: 0 }] })

  expect(violationOf(name, [proposesOne, proposesZero])).toBe('both values are proposed in round 1')
  expect(violationOf(name, [proposesOne, proposesZeroLater])).toBe(undefined)
})

test('a decision locks its value', () => {
  // After a decision in round 1, every node must report the decided value in all later rounds.
  const name = 'a decision locks its value'
  const decided = node('a', { decided: { type: 'decided', round: 1, value: 1 } })
  const keepsZero = node('b', { said: [{ report: 0 }, { report: 0 }] })
  const adoptsOne = node('b', { said: [{ report: 0 }, { report: 1 }] })

  expect(violationOf(name, [decided, keepsZero])).toContain('b reports 0 in round 2')
  expect(violationOf(name, [decided, adoptsOne])).toBe(undefined)
})

test('a durable vote never changes', () => {
  const name = 'votes are kept'
  const before = [node('a', { said: [{ report: 1 }] })]
  const changed = [node('a', { said: [{ report: 0 }] })]
  const forgotten = [node('a', {})]
  const extended = [node('a', { said: [{ report: 1, proposal: 1 }] })]

  expect(violationOf(name, before, changed)).toBe('a voted 1 (report 1), and now 0')
  expect(violationOf(name, before, forgotten)).toContain('and now undefined')
  expect(violationOf(name, before, extended)).toBe(undefined)
})

test('a vote is durable before another node counts it', () => {
  const name = 'durable before sent'
  const receiver = node('a', { heard: [{ round: 1, report: { b: 1 }, proposal: {}, confirmation: {} }] })
  const senderWithEmptyDisk = node('b', { said: [{ report: 1 }] }, {})
  const senderWithDurableVote = node('b', { said: [{ report: 1 }] })

  expect(violationOf(name, [receiver, senderWithEmptyDisk])).toContain('report from b')
  expect(violationOf(name, [receiver, senderWithDurableVote])).toBe(undefined)
})
