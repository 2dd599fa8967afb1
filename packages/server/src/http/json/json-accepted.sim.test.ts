import { describe, expect, test } from 'vitest'
import { protobufOf } from '../../../test/fixtures/http/json-conversion.ts'
import { message } from '../../proto/interface.ts'
import type { Message } from '../../proto/interface.ts'

// The gateway accepts the same variants of JSON as etcd's gateway. Fields of type `bytes` are in base64, where "eg=="
// is "z" and "YQ==" is "a".

describe('accepted input', () => {
  const put = message('PutRequest')
  const range = message('RangeRequest')
  /** Checks that all the JSON texts are converted to the same bytes. */
  const expectSame = (type: Message, ...sources: readonly string[]): void => {
    const [first, ...others] = sources.map((source) => Buffer.from(protobufOf(type, source)).toString('hex'))
    for (const other of others) expect(other).toBe(first)
  }

  test('a field has two names', () => {
    expectSame(range, '{"range_end":"eg=="}', '{"rangeEnd":"eg=="}')
  })

  test('a number may be a string, and may have a decimal point or an exponent', () => {
    expectSame(range, '{"limit":"120"}', '{"limit":120}', '{"limit":120.0}', '{"limit":1.2e2}', ' {\n"limit" :\t120 } ')
  })

  test('a number keeps all 64 bits', () => {
    expectSame(put, '{"lease":"9223372036854775807"}', '{"lease":9223372036854775807}')
  })

  test('an enum value may be a name or a number', () => {
    expectSame(range, '{"sort_order":"DESCEND"}', '{"sort_order":2}')
  })

  test('bytes may use either base64 alphabet, with or without padding', () => {
    expectSame(put, '{"key":"+/8="}', '{"key":"-_8="}', '{"key":"-_8"}', '{"key":"+/8"}')
  })

  test('base64 may have line breaks, as the `base64` command writes them', () => {
    expectSame(put, '{"key":"+/8="}', '{"key":"+/\\n8=\\n"}', '{"key":"+/8=\\r\\n"}')
  })

  test('text after the message is ignored', () => {
    expectSame(put, '{"key":"eg=="}', '{"key":"eg=="}\n{"key":"YQ=="}', '{"key":"eg=="} and so on')
  })

  test('null and unknown fields count as absent', () => {
    expectSame(put, '{"key":"eg=="}', '{"key":"eg==","value":null,"nosuch":{"a":[1,{"b":null}]}}')
  })

  test('an unknown enum name is ignored', () => {
    expectSame(range, '{}', '{"sort_order":"SIDEWAYS"}', '')
  })

  test('an empty value in a comparison is a value', () => {
    const bytes = protobufOf(message('Compare'), '{"value":""}')
    // Field 7, with a length of 0.
    expect(Buffer.from(bytes).toString('hex')).toBe('3a00')
  })
})
