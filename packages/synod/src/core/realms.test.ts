import { runInNewContext, runInThisContext } from 'node:vm'
import { expect, test } from 'vitest'
import { isDirectInstance, isError, isInstance, isPlainObject } from './realms.ts'

// A realm is a context of `node:vm`, with its own built-in classes. `instanceof` fails for values of another realm, and
// these checks must not.

/** Evaluates the expression in this realm and in another one. */
function inBothRealms(expression: string): unknown[] {
  return [runInThisContext(`(${expression})`), runInNewContext(`(${expression})`)]
}

test.each([
  ['new Error()', true],
  ['new TypeError()', true],
  ['new (class Own extends RangeError {})()', true],
  ['Object.create(Error.prototype)', true],
  ['{ name: "Error", message: "", stack: "" }', false],
  ['{ [Symbol.toStringTag]: "Error" }', false],
  ['new (class Error {})()', false],
  ['Object.create({ constructor: Error })', false],
  ['Object.create(null)', false],
  ['Error', false],
  ['"Error"', false],
  ['null', false],
])('isError(%s) is %s in every realm', (expression, expected) => {
  expect(inBothRealms(expression).map(isError)).toEqual([expected, expected])
})

test.each([
  ['{}', true],
  ['{ constructor: 1 }', true],
  ['Object.create(null)', true],
  ['Object.create({})', false],
  ['Object.create(Object.create(null))', false],
  ['Object.create({ constructor: Object })', false],
  ['new (class Object {})()', false],
  ['[]', false],
  ['new Map()', false],
  ['() => {}', false],
  ['null', false],
])('isPlainObject(%s) is %s in every realm', (expression, expected) => {
  expect(inBothRealms(expression).map(isPlainObject)).toEqual([expected, expected])
})

test.each([
  ['Map', Map, ''],
  ['Set', Set, ''],
  ['Date', Date, ''],
  ['Uint8Array', Uint8Array, ''],
  ['ArrayBuffer', ArrayBuffer, ''],
  ['Promise', Promise, '() => {}'],
  ['SyntaxError', SyntaxError, ''],
])('a %s of any realm is told from a subclass and from a namesake', (name, builtin, parameters) => {
  // For each realm, a pair: whether the value is an instance at all, and whether it is a direct one.
  const checks = (expression: string): boolean[][] =>
    inBothRealms(expression).map((value) => [
      isInstance<unknown>(value, builtin),
      isDirectInstance<unknown>(value, builtin),
    ])
  const twice = (results: boolean[]): boolean[][] => [results, results]

  expect(checks(`new ${name}(${parameters})`)).toEqual(twice([true, true]))
  expect(checks(`new (class extends ${name} {})(${parameters})`)).toEqual(twice([true, false]))
  expect(checks(`new (class ${name} {})()`)).toEqual(twice([false, false]))
  expect(checks('new WeakMap()')).toEqual(twice([false, false]))
})
