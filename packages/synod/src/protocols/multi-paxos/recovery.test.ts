import { expect, test } from 'vitest'
import { commandOf, OneMember } from '../../../test/fixtures/multi-paxos/one-member.ts'
import { recoveryTermAfter, simpleMembership, type Index, type Term } from '../../core/index.ts'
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

function winRecovery(member: OneMember, logOfB: Log, logOfC: Log): void {
  member.paxos.setRecovery('due')
  member.timeout('election')
  const { promised } = member.state
  for (const peer of ['b', 'c'])
    member.receive(peer, { type: 'support', round: recoveryRound, granted: true, promised, decided: 0 })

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
