import { expect, test } from 'vitest'
import { value } from '../../../test/fixtures/paxos/paxos-script.ts'
import { paxosInvariants, type PaxosNode } from './invariants.ts'
import type { Ballot, Proposal } from './messages.ts'
import { initialState, type PaxosState } from './state.ts'

// Goal: each invariant detects its violation. Method: constructed states that violate it, and states that do not.
// In the messages, `2.a` is a's ballot in round 2, and `x/1` is the value x. A null promise reports no accepted value.

/** A node with these differences from the initial state, in memory and on disk. */
function node(
  id: string,
  state: Partial<PaxosState>,
  durable: Partial<PaxosState> = state,
  incarnation = 1,
): PaxosNode {
  return { id, incarnation, state: { ...initialState(), ...state }, durable: { ...initialState(), ...durable } }
}

/** Shows the invariant these successive states of the cluster, and returns its first complaint. */
function violationOf(name: string, ...snapshots: PaxosNode[][]): string | undefined {
  const watch = paxosInvariants.find((invariant) => invariant.name === name)?.watch()
  let violation: string | undefined
  for (const nodes of snapshots) {
    for (const changed of nodes) violation ??= watch?.(changed, nodes)
  }
  return violation
}

const ballot = (round: number, id = 'a'): Ballot => ({ round, id })
const proposal = (round: number, text: string, id = 'a'): Proposal => ({
  ballot: ballot(round, id),
  value: value(text),
})

test('one value is chosen', () => {
  const x = node('a', { chosen: proposal(1, 'x') })

  expect(violationOf('one value is chosen', [x], [node('b', { chosen: proposal(2, 'y') })])).toContain(
    'a learns x/1, and b',
  )
  expect(violationOf('one value is chosen', [x], [node('b', { chosen: proposal(2, 'x') })])).toBe(undefined)
})

// Lamport's P2c: if the acceptors that have promised had accepted values, the proposer must choose the latest of them.
test('P2c', () => {
  const accepted = [node('c', { accepted: proposal(1, 'x') })]
  // b proposes a value in ballot 2, after a promise from `from` that reports nothing.
  const attempt = (text: string, from: string): PaxosNode =>
    node('b', { attempt: { ballot: ballot(2, 'b'), promises: { [from]: null }, value: value(text) } })

  expect(violationOf('P2c', accepted, [attempt('y', 'c')])).toContain('b proposes y/1 in 2.b, though x/1 was accepted')
  // Another value is allowed if the promise is from a, which has accepted nothing.
  expect(violationOf('P2c', accepted, [attempt('y', 'a')])).toBe(undefined)
  expect(violationOf('P2c', accepted, [attempt('x', 'c')])).toBe(undefined)
})

test('one value per ballot', () => {
  const x = node('a', { accepted: proposal(1, 'x') })

  expect(violationOf('one value a ballot', [x], [node('b', { accepted: proposal(1, 'y') })])).toContain(
    'ballot 1.a has two values',
  )
  expect(violationOf('one value a ballot', [x], [node('b', { accepted: proposal(2, 'y') })])).toBe(undefined)
})

test('promises are kept', () => {
  const before = [node('a', { promised: ballot(2), accepted: proposal(2, 'x') })]

  // A node may forget neither its promise nor what it has accepted, and must have promised the ballot that it accepts.
  expect(violationOf('promises are kept', before, [node('a', {})])).toContain('promised 2.a')
  expect(violationOf('promises are kept', before, [node('a', { promised: ballot(3) })])).toContain('accepted 2.a')
  expect(violationOf('promises are kept', [node('a', { accepted: proposal(1, 'x') })])).toContain(
    'has promised only 0.',
  )

  const later = node('a', { promised: ballot(3), accepted: proposal(3, 'x') })
  expect(violationOf('promises are kept', before, [later])).toBe(undefined)
})

test('ballots are never reused', () => {
  // a has begun `round` in its run number `run`, with a ballot that names `id`. Its disk has the round `onDisk`.
  type Beginning = { round: number; onDisk: number; run: number; id?: string }
  const begins = ({ round, onDisk, run, id = 'a' }: Beginning): PaxosNode[] => [
    node('a', { attempt: { ballot: ballot(round, id), promises: {}, value: undefined } }, { round: onDisk }, run),
  ]
  const name = 'ballots are new'
  const durable = begins({ round: 3, onDisk: 3, run: 1 })
  const notDurable = begins({ round: 3, onDisk: 2, run: 1 })
  const sameAfterRestart = begins({ round: 3, onDisk: 3, run: 2 })

  expect(violationOf(name, durable, sameAfterRestart)).toContain('a begins round 3 again')
  expect(violationOf(name, durable, begins({ round: 2, onDisk: 3, run: 1 }))).toContain('a begins round 2 again')
  expect(violationOf(name, begins({ round: 3, onDisk: 3, run: 1, id: 'b' }))).toContain('a uses the ballot 3.b')
  // Nothing is sent in a round before it is on disk, so a round that never got there may be used again.
  expect(violationOf(name, notDurable, sameAfterRestart)).toBe(undefined)
  expect(violationOf(name, durable, begins({ round: 4, onDisk: 4, run: 2 }))).toBe(undefined)
})

test('durable before sent', () => {
  // Node a counts a vote or a promise from b. Those in round 1 are on b's disk, and those in round 2 are not.
  const learner = (round: number): PaxosNode => node('a', { votes: [{ ...proposal(round, 'x'), from: ['b'] }] })
  const disk = node('b', {}, { promised: ballot(1), accepted: proposal(1, 'x') })

  expect(violationOf('durable before sent', [learner(2), disk])).toContain("counts b's vote in 2.a")
  expect(violationOf('durable before sent', [learner(1), disk])).toBe(undefined)

  const proposer = (round: number): PaxosNode =>
    node('a', { attempt: { ballot: ballot(round), promises: { b: null }, value: undefined } })
  expect(violationOf('durable before sent', [proposer(2), disk])).toContain("counts b's promise in 2.a")
  expect(violationOf('durable before sent', [proposer(1), disk])).toBe(undefined)
})
