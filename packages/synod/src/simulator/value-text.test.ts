import { expect, test } from 'vitest'
import { jsonCommand } from './described/json-codec.ts'
import { logText, valueText } from './value-text.ts'

// Checks how timelines format the messages, records and states of a protocol. Each row has a value and its text.
test.each([
  [{ term: 2, type: 'appendEntries', prevLogIndex: 1, gone: undefined }, 'appendEntries term=2 prevLogIndex=1'],
  [{ ballot: { round: 1, id: 'a' }, votes: ['a', 'b'] }, 'ballot=(round=1 id=a) votes=[a, b]'],
  // A string is quoted if it could be mistaken for something else.
  [['1', 1, 'true', true, 'a b', '', null], '["1", 1, "true", true, "a b", "", null]'],
  // A command is shown as the JSON value that it holds, or else by its sequence number.
  [{ type: 'accept', value: jsonCommand('red') }, 'accept value=red'],
  [{ origin: '', sequence: 3, checksum: 3, bytes: new Uint8Array(0) }, 'command#3'],
  [{ signature: Uint8Array.of(1, 255), error: new Error('no space') }, 'signature=0x01ff error="no space"'],
  [{}, '()'],
])('formats %j', (value, text) => {
  expect(valueText(value)).toBe(text)
})

test('a long array of bytes is shown by its length', () => {
  expect(valueText({ bytes: new Uint8Array(5000) })).toBe('bytes=(5000 bytes)')
})

test('a log line ends with the protocol message', () => {
  expect(logText('receives', { message: { type: 'prepare', round: 1 }, from: 'a' })).toBe(
    'receives from=a: prepare round=1',
  )
  expect(logText('started', undefined)).toBe('started')
})
