import { describe, expect, test } from 'vitest'
import { simpleMembership, type Membership } from '../../core/index.ts'
import { multiPaxosInvariants, promisedByQuorum, type MultiPaxosNode } from './invariants.ts'
import type { Value } from './messages.ts'
import { commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'

// Goal: the invariants notice every difference between two values of a slot, and accept equal ones. Method: b and c
// accept a membership in slot 2, so it is chosen. A later leader, a, then proposes either the same value there or
// another one.
//
// Each node is a separate `OneMember`, whose peers the test plays. `accept(from, round, valuesBySlot)`,
// `prepare(from, round)` and `promise(from, reportedBySlot)` deliver their messages to it. The invariant named P2c is
// Lamport's rule that once a value is chosen, every later ballot proposes that value.

/** A node with this member's state, all of which is durable. */
function nodeOf(id: string, { state, options: { alpha } }: OneMember): MultiPaxosNode {
  return { id, state, durable: state, incarnation: 1, alpha }
}

/** What the invariants report when these nodes are checked one after the other. */
function violationIn(nodes: readonly MultiPaxosNode[]): string | undefined {
  const watches = multiPaxosInvariants.map((invariant) => ({ name: invariant.name, check: invariant.watch() }))
  for (const node of nodes) {
    for (const { name, check } of watches) {
      const broken = check(node, nodes)
      if (broken !== undefined) return `${name}: ${broken}`
    }
  }
  return undefined
}

const initialMembership: Value = { term: 0, membership: simpleMembership(['a', 'b', 'c']) }

/** A member that has accepted the initial membership in slot 1, and `value` in slot 2. */
function acceptorOf(value: Value): OneMember {
  const member = new OneMember()
  member.accept('b', 1, { 1: initialMembership, 2: value })
  return member
}

const withLearner: Membership = { ...simpleMembership(['a', 'b', 'c']), learners: ['d'], contacts: { d: '{"v":1}' } }
const change: Value = { term: 1, membership: withLearner }

/** The nodes b and c, which have accepted `value` from b, and the next leader a, which has found it in phase 1. */
function afterNewLeader(value: Value): { acceptors: MultiPaxosNode[]; leader: MultiPaxosNode } {
  const b = acceptorOf(value)
  const c = acceptorOf(value)

  // a has seen b's round 1, so it campaigns with a higher one. b's promise reports both slots.
  const a = new OneMember()
  a.prepare('b', 1)
  a.campaign()
  a.promise('b', {
    1: { round: 1, id: 'b', value: initialMembership },
    2: { round: 1, id: 'b', value },
  })
  a.settle()

  // b promises the new ballot, so that the leader's promises are on the disks of a quorum. b would ignore a candidate
  // until its `lease` timer has fired.
  b.timeout('lease')
  b.prepare('a', a.state.promised.round)
  return { acceptors: [nodeOf('b', b), nodeOf('c', c)], leader: nodeOf('a', a) }
}

/** What the invariants report if b and c have accepted `change`, but the next leader proposes `value` in that slot. */
function violationIfLeaderProposes(value: Value): string | undefined {
  // Combine two histories: b and c come from one, and the leader from the other.
  const { acceptors } = afterNewLeader(change)
  const { leader } = afterNewLeader(value)
  return violationIn([...acceptors, leader])
}

describe('a membership that is chosen', () => {
  test('is proposed again unchanged by the next leader', () => {
    const { acceptors, leader } = afterNewLeader(change)

    expect(violationIn([...acceptors, leader])).toBe(undefined)
    const [, secondSlot] = leader.state.log
    expect(secondSlot?.value).toEqual(change)
  })

  test.each([
    { difference: 'another learner', membership: { ...withLearner, learners: ['e'], contacts: {} } },
    { difference: 'another contact', membership: { ...withLearner, contacts: { d: '{"v":1,"name":"d"}' } } },
    { difference: 'a voter instead', membership: simpleMembership(['a', 'b', 'c', 'd'], withLearner.contacts) },
    { difference: 'a learner that is joining', membership: { ...withLearner, joining: ['d'] } },
  ])('differs from one with $difference', ({ membership }) => {
    expect(violationIfLeaderProposes({ term: 1, membership })).toMatch(
      /^P2c: in slot 2 members a b c of term 1 was chosen/,
    )
  })

  test('equals a copy of itself, such as one that was read from a disk', () => {
    const copy: Value = { term: 1, membership: { ...withLearner, contacts: { ...withLearner.contacts } } }

    expect(violationIfLeaderProposes(copy)).toBe(undefined)
  })

  test('differs from a no-op and from a command', () => {
    for (const value of [{ term: 1 }, commandOf('x')])
      expect(violationIfLeaderProposes(value)).toMatch(/^P2c: in slot 2/)
  })
})

describe('a promise that omits a decided slot, from a member that then loses its records', () => {
  /** The candidate a has b's promise, which omits slot 1. The check has seen b before and after its loss. */
  function afterLoss(): { a: OneMember; check: (leader: MultiPaxosNode) => string | undefined } {
    const watch = promisedByQuorum.watch()
    const b = acceptorOf(change)
    const showB = (): unknown => watch(nodeOf('b', b), [])
    b.accept('b', 1, {}, 1)
    b.timeout('lease')
    showB()

    const a = new OneMember()
    a.prepare('b', 1)
    const ballot = a.campaign()
    b.prepare('a', ballot.round)
    showB()
    a.receive('b', { type: 'promise', ballot, from: 1, through: undefined, accepted: [], decided: 1 })

    // b adopts the same ballot again, with nothing decided.
    const unreadableRecords = 2
    b.restart(unreadableRecords)
    showB()
    b.receive('c', { type: 'tellPromise', promised: ballot, lastIndex: 2, memberships: [] })
    showB()

    return { a, check: (leader) => watch(leader, [leader, nodeOf('b', b)]) }
  }

  test('does not let the candidate lead when that member asks for its report', () => {
    const { a, check } = afterLoss()

    a.receive('b', { type: 'askPromise' })

    expect(check(nodeOf('a', a))).toBe(undefined)
  })

  test('is still held against a leader that lacks the slot', () => {
    const { a, check } = afterLoss()

    const leader: MultiPaxosNode = { ...nodeOf('a', a), state: { ...a.state, role: 'leader' } }

    expect(check(leader)).toMatch(/without slot 1, which the promise of b omits$/)
  })
})
