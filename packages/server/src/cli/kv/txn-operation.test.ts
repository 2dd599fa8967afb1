import { describe, expect, test } from 'vitest'
import { prefixEnd } from '@synod/client/internal/cluster'
import { bytes, errorFor } from '../../../test/fixtures/kv/txn-parsing.ts'
import { parseTxn } from './txn-text.ts'

// `synod txn` reads an operation such as `put k v` as etcdctl does, and refuses any line that it might misread.
// `errorFor` returns the parser's error for a whole transaction.

const sortOrder = { descending: 2 }

/** In etcd's API, a single zero byte stands for the lowest key, or for a range that has no upper end. */
const unbounded = Uint8Array.of(0)

/** Parses a single operation in etcdctl's format. The empty first line says that there are no comparisons. */
function parseOperation(line: string): unknown {
  return parseTxn(`\n${line}\n`).success[0]
}

describe('an operation', () => {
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
