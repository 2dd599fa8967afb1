import { runInNewContext, runInThisContext } from 'node:vm'
import { expect, test } from 'vitest'
import { contentOf } from '../digests/content.ts'
import { freeze } from './freeze.ts'
import { isPlainAfter } from './plain-update.ts'
import { canonicalText } from './plain-value.ts'
import { thrownOf } from './thrown.ts'
import { encodeValue } from './values.ts'

// Goal: a value is treated the same whichever realm created it. Under Jest, parsed request bodies, clones and the errors
// of Node.js come from another realm. Method: evaluate each expression here and in a new context.

const fromThisRealm = (expression: string): unknown => runInThisContext(`(${expression})`)
const fromOtherRealm = (expression: string): unknown => runInNewContext(`(${expression})`)

test.each([
  ['{ b: [1, { c: null }], a: "x" }', '{"b":[1,{"c":null}],"a":"x"}'],
  ['new Map([["k", { v: 1 }]])', '~["m","k",{"v":1}]'],
  ['new Set([1, [2]])', '~["s",1,["a",2]]'],
  ['{ at: new Date(5) }', '~{"at":["d",5]}'],
  ['new Uint8Array([1, 2, 3])', '~["b","AQID"]'],
])('%s has the same encoding and content in every realm', (expression, text) => {
  expect(encodeValue(fromThisRealm(expression), 'value')).toBe(text)
  expect(encodeValue(fromOtherRealm(expression), 'value')).toBe(text)

  const content = [...contentOf(fromOtherRealm(expression))]
  expect(content).toEqual([...contentOf(fromThisRealm(expression))])
  expect(content).not.toEqual([])
})

test.each([
  ['new (class Account {})()', 'an object of the class Account'],
  ['new (class Cache extends Map {})()', 'an object of the class Cache'],
  ['Object.create({ inherited: 1 })', 'an object of the class Object'],
  ['new ArrayBuffer(1)', 'an object of the class ArrayBuffer'],
  ['new Uint16Array(1)', 'an object of the class Uint16Array'],
  ['Promise.resolve()', 'an object of the class Promise'],
  ['new Error()', 'an object of the class Error'],
  ['new Date(NaN)', 'an invalid Date'],
])('%s is refused in every realm', (expression, found) => {
  expect(() => encodeValue(fromThisRealm(expression), 'value')).toThrow(`value is ${found},`)
  expect(() => encodeValue(fromOtherRealm(expression), 'value')).toThrow(`value is ${found},`)
})

test('a state from another realm is plain, unless it contains a Map', () => {
  const state = fromOtherRealm('{ b: { c: 1 }, a: [] }')

  expect(canonicalText(state, 'state')).toBe('{"a":[],"b":{"c":1}}')
  expect(isPlainAfter(state, {})).toBe(true)
  expect(isPlainAfter(fromOtherRealm('{ a: new Map() }'), {})).toBe(false)
})

test('a value from another realm is made read-only', () => {
  const value = freeze(fromOtherRealm('{ list: [new Map([[1, new Set()]])] }')) as { list: [Map<number, Set<number>>] }
  const [map] = value.list

  expect(Object.isFrozen(value.list)).toBe(true)
  expect(() => map.clear()).toThrow('read-only')
  expect(() => map.get(1)?.add(1)).toThrow('read-only')
})

test('an error from another realm is stored as earlier releases store it', () => {
  const thrown = thrownOf(fromOtherRealm('new RangeError("too high")'))

  expect(thrown).toEqual({ type: 'thrown', name: 'Error', message: 'RangeError: too high' })
})

test("SQLite's error from another realm keeps its message", () => {
  const error = fromOtherRealm('Object.assign(new Error("no such table: t"), { code: "ERR_SQLITE_ERROR" })')

  expect(thrownOf(error)).toMatchObject({ name: 'Error', message: 'no such table: t' })
})
