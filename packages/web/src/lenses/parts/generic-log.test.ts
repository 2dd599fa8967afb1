import { expect, test } from 'vitest'
import { logIn, shownIndexes } from './generic-log.ts'

// The playground can draw the log of a protocol that a user has written. It does not know that protocol's types, so
// `logIn` searches a node's state for something that looks like a log. Each entry that it finds gets a term and a short
// text to display.

/** Returns the entry that `logIn` finds at index 1, in a state that has this log. */
function firstEntryOf(log: unknown): unknown {
  return logIn({ log })?.entries.get(1)
}

test('the first element of an array is entry 1', () => {
  expect(firstEntryOf([{ term: 2, command: 'x' }])).toMatchObject({ term: 2, text: 'x' })
})

test('a first element with term 0 is a placeholder for index 0, and a null command is a no-op', () => {
  expect(firstEntryOf([{ term: 0 }, { term: 2, command: null }])).toMatchObject({ term: 2, text: 'no-op' })
})

test('the keys of an object are indexes, a ballot counts as a term, and a nested operation is summarized', () => {
  const log = { 1: { ballot: 2, value: { id: 7, operation: { key: 'k', type: 'get' } } } }

  expect(firstEntryOf(log)).toMatchObject({ term: 2, text: 'get k' })
})

test.each([null, { log: 'text' }, { log: { level: 1 } }, { votes: [1] }])(
  'no log is found in the state %j',
  (state) => {
    expect(logIn(state)).toBeUndefined()
  },
)

test('if the logs are too long to draw, their first conflict and their ends are shown', () => {
  const entriesOfTerm = (term: number, count: number) => Array.from({ length: count }, () => ({ term }))
  // The two logs agree up to index 19, and conflict at index 20. They end at the indexes 100 and 50.
  const longLog = entriesOfTerm(1, 100)
  const conflictingLog = [...entriesOfTerm(1, 19), ...entriesOfTerm(2, 31)]
  const foundLogs = [longLog, conflictingLog].flatMap((log) => logIn({ log }) ?? [])

  // The indexes 20, 50 and 100 take three columns. The spare column goes to the highest of their neighbors, which is
  // 99.
  const columns = 4
  expect(shownIndexes(foundLogs, columns)).toEqual([20, 50, 99, 100])
})
