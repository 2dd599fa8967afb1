import { describe, expect, test } from 'vitest'
import { UsageError } from '../../base/exit.ts'
import { prefixEnd } from '@synod/client/internal/cluster'
import { parseTxn } from './txn-text.ts'

// `synod txn` reads a transaction from text, in either etcdctl's format or JSON. A transaction has three parts: the
// comparisons, the operations to run if all comparisons hold (`success`), and those to run otherwise (`failure`). The
// parser must read valid input as etcdctl does, and refuse any input that it might misread.

// Values of the enums in etcd's API.
const compareTarget = { modRevision: 2, value: 3 }
const compareResult = { equal: 0, greater: 1 }
const sortOrder = { descending: 2 }

/** In etcd's API, a single zero byte stands for the lowest key, or for a range that has no upper end. */
const unbounded = Uint8Array.of(0)

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text)
}

/** Returns the parser's error message. If there is no error, it returns "accepted", which no test expects. */
function errorFor(text: string): string {
  try {
    parseTxn(text)
  } catch (error) {
    if (error instanceof UsageError) return error.message
    throw error
  }
  return 'accepted'
}

/** Parses a single operation in etcdctl's format. The empty first line says that there are no comparisons. */
function parseOperation(line: string): unknown {
  return parseTxn(`\n${line}\n`).success[0]
}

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

  test('quotes keep spaces, escapes and new lines', () => {
    const [put] = parseTxn('\nput "a key" "say \\"hi\\"\\n"\n').success

    expect(put).toMatchObject({ key: bytes('a key'), value: bytes('say "hi"\n') })
  })

  test('a flag is recognized in any position, and is never taken for the end of a range', () => {
    // The keys with the prefix "/reg/" range from "/reg/" up to "/reg0", because "0" is the character after "/".
    // Quotes usually make a word an operand, but "--prefix" after a key is never meant as the end of a range.
    const deletePrefix = { type: 'deleteRange', key: bytes('/reg/'), rangeEnd: bytes('/reg0') }
    for (const line of ['del --prefix /reg/', 'del /reg/ --prefix', 'del /reg/ "--prefix"', 'del --prefix=true /reg/'])
      expect(parseOperation(line)).toMatchObject(deletePrefix)

    // An empty range end selects a single key. The "#" is part of the key, and does not begin a comment.
    const singleKey = { key: bytes('#a'), rangeEnd: bytes('') }
    expect(parseOperation('del #a --prev-kv')).toMatchObject({ ...singleKey, prevKv: true })
    expect(parseOperation('del #a --prefix=false')).toMatchObject(singleKey)
  })

  test('an operation accepts the same flags as the CLI command of that name', () => {
    expect(parseOperation('get m --from-key --limit 2 --rev=5 --order descend')).toMatchObject({
      key: bytes('m'),
      rangeEnd: unbounded,
      limit: 2,
      revision: 5,
      sortOrder: sortOrder.descending,
    })
    expect(parseOperation('get "" --prefix')).toMatchObject({ key: unbounded, rangeEnd: unbounded })

    // Lease IDs are written in hexadecimal.
    const lease = 0x1fn
    expect(parseOperation('put --lease 1f k v')).toMatchObject({ key: bytes('k'), value: bytes('v'), lease })
    expect(parseOperation('put k --ignore-value --lease=1f')).toMatchObject({ ignoreValue: true, lease })
  })

  test('a key or value may contain dashes and quotes', () => {
    for (const value of ['-5', '--', '{"a":1}', "it's", 'l’été', 'a="b"'])
      expect(parseOperation(`put k ${value}`)).toMatchObject({ value: bytes(value) })

    expect(parseOperation('get -9 -1')).toMatchObject({ key: bytes('-9'), rangeEnd: bytes('-1') })
  })

  test('a key or value may look like a flag if it is quoted', () => {
    expect(parseOperation('put k "--prev-kv"')).toMatchObject({ value: bytes('--prev-kv'), prevKv: false })
    expect(parseOperation('del "--from-key" x')).toMatchObject({ key: bytes('--from-key'), rangeEnd: bytes('x') })
    expect(parseOperation('del "--key"')).toMatchObject({ key: bytes('--key') })
  })

  test('-- ends the flags, unless the operation needs it as its key', () => {
    expect(parseOperation('del -- --prefix')).toMatchObject({ key: bytes('--prefix'), rangeEnd: bytes('') })
    expect(parseOperation('put -- v')).toMatchObject({ key: bytes('--'), value: bytes('v') })
  })

  test.each([
    // Misspelled flags. The third has an en dash in place of the hyphens.
    ['del --prefx /reg/', '--prefx is not one of --prefix, --from-key, --prev-kv: quote it if it is a key'],
    ['del -prefix /reg/', '-prefix is not one of'],
    ['del /reg/ –prefix', '–prefix is not one of'],
    ['put k --ignore-valu', '--ignore-valu is not one of'],
    ['put --leas=1f k', '--leas=1f is not one of'],
    ['del --prefx', '--prefx is not one of'],
    // Wrong quotes.
    ['del "a"z', 'expected a space after "a", found z'],
    ["put 'a''b'", "expected a space after 'a', found 'b'"],
    ['del “a z”', '“a has unsupported quotation marks'],
    ['put `k` v', '`k` has unsupported quotation marks'],
    ['put k ‘v’', '‘v’ has unsupported quotation marks'],
    ['del a z"', 'z" has an unmatched quote'],
    // Invisible characters.
    ['put k\u200B v', 'found the invisible character U+200B'],
    ['del a\rz', 'found the invisible character U+000D'],
    // Missing, conflicting or invalid arguments.
    ['del "" --prefix', 'the key is empty'],
    ['del a b --prefix', 'give only one of --prefix, --from-key and a range end'],
    ['put q --lease=1234', 'expected put <key> <value>'],
    ['get a --limit', "option '--limit <count>' argument missing"],
    ['get a --limit many', "option '--limit <count>' argument 'many' is invalid"],
    // Mistakes inside double quotes.
    ['del "a b', 'the quote of "a is not closed'],
    [String.raw`put k "a\.b"`, String.raw`\. is not an escape`],
    [String.raw`put k "C:\dir"`, String.raw`\d is not an escape`],
    [String.raw`put k "\x4"`, String.raw`\x is not an escape`],
    [String.raw`put k "\U00110000"`, String.raw`\U00110000 is not an escape`],
    [String.raw`put k "\ud800"`, String.raw`"\ud800" has half a surrogate pair`],
  ])('the operation %s is refused', (line, message) => {
    // The operation is on line 2, after the empty line that ends the comparisons.
    expect(errorFor(`\n${line}\n`)).toContain(`line 2: ${line}: ${message}`)
  })

  test('escapes give the bytes that etcdctl stores, in comparisons too', () => {
    const escaped = String.raw`"a\x41\u00e9\r\000\xff\\z"`
    // The zero byte was written in octal. 0xff is a raw byte, which is not valid UTF-8.
    const stored = Uint8Array.of(...bytes('aAé\r'), 0, 0xff, ...bytes('\\z'))
    // Single quotes leave escapes as they are.
    const singleQuoted = String.raw`'\x41'`

    expect(parseTxn(`value(${escaped}) = ${escaped}\n\nput ${escaped} ${singleQuoted}\n`)).toMatchObject({
      compare: [{ key: stored, operand: { bytes: stored } }],
      success: [{ key: stored, value: bytes(String.raw`\x41`) }],
    })
  })

  test('a comparison takes the same quotes as an operation, and simple words without quotes', () => {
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

  test('an error names the line or the word that is wrong', () => {
    expect(errorFor('value("k") = "abc\n')).toContain('line 1: value("k") = "abc: the quote of "abc is not closed')
    expect(errorFor('nonsense\n')).toContain('line 1: nonsense')
    expect(errorFor('\nput onlykey\n')).toContain('line 2: put onlykey')
    expect(errorFor('\nput a 1 2\n')).toContain('line 2')
    expect(errorFor('size("a") = "1"\n')).toContain('size: expected version, create, mod, value or lease')
    expect(errorFor('mod("a") = "many"\n')).toContain('many: expected an integer')
    expect(errorFor('\n\n\nput a 1\n')).toContain('only three parts')
  })
})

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

// `--prefix` is sent to the server as a range, and `prefixEnd` computes where that range ends.
test('the end of a prefix is the first key after all keys that begin with the prefix', () => {
  expect(prefixEnd(bytes('a'))).toEqual(bytes('b'))

  // 0xff cannot be incremented, so such bytes are dropped from the end first.
  expect(prefixEnd(Uint8Array.of(1, 0xff, 0xff))).toEqual(Uint8Array.of(2))

  // If no byte is left to increment, the range has no upper end.
  expect(prefixEnd(Uint8Array.of(0xff))).toEqual(unbounded)
  expect(prefixEnd(bytes(''))).toEqual(unbounded)
})
