import { describe, expect, test } from 'vitest'
import { UsageError } from '../../base/exit.ts'
import { prefixEnd } from '@synod/client/internal/cluster'
import { parseTxn } from './txn-text.ts'

// Goal: `synod txn` reads its input as etcdctl does, and refuses anything that it could misread. Method: parse sample
// transactions. The results have the values of etcd's enums: `target` 2 is the modification revision and 3 the value,
// `result` 0 is "equal" and 1 "greater", and `sortOrder` 2 is descending.

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text)
}

/** Returns the message with which the text is refused. */
function refusal(text: string): string {
  try {
    parseTxn(text)
  } catch (error) {
    if (error instanceof UsageError) return error.message
    throw error
  }
  return 'accepted'
}

test('empty input, as left by a failed export, is rejected', () => {
  expect(refusal(' \n')).toContain('the transaction is empty')
})

describe("etcdctl's form", () => {
  test('has comparisons, success operations and failure operations, each ended by an empty line', () => {
    expect(parseTxn('value("foo") = "bar2"\nmod("a b") > "1"\n\nput foo done\nget foo\n\ndel none\n\n')).toMatchObject({
      compare: [
        { target: 3, result: 0, key: bytes('foo'), operand: { field: 'value', bytes: bytes('bar2') } },
        { target: 2, result: 1, key: bytes('a b'), operand: { field: 'modRevision', number: 1 } },
      ],
      success: [
        { type: 'put', key: bytes('foo'), value: bytes('done') },
        { type: 'range', key: bytes('foo') },
      ],
      failure: [{ type: 'deleteRange', key: bytes('none') }],
    })
  })

  test('lines may end as on other systems', () => {
    const text = 'ver("a") = "0"\n\nput foo done\n\ndel a b\n'
    for (const end of ['\r\n', '\r']) expect(parseTxn(text.replaceAll('\n', end))).toEqual(parseTxn(text))
  })

  test('no comparisons: the first line is empty', () => {
    expect(parseTxn('\nput d 1\n\n\n')).toMatchObject({ compare: [], success: [{ type: 'put' }], failure: [] })
  })

  test('quotes keep spaces, escapes and new lines', () => {
    const [put] = parseTxn('\nput "a key" "say \\"hi\\"\\n"\n').success

    expect(put).toMatchObject({ key: bytes('a key'), value: bytes('say "hi"\n') })
  })

  /** Parses one line as the only success operation. */
  const operation = (line: string): unknown => parseTxn(`\n${line}\n`).success[0]

  test('a flag is recognized in any position, and is never a range end', () => {
    // A prefix is the range up to the same text with its last byte increased, and "0" follows "/".
    const prefix = { type: 'deleteRange', key: bytes('/reg/'), rangeEnd: bytes('/reg0') }
    for (const line of ['del --prefix /reg/', 'del /reg/ --prefix', 'del /reg/ "--prefix"', 'del --prefix=true /reg/'])
      expect(operation(line)).toMatchObject(prefix)

    const singleKey = { key: bytes('#a'), rangeEnd: bytes('') }
    expect(operation('del #a --prev-kv')).toMatchObject({ ...singleKey, prevKv: true })
    expect(operation('del #a --prefix=false')).toMatchObject(singleKey)
  })

  test('an operation accepts the flags of its command', () => {
    expect(operation('get m --from-key --limit 2 --rev=5 --order descend')).toMatchObject({
      key: bytes('m'),
      rangeEnd: Uint8Array.of(0),
      limit: 2,
      revision: 5,
      sortOrder: 2,
    })
    expect(operation('get "" --prefix')).toMatchObject({ key: Uint8Array.of(0), rangeEnd: Uint8Array.of(0) })
    expect(operation('put --lease 1f k v')).toMatchObject({ key: bytes('k'), value: bytes('v'), lease: 0x1fn })
    expect(operation('put k --ignore-value --lease=1f')).toMatchObject({ ignoreValue: true, lease: 0x1fn })
  })

  test('a key or value may contain dashes and quotes, and may look like a flag if it is quoted or follows --', () => {
    for (const value of ['-5', '--', '{"a":1}', "it's", 'l’été', 'a="b"'])
      expect(operation(`put k ${value}`)).toMatchObject({ value: bytes(value) })
    expect(operation('put k "--prev-kv"')).toMatchObject({ value: bytes('--prev-kv'), prevKv: false })
    expect(operation('del -- --prefix')).toMatchObject({ key: bytes('--prefix'), rangeEnd: bytes('') })
    expect(operation('del "--from-key" x')).toMatchObject({ key: bytes('--from-key'), rangeEnd: bytes('x') })
    expect(operation('put -- v')).toMatchObject({ key: bytes('--'), value: bytes('v') })
    expect(operation('get -9 -1')).toMatchObject({ key: bytes('-9'), rangeEnd: bytes('-1') })
    expect(operation('del "--key"')).toMatchObject({ key: bytes('--key') })
  })

  test.each([
    ['del --prefx /reg/', '--prefx is not one of --prefix, --from-key, --prev-kv: quote it if it is a key'],
    ['del -prefix /reg/', '-prefix is not one of'],
    ['del /reg/ –prefix', '–prefix is not one of'],
    ['put k --ignore-valu', '--ignore-valu is not one of'],
    ['put --leas=1f k', '--leas=1f is not one of'],
    ['del --prefx', '--prefx is not one of'],
    ['del "a"z', 'expected a space after "a", found z'],
    ["put 'a''b'", "expected a space after 'a', found 'b'"],
    ['del “a z”', '“a has unsupported quotation marks'],
    ['put `k` v', '`k` has unsupported quotation marks'],
    ['put k ‘v’', '‘v’ has unsupported quotation marks'],
    ['del a z"', 'z" has an unmatched quote'],
    ['put k\u200B v', 'found the invisible character U+200B'],
    ['del a\rz', 'found the invisible character U+000D'],
    [String.raw`put k "a\.b"`, String.raw`\. is not an escape`],
    ['del "" --prefix', 'the key is empty'],
    ['del a b --prefix', 'give only one of --prefix, --from-key and a range end'],
    ['put q --lease=1234', 'expected put <key> <value>'],
    ['get a --limit', "option '--limit <count>' argument missing"],
    ['get a --limit many', "option '--limit <count>' argument 'many' is invalid"],
    ['del "a b', 'the quote of "a is not closed'],
    [String.raw`put k "C:\dir"`, String.raw`\d is not an escape`],
    [String.raw`put k "\x4"`, String.raw`\x is not an escape`],
    [String.raw`put k "\U00110000"`, String.raw`\U00110000 is not an escape`],
    [String.raw`put k "\ud800"`, String.raw`"\ud800" has half a surrogate pair`],
  ])('%s is refused', (line, message) => {
    expect(refusal(`\n${line}\n`)).toContain(`line 2: ${line}: ${message}`)
  })

  test('escapes give the bytes that etcdctl stores, in comparisons too', () => {
    const word = String.raw`"a\x41\u00e9\r\000\xff\\z"`
    const stored = Uint8Array.of(97, 65, 0xc3, 0xa9, 13, 0, 0xff, 92, 122)

    expect(parseTxn(`value(${word}) = ${word}\n\nput ${word} '\\x41'\n`)).toMatchObject({
      compare: [{ key: stored, operand: { bytes: stored } }],
      success: [{ key: stored, value: bytes(String.raw`\x41`) }],
    })
  })

  test('a comparison takes the same quotes as an operation, and simple words without quotes', () => {
    const expected = parseTxn('value("/a/b") != "x-1"\n')

    for (const line of ["value('/a/b') != 'x-1'", 'value(/a/b)!=x-1', 'value ( "/a/b" )\t!=  "x-1" '])
      expect(parseTxn(`${line}\n`)).toEqual(expected)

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
    expect(refusal(`${line}\n\nput k v\n`)).toContain(`line 1: ${line}: ${message}`)
  })

  test('a lease is compared by its hexadecimal id', () => {
    // Lease IDs are signed 64-bit integers.
    expect(parseTxn('lease("k") = "fffffffffffffff7"\n').compare).toMatchObject([
      { operand: { field: 'lease', id: -9n } },
    ])
  })

  test('errors name their line', () => {
    expect(refusal('value("k") = "abc\n')).toContain('line 1: value("k") = "abc: the quote of "abc is not closed')
    expect(refusal('nonsense\n')).toContain('line 1: nonsense')
    expect(refusal('\nput onlykey\n')).toContain('line 2: put onlykey')
    expect(refusal('\nput a 1 2\n')).toContain('line 2')
    expect(refusal('size("a") = "1"\n')).toContain('size: expected version, create, mod, value or lease')
    expect(refusal('mod("a") = "many"\n')).toContain('many: expected an integer')
    expect(refusal('\n\n\nput a 1\n')).toContain('only three parts')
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

  test('a number is stored as written', () => {
    for (const number of [
      '9007199254740993',
      '-1797612183074123457',
      '1.10',
      '1e3',
      '0.1000000000000000055',
      '1E400',
    ]) {
      const { success } = parseTxn(`{"success":[{"put":{"key":${number},"value":${number}}}]}`)
      expect(success).toMatchObject([{ key: bytes(number), value: bytes(number) }])
    }

    const compare = (operand: string): string => `{"compare":[{"target":"mod","key":"a","operand":${operand}}]}`
    expect(refusal(compare('9007199254740993'))).toContain('9007199254740993: expected an integer')
    expect(parseTxn(compare('2.0'))).toEqual(parseTxn(compare('2')))
  })

  test('errors name their location', () => {
    expect(refusal('{')).toContain('not JSON')
    expect(refusal('{"success":[{"del":{"key":"","prefix":true}}]}')).toContain('del: the key is empty')
    expect(refusal('{"compare":[{"target":"constructor","key":"a","operand":1}]}')).toContain('expected version')
    expect(refusal('{"compare":[{"target":"mod","result":"toString","key":"a","operand":1}]}')).toContain('expected =')
    expect(refusal(String.raw`{"success":[{"put":{"key":"a","value":"\ud800"}}]}`)).toMatch(/put\.value: .* surrogate/)
    expect(refusal(`{"success":${'['.repeat(20_000)}${']'.repeat(20_000)}}`)).toContain(
      'success[0]: expected an object',
    )
    expect(refusal('{"succes":[]}')).toContain('succes is unknown')
    expect(refusal('{"success":[{"put":{"key":"a","value":"1"},"put":{"key":"b","value":"2"}}]}')).toContain(
      '"put" appears twice in one object',
    )
    expect(refusal('{"success":[{"put":{"key":"a"}}]}')).toContain('success[0].put.value')
    expect(refusal('{"success":[{"put":{"key":"a","value":"1","end":"b"}}]}')).toContain('end is unknown')
    expect(refusal('{"success":[{"get":{"key":"a","value":"1"}}]}')).toContain('value is unknown')
    expect(refusal('{"success":[{"del":{"key":"a","end":"b","prefix":true}}]}')).toContain('one of end, prefix')
    expect(refusal('{"success":[{"get":{"key":"a","prefix":"yes"}}]}')).toContain('success[0].get.prefix')
    expect(refusal('{"success":[{"put":{"key":"a","value":"1"},"del":{"key":"a"}}]}')).toContain('one of put, get, del')
    expect(refusal('{"compare":[{"target":"mod","key":"a","result":"~","operand":1}]}')).toContain('compare[0].result')
  })
})

test('the end of a prefix is the first key after all that begin with it', () => {
  expect(prefixEnd(bytes('a'))).toEqual(bytes('b'))
  expect(prefixEnd(Uint8Array.of(1, 0xff, 0xff))).toEqual(Uint8Array.of(2))
  expect(prefixEnd(Uint8Array.of(0xff))).toEqual(Uint8Array.of(0))
  expect(prefixEnd(bytes(''))).toEqual(Uint8Array.of(0))
})
