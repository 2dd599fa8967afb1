import { expect, test } from 'vitest'
import { value } from '../../../test/fixtures/paxos/paxos-script.ts'
import { paxosInvariants } from './invariants.ts'
import type { PaxosNode } from './paxos-node.ts'
import type { Ballot, Proposal } from './messages.ts'
import { initialState, type PaxosState } from './state.ts'

// Goal: each invariant detects its violation. Method: constructed states that violate it, and states that do not.
//
// In a node's state, `promised` and `accepted` belong to its acceptor, and `votes` and `chosen` to its learner.
// `attempt` is its proposer's current ballot, with the promises received so far. A null promise reports no accepted
// value.
//
// In the messages, `2.a` is a's ballot in round 2, and `0.` is the initial ballot, before any promise. `x/1` is the
// value x.

/** A node with these differences from the initial state, in memory and on disk. A restart raises its `incarnation`. */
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
  const name = 'one value is chosen'
  const aLearnsX = [node('a', { chosen: proposal(1, 'x') })]
  const bLearnsX = [node('b', { chosen: proposal(2, 'x') })]
  const bLearnsY = [node('b', { chosen: proposal(2, 'y') })]

  expect(violationOf(name, aLearnsX, bLearnsY)).toContain('a learns x/1, and b')
  expect(violationOf(name, aLearnsX, bLearnsX)).toBe(undefined)
})

// Lamport's P2c: if the acceptors that have promised had accepted values, the proposer must choose the latest of them.
test('P2c', () => {
  const cAcceptsX = [node('c', { accepted: proposal(1, 'x') })]
  // b proposes a value in ballot 2, after one promise that reports nothing.
  const bProposes = (text: string, { promisedBy }: { promisedBy: string }): PaxosNode[] => [
    node('b', { attempt: { ballot: ballot(2, 'b'), promises: { [promisedBy]: null }, value: value(text) } }),
  ]

  expect(violationOf('P2c', cAcceptsX, bProposes('y', { promisedBy: 'c' }))).toContain(
    'b proposes y/1 in 2.b, though x/1 was accepted',
  )
  // Another value is allowed if the promise is from a, which has accepted nothing.
  expect(violationOf('P2c', cAcceptsX, bProposes('y', { promisedBy: 'a' }))).toBe(undefined)
  expect(violationOf('P2c', cAcceptsX, bProposes('x', { promisedBy: 'c' }))).toBe(undefined)
})

test('one value per ballot', () => {
  const name = 'one value a ballot'
  const xInBallot1 = [node('a', { accepted: proposal(1, 'x') })]
  const yInBallot1 = [node('b', { accepted: proposal(1, 'y') })]
  const yInBallot2 = [node('b', { accepted: proposal(2, 'y') })]

  expect(violationOf(name, xInBallot1, yInBallot1)).toContain('ballot 1.a has two values')
  expect(violationOf(name, xInBallot1, yInBallot2)).toBe(undefined)
})

test('promises are kept', () => {
  const name = 'promises are kept'
  const before = [node('a', { promised: ballot(2), accepted: proposal(2, 'x') })]
  const forgetsPromise = [node('a', {})]
  const forgetsValue = [node('a', { promised: ballot(3) })]
  const acceptsWithoutPromise = [node('a', { accepted: proposal(1, 'x') })]
  const acceptsLaterBallot = [node('a', { promised: ballot(3), accepted: proposal(3, 'x') })]

  expect(violationOf(name, before, forgetsPromise)).toContain('promised 2.a')
  expect(violationOf(name, before, forgetsValue)).toContain('accepted 2.a')
  expect(violationOf(name, acceptsWithoutPromise)).toContain('has promised only 0.')
  expect(violationOf(name, before, acceptsLaterBallot)).toBe(undefined)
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
