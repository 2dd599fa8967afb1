import { describe, expect, test } from 'vitest'
import { protobufOf } from '../../../test/fixtures/http/json-conversion.ts'
import { message } from '../../proto/interface.ts'
import { JsonError } from './json-error.ts'

// The gateway rejects invalid JSON with the same messages as etcd's gateway, and hostile JSON without much work.

/** The error message for this JSON, or 'accepted'. etcd's no-break spaces are replaced with ordinary ones. */
function refusal(type: string, source: string): string {
  try {
    protobufOf(message(type), source)
  } catch (error) {
    if (error instanceof JsonError) return error.message.replaceAll('\u00a0', ' ')
    throw error
  }
  return 'accepted'
}

describe('rejected input and its error messages', () => {
  const cases: [source: string, expectedError: string][] = [
    ['{', 'unexpected EOF'],
    ['{"key":"eg=="', 'unexpected EOF'],
    ['{"key', 'unexpected EOF'],
    ['{"key" "eg=="}', "invalid character '\"' after object key"],
    ['{"key":tru}', "invalid character '}' in literal true (expecting 'e')"],
    ['{key:1}', "invalid character 'k' looking for beginning of object key string"],
    ['[1 2]', "invalid character '2' after array element"],
    ['{"key":01}', "invalid character '1' after object key:value pair"],
    ['𝄞', "invalid character '𝄞' looking for beginning of value"],
    ['[]', 'proto: syntax error (line 1:1): unexpected token ['],
    ['7', 'proto: syntax error (line 1:1): unexpected token 7'],
    ['{"key":1}', 'proto: (line 1:8): invalid value for bytes field key: 1'],
    ['{"key":"a"}', 'proto: (line 1:8): invalid value for bytes field key: "a"'],
    ['{"key":"eg="}', 'proto: (line 1:8): invalid value for bytes field key: "eg="'],
    ['{\n  "range_end": "é"}', 'proto: (line 2:16): invalid value for bytes field rangeEnd: "é"'],
    ['{"limit":1.5}', 'proto: (line 1:10): invalid value for int64 field limit: 1.5'],
    ['{"limit":" 1"}', 'proto: (line 1:10): invalid value for int64 field limit: " 1"'],
    ['{"limit":9223372036854775808}', 'proto: (line 1:10): invalid value for int64 field limit: 9223372036854775808'],
    ['{"limit":true}', 'proto: (line 1:10): invalid value for int64 field limit: true'],
    ['{"sort_order":2147483648}', 'proto: (line 1:15): invalid value for enum field sortOrder: 2147483648'],
    ['{"keys_only":1}', 'proto: (line 1:14): invalid value for bool field keysOnly: 1'],
    ['{"key":"eg==","key":null}', 'proto: (line 1:15): duplicate field "key"'],
  ]

  for (const [source, expectedError] of cases) {
    test(source, () => expect(refusal('RangeRequest', source)).toBe(expectedError))
  }

  test('two fields of one oneof', () =>
    expect(refusal('Compare', '{"version":1,"lease":2}')).toBe(
      'proto: (line 1:14): error parsing "lease", oneof etcdserverpb.Compare.target_union is already set',
    ))

  test('a repeated field that is not a list', () =>
    expect(refusal('TxnRequest', '{"compare":{}}')).toBe('proto: syntax error (line 1:12): unexpected token {'))

  test('errors truncate the input that they quote', () =>
    expect(refusal('RangeRequest', `{"key":"${'?'.repeat(1e6)}"}`).length).toBeLessThan(200))

  test('a number is read exactly or rejected', () => {
    /** The protobuf bytes, in hexadecimal, of a request whose `limit` is written as `text`. Or else 'refused'. */
    const limit = (text: string): string => {
      try {
        return Buffer.from(protobufOf(message('RangeRequest'), `{"limit":${text}}`)).toString('hex')
      } catch (error) {
        if (error instanceof JsonError) return 'refused'
        throw error
      }
    }

    const largest = limit('"9223372036854775807"')
    for (const text of [
      '9223372036854775807',
      '"9223372036854775807.0"',
      '922337203685477580.7e1',
      '92233720368547758070e-1',
    ])
      expect(limit(text), text).toBe(largest)

    for (const text of [
      '1.5',
      '9007199254740990.6',
      '4503599627370497.00000000001',
      '1e-1',
      '9223372036854775808',
      '1e400',
    ])
      expect(limit(text), text).toBe('refused')

    for (const text of ['0e400', '-0', '0.000', '0e-9']) expect(limit(text), text).toBe(limit('0'))
    expect(limit('-12e2')).toBe(limit('-1200'))
  })

  test('pitfall W1: a number with too many digits for 64 bits is refused without parsing', () => {
    // Parsing a million digits would take a second. The first number equals 1, so only its length can refuse it.
    for (const digits of [`1.${'0'.repeat(63)}`, '9'.repeat(1e6)]) {
      for (const limit of [digits, `"${digits}"`]) {
        expect(refusal('RangeRequest', `{"limit":${limit}}`)).toContain('invalid value for int64 field limit')
      }
    }
  })

  test('pitfall W2: excessive nesting is refused without a stack overflow', () => {
    for (const open of ['[', '{"a":', '{"success":[{"request_txn":']) {
      expect(refusal('TxnRequest', open.repeat(100_000))).toBe('proto: exceeded max recursion depth')
    }
  })
})
