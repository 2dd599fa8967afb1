import { expect, test } from 'vitest'
import { AssertionFailed } from '../core/index.ts'
import { parseHistory, Recorder, writeHistory } from './index.ts'
import type { StoreOperation, StoreResult } from './index.ts'

// Goal: a history has exactly what was recorded, and only valid events can be recorded. Method: record, write, parse,
// compare. The recorder's methods take the client, the time, and then the operation, its result or the reason of a
// failure. `observed` takes the time, a revision and its changes.

/** A recorder with eight events of all kinds. The last is at time 6, and leaves an operation of client b in flight. */
function recorded(): Recorder<StoreOperation, StoreResult> {
  const recorder = new Recorder<StoreOperation, StoreResult>('store')
  // The value contains characters that need escaping in HTML or JSON.
  recorder.invoke('a', 0, { type: 'put', key: 'k', value: '</script>"\u2028' })
  recorder.invoke('b', 0.5, { type: 'get', key: 'k', end: '\0' })
  recorder.ok('a', 1, { type: 'put', revision: 2 })
  recorder.rejected('b', 2, 'no leader')
  recorder.invoke('b', 3, { type: 'compact', revision: 2 })
  recorder.unknown('b', 4, 'timeout')
  recorder.observed(5, 2, [
    { type: 'put', key: 'k', value: '</script>"\u2028' },
    { type: 'delete', key: 'j' },
  ])
  recorder.invoke('b', 6, {
    type: 'txn',
    compare: [{ target: 'mod', key: 'k', is: '=', operand: 2 }],
    success: [],
    failure: [],
  })
  return recorder
}

test('a history survives a write and parse round trip, including an operation in flight', () => {
  const history = recorded().history()

  expect(history.events).toHaveLength(8)
  expect(parseHistory(writeHistory(history))).toEqual(history)
})

test('a returned history is not affected by later events', () => {
  const recorder = recorded()
  const history = recorder.history()

  recorder.unknown('b', 7, 'the end')

  expect(history.events).toHaveLength(8)
  expect(recorder.history().events).toHaveLength(9)
})

test.each<{ name: string; misuse: (recorder: Recorder<StoreOperation, StoreResult>) => void }>([
  { name: 'a second operation in flight', misuse: (recorder) => recorder.invoke('b', 7, { type: 'get', key: 'k' }) },
  { name: 'a second result', misuse: (recorder) => recorder.ok('a', 7, { type: 'put', revision: 3 }) },
  { name: 'a rejection after a result', misuse: (recorder) => recorder.rejected('a', 7, 'twice') },
  { name: 'an outcome without an invocation', misuse: (recorder) => recorder.unknown('nobody', 7, 'timeout') },
  { name: 'a time that goes back', misuse: (recorder) => recorder.invoke('a', 5, { type: 'get', key: 'k' }) },
])('the recorder refuses $name', ({ misuse }) => {
  const recorder = recorded()

  expect(() => misuse(recorder)).toThrow(AssertionFailed)
})
