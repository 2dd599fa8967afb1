import { describe, expect, test } from 'vitest'
import { bytes, errorFor } from '../../../test/fixtures/kv/txn-parsing.ts'
import { parseTxn } from './txn-text.ts'

// `synod txn` also reads a transaction as JSON, and refuses any input that it might misread. `errorFor` returns the
// parser's error.

describe('the JSON form', () => {
  test('gives the same request as the text form', () => {
    const json = {
      compare: [
        { target: 'value', key: 'foo', result: '=', operand: 'bar2' },
        { target: 'version', key: 'a', operand: 0 },
      ],
      success: [{ put: { key: 'foo', value: 'done' } }, { get: { key: 'foo', prefix: true } }],
      failure: [{ del: { key: 'a', end: 'b' } }],
    }

    expect(parseTxn(JSON.stringify(json))).toEqual(
      parseTxn('value("foo") = "bar2"\nver("a") = "0"\n\nput foo done\nget foo --prefix\n\ndel a b\n'),
    )
  })

  test('a value or range end is literal, even if it looks like a flag', () => {
    const json = { success: [{ put: { key: 'a', value: '--prefix' } }, { get: { key: 'a', end: '--prefix' } }] }

    expect(parseTxn(JSON.stringify(json))).toMatchObject({
      success: [{ value: bytes('--prefix') }, { rangeEnd: bytes('--prefix') }],
    })
    expect(parseTxn('{"success":[{"get":{"key":"a","prefix":false}}]}')).toEqual(parseTxn('\nget a\n'))
  })

  test('a number that is used as a key or value is stored exactly as written', () => {
    // `JSON.parse` would round or reformat each of these.
    const numbers = ['9007199254740993', '-1797612183074123457', '1.10', '1e3', '0.1000000000000000055', '1E400']

    for (const number of numbers) {
      const { success } = parseTxn(`{"success":[{"put":{"key":${number},"value":${number}}}]}`)
      expect(success).toMatchObject([{ key: bytes(number), value: bytes(number) }])
    }
  })

  test('a revision in a comparison must be a safe integer, in any notation', () => {
    const comparingWith = (revision: string): string => `{"compare":[{"target":"mod","key":"a","operand":${revision}}]}`

    expect(errorFor(comparingWith('9007199254740993'))).toContain('9007199254740993: expected an integer')
    expect(parseTxn(comparingWith('2.0'))).toEqual(parseTxn(comparingWith('2')))
  })

  test('malformed JSON is refused', () => {
    expect(errorFor('{')).toContain('not JSON')

    // `JSON.parse` would silently drop the first of the two puts.
    const repeatedKey = '{"success":[{"put":{"key":"a","value":"1"},"put":{"key":"b","value":"2"}}]}'
    expect(errorFor(repeatedKey)).toContain('"put" appears twice in one object')

    // Deep nesting gives an ordinary error, and not a stack overflow.
    const deeplyNested = `{"success":${'['.repeat(20_000)}${']'.repeat(20_000)}}`
    expect(errorFor(deeplyNested)).toContain('success[0]: expected an object')
  })

  test('an unknown field is refused', () => {
    expect(errorFor('{"succes":[]}')).toContain('succes is unknown')
    expect(errorFor('{"success":[{"put":{"key":"a","value":"1","end":"b"}}]}')).toContain('end is unknown')
    expect(errorFor('{"success":[{"get":{"key":"a","value":"1"}}]}')).toContain('value is unknown')
  })

  test('fields that exclude each other are refused', () => {
    expect(errorFor('{"success":[{"del":{"key":"a","end":"b","prefix":true}}]}')).toContain('one of end, prefix')
    expect(errorFor('{"success":[{"put":{"key":"a","value":"1"},"del":{"key":"a"}}]}')).toContain(
      'one of put, get, del',
    )
  })

  test('the error for a missing or invalid value says where it is', () => {
    expect(errorFor('{"success":[{"del":{"key":"","prefix":true}}]}')).toContain('del: the key is empty')
    expect(errorFor(String.raw`{"success":[{"put":{"key":"a","value":"\ud800"}}]}`)).toMatch(/put\.value: .* surrogate/)
    expect(errorFor('{"success":[{"put":{"key":"a"}}]}')).toContain('success[0].put.value')
    expect(errorFor('{"success":[{"get":{"key":"a","prefix":"yes"}}]}')).toContain('success[0].get.prefix')
    expect(errorFor('{"compare":[{"target":"mod","key":"a","result":"~","operand":1}]}')).toContain('compare[0].result')
  })

  test('a property that every JavaScript object inherits is not mistaken for a target or an operator', () => {
    expect(errorFor('{"compare":[{"target":"constructor","key":"a","operand":1}]}')).toContain('expected version')
    expect(errorFor('{"compare":[{"target":"mod","result":"toString","key":"a","operand":1}]}')).toContain('expected =')
  })
})
