import { expect, test } from 'vitest'
import { errorOf, keylessTable, replicate } from '../../../test/fixtures/sqlite/recorded-command.ts'
import type { SqlValue } from '../database.ts'

// Goal: with `execution: 'leader'`, a statement's parameters reach the other members exactly.
//
// `replicate(schema, command)` records a command on a leader, replays it there and on a follower, and fails if any row
// differs. It returns the command's result as `outcome`, and the follower's column `t.v` as `values()`.

test.each<[string, SqlValue]>([
  ['NaN', Number.NaN],
  ['Infinity', Infinity],
  ['-Infinity', -Infinity],
  ['-0', -0],
  ['the smallest number', Number.MIN_VALUE],
  ['a bigint', -(2n ** 63n)],
  ['a blob', Uint8Array.of(0, 10, 255)],
  ['a part of a buffer', Buffer.from('abcdef').subarray(2, 4)],
  ['an empty blob', new Uint8Array(0)],
  ['an empty part of a buffer', Buffer.from('abc').subarray(1, 1)],
  ['a text with NUL and line breaks', 'a\0b\n\t\u2028'],
  ['a lone surrogate', 'a\ud800'],
  ['a text that looks encoded', '~["n","1"]'],
  ['null', null],
])('a parameter may be %s', (_, value) => {
  const { outcome } = replicate(keylessTable, (db) => {
    db.prepare('INSERT INTO t VALUES (?)').run(value)
    return db.prepare('INSERT INTO t VALUES (:v), ($w), (?)').run({ v: value, $w: value }, value).changes
  })

  expect(outcome).toBe(3)
})

test('a parameter is recorded as it was during its statement', () => {
  const { values } = replicate(keylessTable, (db) => {
    const named = { v: new Uint8Array(1) }
    for (const byte of [1, 2]) {
      named.v.fill(byte)
      db.prepare('INSERT INTO t VALUES (:v)').run(named)
    }
  })

  expect(values()).toEqual([Uint8Array.of(1), Uint8Array.of(2)])
})

test.each<[string, unknown[]]>([
  ['undefined', [undefined]],
  ['a Date', [new Date(0)]],
  ['an array', [['-0']]],
  ['a function in a named parameter', [{ v: () => 1 }, 1]],
  ['an unknown name', [{ unknown: 1 }, 1]],
  ['too few parameters', []],
  ['too many parameters', [1, 2]],
  ['a bigint beyond 64 bits', [2n ** 64n]],
])('a command may continue after a statement with %s has failed', (_, parameters) => {
  const { values } = replicate(keylessTable, (db) => {
    const insert = db.prepare('INSERT INTO t VALUES (?)')
    errorOf(() => insert.run(...(parameters as SqlValue[])))
    insert.run('later')
  })

  expect(values()).toEqual(['later'])
})
