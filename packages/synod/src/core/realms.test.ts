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
  { name: 'Map', builtin: Map },
  { name: 'Set', builtin: Set },
  { name: 'Date', builtin: Date },
  { name: 'Uint8Array', builtin: Uint8Array },
  { name: 'ArrayBuffer', builtin: ArrayBuffer },
  { name: 'Promise', builtin: Promise, parameters: '() => {}' },
  { name: 'SyntaxError', builtin: SyntaxError },
])('a $name of any realm is told from a subclass and from a namesake', ({ name, builtin, parameters = '' }) => {
  const cases = [
    { expression: `new ${name}(${parameters})`, instance: true, direct: true },
    { expression: `new (class extends ${name} {})(${parameters})`, instance: true, direct: false },
    { expression: `new (class ${name} {})()`, instance: false, direct: false },
    { expression: 'new WeakMap()', instance: false, direct: false },
  ]

  for (const { expression, instance, direct } of cases) {
    for (const value of inBothRealms(expression)) {
      expect(isInstance<unknown>(value, builtin), expression).toBe(instance)
      expect(isDirectInstance<unknown>(value, builtin), expression).toBe(direct)
    }
  }
})
