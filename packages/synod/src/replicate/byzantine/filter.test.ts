import { expect, test } from 'vitest'
import { command, encoded, FilteredLog, openSession } from '../../../test/fixtures/replicate/filtered-log.ts'
import { reply } from '../../machine/index.ts'

// A Byzantine member cannot use another member's session or name, or send bytes that halt the others.
//
// `log.append(proposer, ...operations)` passes one entry through the filter to a machine that sums its commands. A
// member first opens a _session_, and numbers its commands in it. Sessions are numbered from 1.

test('pitfall G1: a Byzantine member cannot use up the sequence numbers of another member', () => {
  const log = new FilteredLog()
  const sessionOfA = 1
  const sessionOfB = 2
  expect(log.append('a', openSession('a'))).toBe('admitted')
  expect(log.append('b', openSession('b'))).toBe('admitted')

  // An entry with a forged command is skipped as a whole.
  const forged = command({ session: sessionOfA, sequence: 1, text: '100' })
  expect(log.append('b', forged)).toBe('skipped')
  expect(log.append('b', command({ session: sessionOfB, sequence: 1 }), forged)).toBe('skipped')

  // So both members can still use their first sequence number.
  expect(log.append('a', command({ session: sessionOfA, sequence: 1, text: '1' }))).toBe('admitted')
  expect(log.append('b', command({ session: sessionOfB, sequence: 1, text: '1' }))).toBe('admitted')
  expect(log.state).toBe(2)
})

/** Returns a log whose first entry has opened session 1 for member a. */
function logWithSessionOfA(): FilteredLog {
  const log = new FilteredLog()
  log.append('a', openSession('a'))
  return log
}

test('a Byzantine member cannot open a session for another member', () => {
  const log = logWithSessionOfA()

  expect(log.append('b', openSession('a', { incarnation: 2 }))).toBe('skipped')
})

test('a Byzantine member cannot evict another member’s session by opening many of its own', () => {
  const log = logWithSessionOfA()
  // The machine keeps only 1,000 sessions.
  const enoughToEvict = 1100

  // Member b tries it with many entries, and then with a single one.
  for (let i = 0; i < enoughToEvict; i++) log.append('b', openSession('b'))
  const manyOpens = Array.from({ length: enoughToEvict }, () => openSession('b', { incarnation: 2 }))
  expect(log.append('b', ...manyOpens)).toBe('skipped')

  expect(log.append('a', command({ session: 1 }))).toBe('admitted')
  // After a restart, b gets a session again.
  expect(log.append('b', openSession('b', { incarnation: 3 }))).toBe('admitted')
})

test('a member can report a checksum of its state only in its own name, and only for an earlier index', () => {
  const log = logWithSessionOfA()
  const report = (fields: { member: string; index: number }): Uint8Array =>
    encoded({ type: 'digest', digest: { ...fields, sum: 1, length: 1 } })

  expect(log.append('b', report({ member: 'a', index: 1 }))).toBe('skipped')
  expect(log.append('b', report({ member: 'b', index: 1 }))).toBe('admitted')
  expect(log.append('b', report({ member: 'b', index: 99 }))).toBe('skipped')
})

test.each([
  { flaw: 'is empty', bytes: Uint8Array.of() },
  { flaw: 'has an unknown type', bytes: Uint8Array.of(99) },
  { flaw: 'is truncated', bytes: command().subarray(0, 5) },
  { flaw: 'is not JSON', bytes: command({ text: '{' }) },
])('an operation that $flaw is skipped, and halts no member', ({ bytes }) => {
  const log = logWithSessionOfA()

  // The commands are in a's own session, so the flaw is the only reason to skip them.
  expect(log.append('a', bytes)).toBe('skipped')

  expect(log.state).toBe(0)
})

// In an entry, each operation follows its length, which has four bytes. The machine throws if it halts.
test.each([
  { flaw: 'ends within a length', entry: Uint8Array.of(1) },
  { flaw: 'claims a length beyond its end', entry: Uint8Array.of(255, 255, 255, 255, 1) },
])('an entry that $flaw halts no member', ({ entry }) => {
  const log = logWithSessionOfA()
  const unusedIndex = 9

  log.filter.decided(unusedIndex, 'b')
  log.machine.apply(unusedIndex, entry, /* contexts */ undefined)

  expect(log.state).toBe(0)
})

// An _effect_ is an action outside the cluster that a command requests, such as sending a mail.

test('a Byzantine member cannot record an effect as performed', () => {
  const log = logWithSessionOfA()

  expect(log.append('b', encoded({ type: 'performed', effect: 1 }))).toBe('skipped')
})

test('a command with effects fails on every member, since none can prove that it has performed them', () => {
  // A command is a number of mails to send. Its result is the number of those that were sent before.
  const log = new FilteredLog({
    initial: () => 0,
    apply: (sentBefore: number, mails: number) => {
      const effects = Array.from({ length: mails }, () => 'mail')
      return reply(sentBefore + mails, sentBefore, effects)
    },
  })

  log.append('a', openSession('a'))
  log.append('a', command({ sequence: 1, text: '1' }))
  log.append('a', command({ sequence: 2, text: '0' }))

  expect(log.outcomes).toMatchObject([
    undefined, // Opening a session has no outcome.
    { type: 'thrown', name: 'TypeError' }, // One mail.
    { type: 'answer', answer: 0 }, // No mail.
  ])
  expect(log.machine.state.effects.size).toBe(0)
})
