import { expect, test } from 'vitest'
import { growthPercent } from './heap-growth.ts'

// `growthPercent` takes the milliseconds between the last two full garbage collections, and the live size of the heap.
// It returns by how many percent the heap may grow before the next one.

const mebibyte = 2 ** 20

test('a small heap may grow further while full collections are frequent', () => {
  expect(growthPercent(300, 16 * mebibyte)).toBe(600)
})

test('a heap that is large, or is rarely collected, gets no more memory', () => {
  expect(growthPercent(300, 500 * mebibyte)).toBe(200)
  expect(growthPercent(10_000, 16 * mebibyte)).toBe(200)
})
