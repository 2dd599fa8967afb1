import { expect, test } from 'vitest'
import {
  filledWith,
  oneTableMachine,
  openStorage,
  run,
  type Rows,
} from '../../../test/fixtures/replicate/table-storage.ts'
import { checkKey, type TableKey } from './keys.ts'
import type { TableRange } from './table.ts'

// Goal: what a command can and cannot do with a table. `filledWith(keys)` opens a storage whose table `rows` has the
// value 0 for each key. `run` applies a function of that table as a command, and commits it or rolls it back.

/** Keys in their sort order: numbers, then strings, then arrays. */
const mixed = [-1, 2, 10, '10', 'a', 'ab', 'b', ['a'], ['a', 2], ['a', 10], ['ab', 1]]

test.each<{ range: TableRange<TableKey>; keys: TableKey[] }>([
  { range: {}, keys: mixed },
  { range: { from: 2, to: 'a' }, keys: [2, 10, '10'] },
  { range: { prefix: 'a' }, keys: ['a', 'ab'] },
  { range: { prefix: ['a'], from: ['a', 3] }, keys: [['a', 10]] },
  { range: { prefix: ['a'], to: ['a', 10] }, keys: [['a'], ['a', 2]] },
  { range: { from: 'b', to: 'a' }, keys: [] },
])('the range $range has its keys in order, in both directions', ({ range, keys }) => {
  const { rows } = filledWith(mixed.toReversed()).state

  expect([...rows.range(range)].map(([key]) => key)).toEqual(keys)
  expect([...rows.range({ ...range, reverse: true })].map(([key]) => key)).toEqual(keys.toReversed())
})

test('an iteration sees changes that are made meanwhile', () => {
  const seen: TableKey[] = []

  run(filledWith([1, 2, 3]), (rows) => {
    for (const [key] of rows) {
      seen.push(key)
      // Delete the current row and a row ahead. At the last row, append another.
      rows.delete(key)
      rows.delete(2)
      if (key === 3) rows.set(4, 0)
    }
  })

  expect(seen).toEqual([1, 3, 4])
})

test('a value cannot be changed except through set inside apply', () => {
  const storage = openStorage(oneTableMachine)
  const make = () => ({ tags: new Set(['a']), byId: new Map([[1n, [0]]]), at: new Date(1), bytes: Uint8Array.of(1) })
  const given = make()
  run(storage, (rows) => rows.set('a', given))

  // Neither the caller's original nor the value that is read can change the table.
  given.tags.clear()
  const value = storage.state.rows.get('a') as typeof given
  expect(() => (value.at = new Date(2))).toThrow(TypeError)
  expect(() => value.tags.add('b')).toThrow('read-only')
  expect(() => value.byId.clear()).toThrow('read-only')
  expect(() => value.byId.get(1n)?.push(1)).toThrow(TypeError)
  expect(() => (storage.state.rows as Rows).delete('a')).toThrow('table rows can be changed only inside `apply`')

  // These two cannot be frozen, but they are copies.
  value.at.setTime(2)
  value.bytes.fill(2)

  expect(storage.state.rows.get('a')).toStrictEqual(make())
})

test.each<{ why: string; mistake: (rows: Rows) => unknown }>([
  { why: 'must not be async', mistake: async (rows) => rows.set(await Promise.resolve(2), 0) },
  { why: 'result is an iterator', mistake: (rows) => rows.range() },
  { why: 'a value of table rows is undefined', mistake: (rows) => rows.set(2, undefined) },
  { why: 'a value of table rows.cents is NaN', mistake: (rows) => rows.set(2, { cents: Number.NaN }) },
  {
    why: 'a key of table rows must be a string, a finite number or an array of those, not NaN',
    mistake: (rows) => rows.has(Number.NaN),
  },
  { why: 'range has no option start', mistake: (rows) => [...rows.range({ start: 1 } as TableRange<TableKey>)] },
])('a command is rolled back with the error $why', ({ why, mistake }) => {
  const storage = filledWith([1])
  const command = (rows: Rows): unknown => {
    rows.set(1, 9)
    rows.delete(1)
    return mistake(rows)
  }

  expect(() => run(storage, command)).toThrow(why)
  expect([...storage.state.rows]).toEqual([[1, 0]])
})

test.each([
  { key: undefined, found: 'undefined' },
  { key: null, found: 'null' },
  { key: NaN, found: 'NaN' },
  { key: {}, found: 'this object' },
])('the error for the key $key keeps its text, because snapshots store it', ({ key, found }) => {
  const message = `a key of table t must be a string, a finite number or an array of those, not ${found}`
  expect(() => checkKey(key, 't')).toThrow(new TypeError(message))
})
