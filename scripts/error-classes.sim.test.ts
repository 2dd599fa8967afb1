import { join } from 'node:path'
import { pathToFileURL } from 'node:url'
import { expect, test } from 'vitest'
import { importSecondCopy } from '../packages/synod/test/fixtures/second-copy.ts'
import { entryPointsOf } from './api/surface.ts'

// Goal: `instanceof` works for every exported error class, even if a bundler has included the library twice. Method:
// load all entry points twice, and test each class against the instances of each other one. If this fails for a new
// class, call `recognizeInAllCopies` in it.

type ErrorClass = new (...parameters: never[]) => Error
type Exports = Readonly<Record<string, unknown>>

const entryFiles = ['synod', 'client', 'server']
  .flatMap((name) => entryPointsOf(join(import.meta.dirname, '../packages', name)))
  // Jest's setup file exports nothing, and importing it changes `node:crypto`.
  .filter(({ file }) => file !== 'jest')
  .map(({ folder, file }) => pathToFileURL(join(folder, 'src/api', `${file}.ts`)))

function isErrorClass(value: unknown): value is ErrorClass {
  return typeof value === 'function' && Object.prototype.isPrototypeOf.call(Error, value)
}

/** Maps each exported error class to the same class in the second copy. */
const copies = new Map<ErrorClass, ErrorClass>()
for (const file of entryFiles) {
  const own = (await import(file.href)) as Exports
  for (const [name, value] of Object.entries(own)) {
    if (!isErrorClass(value)) continue

    const copied = await importSecondCopy<Exports>(file)
    copies.set(value, copied[name] as ErrorClass)
  }
}
const classes = Array.from(copies, ([own, copy]) => ({ name: own.name, own, copy }))

/** The constructors take different arguments, and `instanceof` does not depend on them. */
const instanceOf = (errorClass: ErrorClass): object => Object.create(errorClass.prototype as object) as object

test('the error classes of all packages are found, in two copies', () => {
  expect(classes.map(({ name }) => name)).toEqual(expect.arrayContaining(['Rejected', 'LeaseLost', 'StartFailed']))
  expect(classes.filter(({ own, copy }) => own === copy)).toEqual([])
})

test.each(classes)("$name accepts the other copy's errors exactly where it accepts its own copy's", ({ own }) => {
  const related = classes.filter((other) => Object.prototype.isPrototypeOf.call(own.prototype, instanceOf(other.own)))

  expect(classes.filter(({ copy }) => instanceOf(copy) instanceof own)).toEqual(related)
  expect(classes.filter((other) => instanceOf(other.own) instanceof own)).toEqual(related)

  const others: unknown[] = [undefined, null, 'text', new Error('plain'), Object.create(null), own.prototype]
  expect(others.filter((value) => value instanceof own)).toEqual([])
})

test.each(classes)("a user's subclass of $name accepts only its own instances", ({ own, copy }) => {
  class Mine extends own {}
  class Theirs extends own {}
  const mine = instanceOf(Mine)

  expect([Mine, Theirs, own, copy].map((tested) => mine instanceof tested)).toEqual([true, false, true, true])
  expect(instanceOf(own) instanceof Mine).toBe(false)
})
