import { expect, test } from 'vitest'
import { growthPercent } from './heap-growth.ts'

// `growthPercent` takes the milliseconds between the last two full garbage collections, and the live size of the heap.
// It returns by how many percent the heap may grow before the next one: usually 200, but by 96 MiB if that is more and
// the collections are less than 2 s apart.

const mebibyte = 2 ** 20
const frequentMs = 300
const rareMs = 10_000

test('a small heap may grow further while full collections are frequent', () => {
  expect(growthPercent(frequentMs, 16 * mebibyte)).toBe(600)
})

test('a heap that is large, or is rarely collected, gets no more memory', () => {
  expect(growthPercent(frequentMs, 500 * mebibyte)).toBe(200)
  expect(growthPercent(rareMs, 16 * mebibyte)).toBe(200)
})
