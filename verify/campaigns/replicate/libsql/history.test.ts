import { expect, test } from 'vitest'
import { Checks } from '../checks.ts'
import { Violation } from '../guarantees.ts'
import type { LibsqlGuarantee } from './guarantees.ts'
import { checkHistory, type Call } from './history.ts'
import type { Entry, FinalState } from './ledger.ts'

// Goal: the checker accepts a strictly serializable history, and names the guarantee that any other breaks.
// Method: add one call to a correct history of two increments, or damage its final state.

const beginning: Entry = { place: 0, id: 'beginning', action: 'append', after: '', mark: 'm0' }
const first: Entry = { place: 1, id: 'first', action: 'increment', after: 'm0', mark: 'm1' }
const second: Entry = { place: 2, id: 'second', action: 'increment', after: 'm1', mark: 'm2' }
const correctState: FinalState = { ledger: [beginning, first, second], summary: [{ ...second, counter: 2 }] }

/** By default, a read on another client after both increments. */
function callWith(fields: Partial<Call>): Call {
  return {
    id: 'x',
    kind: 'read',
    client: 'b',
    began: 50,
    ended: 60,
    outcome: 'confirmed',
    before: [],
    after: [],
    ...fields,
  }
}

const firstCall = callWith({ id: 'first', client: 'a', began: 10, ended: 20, outcome: 'committed', after: [first] })
const secondCall = callWith({ id: 'second', client: 'a', began: 30, ended: 40, outcome: 'committed', before: [first] })

/** Returns the guarantee that is broken, if any. A call replaces the increment with the same ID. */
function verdictOn(fields: Partial<Call>, states = [correctState]): string | undefined {
  const added = callWith(fields)
  const calls = [...[firstCall, secondCall].filter(({ id }) => id !== added.id), added]

  try {
    checkHistory(new Checks(), calls, states)
    return undefined
  } catch (error) {
    if (error instanceof Violation) return error.guarantee
    throw error
  }
}

test.each<[string, Partial<Call>]>([
  ['a read of the latest state', { before: [{ ...second, counter: 2 }] }],
  ['an older read that overlaps with the write', { began: 35, before: [first] }],
  ['a read that was called before a write, and misses it', { began: 29, precedes: 'second', before: [first] }],
  ["a local read that misses another client's write", { isLocal: true, before: [first] }],
  ['a rejected transaction that saw a lost state', { outcome: 'rejected', before: [{ place: 3, mark: 'lost' }] }],
  ['an unknown outcome that was not applied', { outcome: 'unknown' }],
  ['an unknown outcome that was applied after a later call', { id: 'second', began: 1, ended: 2, outcome: 'unknown' }],
])('accepts %s', (_, call) => {
  expect(verdictOn(call)).toBeUndefined()
})

test.each<[LibsqlGuarantee, Partial<Call>]>([
  ['an acknowledged transaction is applied', { outcome: 'committed' }],
  ['a rejected or rolled back transaction leaves no trace', { ...secondCall, outcome: 'rejected' }],
  ['a rejected or rolled back transaction leaves no trace', { ...secondCall, outcome: 'confirmed' }],
  ['a transaction is applied to the state that it saw', { ...secondCall, before: [{ ...first, counter: 0 }] }],
  ['a transaction is applied to the state that it saw', { ...secondCall, after: [{ mark: 'another' }] }],
  ['a transaction is applied to the state that it saw', { ...secondCall, outcome: 'unknown', before: [beginning] }],
  ['reads, rollbacks and errors come from a committed state', { before: [{ place: 2, mark: 'lost' }] }],
  ['reads, rollbacks and errors come from a committed state', { before: [{ place: 3, mark: 'open' }] }],
  ['reads, rollbacks and errors come from a committed state', { before: [{ ...second, addedColumns: 1 }] }],
  ['reads, rollbacks and errors come from a committed state', { began: 35, before: [first, second] }],
  ['a read transaction sees one state', { kind: 'read-only', outcome: 'rejected', before: [first, second] }],
  ['a read sees no later write of its client', { began: 29, precedes: 'second', before: [second] }],
  ['calls see everything that was seen before', { before: [first] }],
  ['calls see everything that was seen before', { ...firstCall, began: 50, ended: 60 }],
  ['calls see everything that was seen before', { began: 21, ended: 22, before: [second] }],
  ['a read sees the earlier writes of its client', { client: 'a', isLocal: true, before: [first] }],
  ['a read sees the earlier writes of its client', { began: 31, follows: 'second', before: [first] }],
  [
    'the writes of a client are applied in the order of their calls',
    { ...firstCall, kind: 'write', follows: 'second' },
  ],
])('finds a call that violates "%s" (%#)', (guarantee, call) => {
  expect(verdictOn(call)).toBe(guarantee)
})

test.each<[LibsqlGuarantee, Partial<FinalState>]>([
  ['a transaction is applied at most once', { ledger: [beginning, first, { ...second, id: 'first' }] }],
  ['a transaction is applied to the state that it saw', { ledger: [beginning, first, { ...second, after: 'm0' }] }],
  ['a rejected or rolled back transaction leaves no trace', { ledger: [beginning, { ...first, action: 'discard' }] }],
  ['all members keep running, with the same state', { ledger: [beginning, first], summary: [first] }],
  ['all members keep running, with the same state', { summary: [{ ...second, counter: 3 }] }],
])('finds a final state that violates "%s" (%#)', (guarantee, damage) => {
  expect(verdictOn(secondCall, [{ ...correctState, ...damage }, correctState])).toBe(guarantee)
})
