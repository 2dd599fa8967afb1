import { describe, expect, test } from 'vitest'
import { bytes, errorFor } from '../../../test/fixtures/kv/txn-parsing.ts'
import { parseTxn } from './txn-text.ts'

// `synod txn` reads a transaction in etcdctl's text format. It has three parts: the comparisons, the operations to run
// if all comparisons hold (`success`), and those to run otherwise (`failure`). `errorFor` returns the parser's error.

// Values of the enums in etcd's API.
const compareTarget = { modRevision: 2, value: 3 }
const compareResult = { equal: 0, greater: 1 }

test('empty input is refused, since it may come from a script whose previous step has failed', () => {
  expect(errorFor(' \n')).toContain('the transaction is empty')
})

describe("etcdctl's form", () => {
  test('has comparisons, success operations and failure operations, each ended by an empty line', () => {
    const comparisons = 'value("foo") = "bar2"\nmod("a b") > "1"\n'
    const onSuccess = 'put foo done\nget foo\n'
    const onFailure = 'del none\n'

    expect(parseTxn(`${comparisons}\n${onSuccess}\n${onFailure}\n`)).toMatchObject({
      compare: [
        {
          target: compareTarget.value,
          result: compareResult.equal,
          key: bytes('foo'),
          operand: { field: 'value', bytes: bytes('bar2') },
        },
        {
          target: compareTarget.modRevision,
          result: compareResult.greater,
          key: bytes('a b'),
          operand: { field: 'modRevision', number: 1 },
        },
      ],
      success: [
        { type: 'put', key: bytes('foo'), value: bytes('done') },
        { type: 'range', key: bytes('foo') },
      ],
      failure: [{ type: 'deleteRange', key: bytes('none') }],
    })
  })

  test('lines may also end with CRLF or CR', () => {
    const text = 'ver("a") = "0"\n\nput foo done\n\ndel a b\n'
    for (const end of ['\r\n', '\r']) expect(parseTxn(text.replaceAll('\n', end))).toEqual(parseTxn(text))
  })

  test('an empty first line means that there are no comparisons', () => {
    expect(parseTxn('\nput d 1\n\n\n')).toMatchObject({ compare: [], success: [{ type: 'put' }], failure: [] })
  })
})

describe('a comparison', () => {
  test('takes the same quotes as an operation, and simple words without quotes', () => {
    const expected = parseTxn('value("/a/b") != "x-1"\n')

    for (const line of ["value('/a/b') != 'x-1'", 'value(/a/b)!=x-1', 'value ( "/a/b" )\t!=  "x-1" '])
      expect(parseTxn(`${line}\n`)).toEqual(expected)

    // Inside quotes, parentheses and operators have no special meaning.
    expect(parseTxn(`value("a) = (b") = '= "c"'\n`).compare).toMatchObject([
      { key: bytes('a) = (b'), operand: { bytes: bytes('= "c"') } },
    ])
  })

  test.each([
    ['create(`lock`) = "0"', '`lock` has unsupported quotation marks'],
    ['create(“lock”) = "0"', '“lock” has unsupported quotation marks'],
    ['create(lock") = "0"', 'lock" has an unmatched quote'],
    ['create("a", "b") = "0"', 'expected a space after "a", found ,'],
    ['create($KEY) = "0"', 'expected one key in double quotes, found $KEY'],
    ['create() = "0"', 'expected one key in double quotes, found nothing'],
    ['create("") = "0"', 'the key is empty'],
    ['value("k") >= "b"', 'unknown operator >='],
    ['value("k") == b', 'unknown operator =='],
    ['value("k") <> b', 'unknown operator <>'],
    ['value("k") > = b', 'expected one operand'],
    ['value("k") != "a" && value("l") != "b"', 'expected one operand'],
    ['value("k") != a # the holder', 'expected one operand'],
    ['value("k") != a;', 'expected one operand'],
    ['value("k") != "a";', 'expected a space after "a", found ;'],
  ])('the comparison %s is refused', (line, message) => {
    expect(errorFor(`${line}\n\nput k v\n`)).toContain(`line 1: ${line}: ${message}`)
  })

  test('a lease is compared by its hexadecimal id', () => {
    // Lease IDs are signed 64-bit integers, so an ID with the highest bit set is negative.
    expect(parseTxn('lease("k") = "fffffffffffffff7"\n').compare).toMatchObject([
      { operand: { field: 'lease', id: -9n } },
    ])
  })
})

describe('an error', () => {
  test('names the line or the word that is wrong', () => {
    expect(errorFor('value("k") = "abc\n')).toContain('line 1: value("k") = "abc: the quote of "abc is not closed')
    expect(errorFor('nonsense\n')).toContain('line 1: nonsense')
    expect(errorFor('\nput onlykey\n')).toContain('line 2: put onlykey')
    expect(errorFor('\nput a 1 2\n')).toContain('line 2')
    expect(errorFor('size("a") = "1"\n')).toContain('size: expected version, create, mod, value or lease')
    expect(errorFor('mod("a") = "many"\n')).toContain('many: expected an integer')
    expect(errorFor('\n\n\nput a 1\n')).toContain('only three parts')
  })
})
