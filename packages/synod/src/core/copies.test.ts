import { expect, test } from 'vitest'
import { recognizeInAllCopies, sharedWeakMap } from './copies.ts'

// scripts/error-classes.sim.test.ts checks the real classes in two real copies.

/** Each call stands for one copy of the library. */
function defineSample(): new () => Error {
  return class Sample extends Error {
    static {
      recognizeInAllCopies(this, 'Sample')
    }
  }
}

test("a class accepts another copy's instances, and a subclass only its own", () => {
  const Sample = defineSample()
  const Copy = defineSample()
  class Subclass extends Sample {}

  expect(new Copy() instanceof Sample).toBe(true)
  expect(new Subclass() instanceof Copy).toBe(true)
  expect(new Sample() instanceof Subclass).toBe(false)
})

test('copies get the same map for a name', () => {
  expect(sharedWeakMap('sample')).toBe(sharedWeakMap('sample'))
})
