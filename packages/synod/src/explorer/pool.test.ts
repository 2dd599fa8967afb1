import { expect, test } from 'vitest'
import { Pool } from './pool.ts'

// Goal: values are interned together exactly if they are equal. `intern` returns a value's canonical object, and a
// `text` that identifies it. Method: values that differ slightly, also in nested parts.

test('equal values share one object, also when nested', () => {
  const pool = new Pool()

  const first = pool.intern({ log: [{ term: 1 }], vote: 'a' })
  const sameLog = pool.intern({ vote: 'b', log: [{ term: 1 }] })
  const reordered = pool.intern({ vote: 'a', log: [{ term: 1 }] })

  expect(first.value).toEqual({ log: [{ term: 1 }], vote: 'a' })
  expect(sameLog.value.log).toBe(first.value.log)
  expect(reordered).toEqual(first)
  expect(reordered.value).toBe(first.value)
})

test('an undefined field equals a missing one', () => {
  const pool = new Pool()

  expect(pool.intern({ a: 1, b: undefined }).text).toBe(pool.intern({ a: 1 }).text)
})

test('values that differ have different texts', () => {
  // Some strings imitate the pool's own texts, such as `#0` for its first object.
  const simple = [0, -1, '0', '', '#0', '#1', '[]', true, null, undefined]
  const lists = [[], [0], ['0'], [0, 0], [[0]], [[], 0], ['<0>']]
  const records = [{}, { a: 0 }, { a: '0' }, { a: { a: 0 } }, { 'a:0,': 0 }, { a: [0] }]
  const values = [...simple, ...lists, ...records, Uint8Array.of(), Uint8Array.of(0), Uint8Array.of(0, 0)]
  const pool = new Pool()

  const texts = values.map((value) => pool.intern(value).text)

  expect(new Set(texts).size).toBe(values.length)
  expect(values.map((value) => pool.intern(value).text)).toEqual(texts)
})
