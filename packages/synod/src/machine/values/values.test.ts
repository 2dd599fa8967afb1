import { expect, test } from 'vitest'
import { Malformed } from '../../core/index.ts'
import { checkValue, decodeValue, encodeValue, isShortValue } from './values.ts'

// A plain value is one that JSON can carry. A rich value also has a Map, Set, Date, BigInt or Uint8Array.
//
// The text of a rich value begins with `~`, and each of its arrays with a letter for the type: a for an array, b for
// bytes, d for a Date, m for a Map, n for a BigInt, and s for a Set.

/** Wraps `inner` in this many arrays. */
const nested = (depth: number, inner: unknown): unknown => (depth === 0 ? inner : [nested(depth - 1, inner)])

test('a plain value is written as JSON', () => {
  // A user's value may be nested 1,000 deep. Encoding allows a few more levels, for the snapshot around the value.
  for (const value of [null, '~', ['d', 0], { b: [1.5, true], a: undefined }, nested(1005, 1)])
    expect(encodeValue(value, 'value')).toBe(JSON.stringify(value))
})

test('rich values have fixed texts, which are not JSON', () => {
  const value = { m: new Map([[1n, new Set(['x'])]]), at: new Date(5), list: ['d', new Uint8Array([0, 255])] }
  const text = '~{"m":["m",["n","1"],["s","x"]],"at":["d",5],"list":["a","d",["b","AP8="]]}'

  expect(encodeValue(value, 'value')).toBe(text)
  expect(decodeValue(text)).toStrictEqual(value)
  expect(() => JSON.parse(text)).toThrow(SyntaxError)
})

test.each<[string, unknown]>([
  ['a large negative BigInt', -(2n ** 200n)],
  ['empty containers', [new Map(), new Set(), new Uint8Array(0), [], {}]],
  ['part of a long buffer', Uint8Array.from({ length: 10_000 }, (_, i) => i * 7).subarray(3)],
  ['objects as keys', new Map([[{ at: new Date(-1) }, null]])],
  ['control characters and a lone surrogate', new Set(['\t\n\uD800'])],
  ['a field named __proto__', Object.fromEntries([['__proto__', new Set([1])]])],
])('a value with %s is decoded unchanged', (_, value) => {
  expect(decodeValue(encodeValue(value, 'value'))).toStrictEqual(value)
})

test.each<[string, unknown]>([
  ['value.a[1] is NaN', { a: [1n, Number.NaN] }],
  ['value[0] is undefined', new Map([['a', undefined]])],
  ['value.at is an invalid Date', { at: new Date(Number.NaN) }],
  ['value is an object of the class Float32Array', new Float32Array(1)],
  ['value is an object of the class Registry', new (class Registry extends Map {})()],
  ['value is an iterator (copy it into an array)', [1].values()],
  ['value.f is a function', { f: () => 1 }],
  ['value is nested too deep', nested(2000, 1)],
])('encoding fails if %s', (why, value) => {
  expect(() => encodeValue(value, 'value')).toThrow(why)
  expect(() => checkValue(value, 'value')).toThrow(why)
  expect(isShortValue(value, Infinity)).toBe(false)
})

test('a value that passes the check can be encoded inside the head of a snapshot', () => {
  const value = nested(1000, 1n)
  checkValue(value, 'value')

  // The head wraps a stored value in a few more levels.
  const head = nested(8, value)
  expect(() => decodeValue(encodeValue(head, 'head'))).not.toThrow()
})

test.each([
  { what: 'an empty text', text: '' },
  { what: 'a marker without a value', text: '~' },
  { what: 'an array without a type', text: '~[]' },
  { what: 'a Map key without a value', text: '~["m",1]' },
  { what: 'a Date out of range', text: '~["d",1e20]' },
  { what: 'a BigInt without digits', text: '~["n",""]' },
  { what: 'a hexadecimal BigInt', text: '~["n","0x1"]' },
  { what: 'invalid base64', text: '~["b","A"]' },
  { what: 'a number that overflows', text: '~["a",1e999]' },
])('decoding rejects $what', ({ text }) => {
  expect(() => decodeValue(text)).toThrow(Malformed)
})
