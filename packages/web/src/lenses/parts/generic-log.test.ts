import { expect, test } from 'vitest'
import { logIn, shownIndexes } from './generic-log.ts'

// The playground finds the log in the state of a user's own protocol by its shape. These are shapes that users write.

test.each([
  // An array's first element is entry 1.
  [[{ term: 2, command: 'x' }], 'x'],
  // A first element of term 0 is a placeholder for index 0.
  [[{ term: 0 }, { term: 2, command: null }], 'no-op'],
  // An object's keys are the indexes, and a ballot counts as a term.
  [{ 1: { ballot: 2, value: { id: 7, operation: { key: 'k', type: 'get' } } } }, 'get k'],
])('entry 1 of %j is %s', (log, text) => {
  expect(logIn({ log })?.entries.get(1)).toMatchObject({ term: 2, text })
})

test.each([null, { log: 'text' }, { log: { level: 1 } }, { votes: [1] }])('%j has no log', (state) => {
  expect(logIn(state)).toBeUndefined()
})

test('long logs are shown at their first conflict and at their ends', () => {
  const long = Array.from({ length: 100 }, () => ({ term: 1 }))
  const conflictingFrom20 = Array.from({ length: 50 }, (_, i) => ({ term: i < 19 ? 1 : 2 }))
  const logs = [long, conflictingFrom20].flatMap((log) => logIn({ log }) ?? [])

  // The conflict and the two ends take three columns. The fourth goes to the highest index next to one of them.
  const columns = 4
  expect(shownIndexes(logs, columns)).toEqual([20, 50, 99, 100])
})
