import { describe, expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { present, recoveryTermAfter, simpleMembership, type Index, type NodeId, type Term } from '../../core/index.ts'
import type { Value } from './messages.ts'

// Goal: a recovery keeps no command from beyond a lost slot, and every command before it.
//
// Method: member a has an empty log, and wins a recovery election. The test plays b and c, whose promises report what
// is left on their disks. `commandOf(name, term)` is a command that was first proposed in that term.

/** What a member has accepted, by slot. */
type Log = Parameters<OneMember['promise']>[1]

const recoveryRound = recoveryTermAfter(0)

/** A value that was accepted in this round, by default the one in which it was first proposed. */
function accepted(value: Value, round: Term = value.term) {
  return { round, id: 'b', value }
}

const command = (name: string, term: Term) => accepted(commandOf(name, term))
const startOfTerm = (term: Term) => accepted({ term })

function campaignInRecovery(member: OneMember): void {
  member.paxos.setRecovery('due')
  member.timeout('election')
  const { promised } = member.state
  for (const peer of ['b', 'c'])
    member.receive(peer, { type: 'support', round: recoveryRound, granted: true, promised, decided: 0 })
}

function winRecovery(member: OneMember, logOfB: Log, logOfC: Log): void {
  campaignInRecovery(member)

  member.promise('b', logOfB)
  member.promise('c', logOfC)
}

/** Lets b accept all proposals, and returns the names of the commands that the member has applied. */
function decideProposals(member: OneMember): string[] {
  const slots: Index[] = Object.keys(member.proposed()).map(Number)
  member.accepted('b', slots)
  return member.decided.filter((name) => name !== undefined)
}

function recoverFrom(logOfB: Log, logOfC: Log): string[] {
  const member = new OneMember(['a', 'b', 'c'])
  winRecovery(member, logOfB, logOfC)
  return decideProposals(member)
}

test('an empty slot ends the old history', () => {
  const older = { 1: startOfTerm(1), 2: command('x', 1) }
  const newer = { ...older, 4: command('z', 1) }

  expect(recoverFrom(older, newer)).toEqual(['x'])
})

test("an unchosen value before a later leader's command ends the old history", () => {
  // The leader of term 2 has started its term in slot 3, which no copy shows.
  const older = { 1: startOfTerm(1), 2: command('x', 1), 3: command('unchosen', 1) }
  const newer = { 4: command('z', 2) }

  expect(recoverFrom(older, newer)).toEqual(['x'])
})

test('an unchosen value after the start of a later term ends the old history', () => {
  // The commands of term 2 in slot 4 and slot 5 are lost.
  const older = { 1: startOfTerm(1), 2: command('x', 1), 4: command('unchosen', 1), 5: command('unchosen', 1) }
  const newer = { 3: startOfTerm(2), 6: startOfTerm(3), 7: command('z', 3) }

  expect(recoverFrom(older, newer)).toEqual(['x'])
})

test('values from several leaders are all kept if no slot is lost', () => {
  // The leader of term 2 had decided slot 2. It proposed y again, and then started its term.
  const older = { 1: startOfTerm(1), 2: command('x', 1), 3: command('y', 1) }
  const newer = { 3: accepted(commandOf('y', 1), 2), 4: startOfTerm(2), 5: command('z', 2) }

  expect(recoverFrom(older, newer)).toEqual(['x', 'y', 'z'])
})

test('a value that was proposed again is kept after one that was not', () => {
  // The proposals of round 2 have arrived only in part.
  const older = { 1: startOfTerm(1), 2: command('x', 1), 3: command('y', 1) }
  const newer = { 3: accepted(commandOf('y', 1), 2) }

  expect(recoverFrom(older, newer)).toEqual(['x', 'y'])
})

test.each([
  { stage: 'allowed', applied: ['x'] },
  { stage: undefined, applied: ['x', 'z'] },
] as const)('an ordinary election stops at an empty slot only with consent: $stage', ({ stage, applied }) => {
  const member = new OneMember(['a', 'b', 'c'])
  member.prepare('b', 1)
  member.paxos.setRecovery(stage)
  member.campaign()

  member.promise('b', { 1: startOfTerm(1), 2: command('x', 1), 4: command('z', 1) })

  expect(decideProposals(member)).toEqual(applied)
})

test('the consent still counts after the member has followed a leader', () => {
  // The host withdraws the stage while there is a leader. That one fails before any of its proposals has arrived.
  const member = new OneMember(['a', 'b', 'c'])
  member.paxos.setRecovery('allowed')
  member.accept('c', 2, {})
  member.paxos.setRecovery(undefined)
  member.campaign()

  member.promise('b', { 1: startOfTerm(1), 2: command('x', 1), 4: command('z', 1) })

  expect(decideProposals(member)).toEqual(['x'])
})

test('a gap stays the end of the old history if the next leader misses the start of the term', () => {
  // The winner starts its term in slot 2, and fills slot 3.
  const winner = new OneMember(['a', 'b', 'c'])
  winRecovery(winner, { 1: startOfTerm(1), 4: command('z', 1) }, {})
  const proposals = winner.proposed()
  const proposalIn = (slot: Index) => accepted(present(proposals[slot], 'it is proposed'), recoveryRound)

  const successor = new OneMember(['a', 'b', 'c'])
  successor.paxos.setRecovery('allowed')
  successor.prepare('b', recoveryRound)
  successor.campaign()

  // The winner had not heard of x. The write in slot 3, on which z may depend, is lost.
  successor.promise('b', { 1: startOfTerm(1), 2: command('x', 1), 3: proposalIn(3), 4: proposalIn(4) })

  expect(decideProposals(successor)).toEqual(['x'])
})

test('a slot is not lost if its voters have yet to promise', () => {
  // With α = 1, the membership in slot 2 makes d a voter from slot 3 on. Only d has the value of that slot.
  const member = new OneMember(['a', 'b', 'c'], { alpha: 1 })
  const change = accepted({ term: 1, membership: simpleMembership(['a', 'd']) })
  winRecovery(member, { 1: startOfTerm(1), 2: change }, {})
  member.accepted('b', [1])
  member.accepted('b', [2])

  member.promise('d', { 3: command('x', 1) })

  expect(member.proposed()[3]).toEqual(commandOf('x', 1))
})

// A voter under repair refuses to repeat the recovery if it has a value that no complete log reaches.
describe("the winner's proposals", () => {
  /** A winner whose disk has not yet stored the no-op that starts its term, in slot 1. */
  function winnerWithSlowDisk(): OneMember {
    const member = new OneMember(['a', 'b', 'c'])
    campaignInRecovery(member)
    member.promise('b')

    member.quick = false
    member.promise('c')
    return member
  }

  /** The members to which proposals have left since the last call. */
  function recipientsOfProposals(member: OneMember): NodeId[] {
    const withProposals = member.take('accept').filter(({ proposals }) => proposals.length > 0)
    return withProposals.map(({ to }) => to)
  }

  test('wait for its disk', () => {
    const member = winnerWithSlowDisk()
    expect(recipientsOfProposals(member)).toEqual([])

    member.sync()

    expect(recipientsOfProposals(member)).toEqual(['b', 'c'])
  })

  test('no longer wait for a follower that has decided the start of the term', () => {
    const member = winnerWithSlowDisk()
    member.sync()
    member.receive('b', { type: 'accepted', ballot: member.state.promised, slots: [1], decided: 1, round: 1 })
    member.take('accept')

    member.paxos.propose(present(commandOf('x').command, 'the value is a command'))

    expect(recipientsOfProposals(member)).toEqual(['b'])
  })
})

test('a log is complete only up to its first lost slot', () => {
  const member = new OneMember(['a', 'b', 'c'])

  member.accept('b', 1, { 1: { term: 1 }, 2: commandOf('x'), 4: commandOf('z') })

  expect(member.paxos.status).toMatchObject({ completeThrough: 2, lastIndex: 4 })
})

test("the start of a later term does not vouch for an earlier ballot's undecided values", () => {
  const member = new OneMember(['a', 'b', 'c'])

  member.accept('b', 1, { 1: { term: 1 }, 2: commandOf('x') })
  member.accept('c', 3, { 3: { term: 3 } })

  expect(member.paxos.status).toMatchObject({ completeThrough: 3, logEnd: { index: 2, term: 1 }, newestTerm: 3 })
})

test("a decided value of a later term does not vouch for an earlier ballot's undecided values", () => {
  // The leader of round 1 was deposed with three proposals, and then learns what has replaced the first.
  const member = new OneMember(['a', 'b', 'c'])
  member.accept('b', 1, { 1: { term: 1 }, 2: commandOf('x'), 3: commandOf('y') })

  member.receive('c', {
    type: 'chosen',
    first: 1,
    values: [{ ballot: { round: 2, id: 'c' }, value: { term: 2 } }],
    decided: 1,
  })

  expect(member.paxos.status.logEnd).toEqual({ index: 1, term: 2 })
})
