import { expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { parseMessage } from './requests.ts'

function withArgument(value: object): string {
  return JSON.stringify({ requests: [{ type: 'execute', stmt: { sql: 'SELECT ?', args: [value] } }] })
}

const deepCondition = `${'{"type":"not","cond":'.repeat(50_000)}{"type":"is_autocommit"}${'}'.repeat(50_000)}`

test.for([
  ['the body is not JSON', '{"requests":['],
  ['the body is not in UTF-8', Buffer.from('{"requests":[],"a":"\xff"}', 'latin1')],
  ['the body must be an object', '[]'],
  ['requests must be a list', '{}'],
  ['the baton is not from a member', '{"baton":"sqld","requests":[]}'],
  ['"open_stream" is not a type of request', '{"requests":[{"type":"open_stream"}]}'],
  ['either sql or sql_id', '{"requests":[{"type":"sequence","sql":"","sql_id":1}]}'],
  ['more than 100 levels', `{"requests":[{"type":"batch","batch":{"steps":[{"condition":${deepCondition}}]}}]}`],
  ['an integer of 64 bits', withArgument({ type: 'integer', value: '9223372036854775808' })],
  ["a float's value must be a number", withArgument({ type: 'float', value: null })],
  ['a blob is not in base64', withArgument({ type: 'blob', base64: 'a-b_' })],
  ["a blob's base64 must be a string", withArgument({ type: 'blob', value: 'AQ' })],
] as const)('a message is refused with "%s"', ([message, body]) => {
  const parse = () => parseMessage('pipeline', Buffer.from(body))

  expect(parse).toThrow(Malformed)
  expect(parse).toThrow(message)
})

test.for(['AQ', 'AQ=='])('the blob %s is read with or without its padding', (base64) => {
  const { requests } = parseMessage('pipeline', Buffer.from(withArgument({ type: 'blob', base64 })))

  expect(requests).toMatchObject([{ statement: { positional: [Uint8Array.of(1)] } }])
})
