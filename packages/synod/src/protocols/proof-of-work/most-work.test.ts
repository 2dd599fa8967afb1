import { expect, test } from 'vitest'
import { mostWork } from './most-work.ts'

test('pitfall M1: the branch with the most work wins, not the longest', () => {
  const [long, short] = [
    { arrival: 5, height: 5, work: 5n * 2n ** 60n },
    { arrival: 9, height: 2, work: 5n * 2n ** 60n + 1n },
  ]
  expect(mostWork(long, short)).toBe(short)
})

test('pitfall M2: the first branch seen wins a tie, in either order of comparison', () => {
  const [first, second] = [
    { arrival: 1, work: 7n },
    { arrival: 2, work: 7n },
  ]
  expect(mostWork(first, second)).toBe(first)
  expect(mostWork(second, first)).toBe(first)
})
