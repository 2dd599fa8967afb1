import { expect, test } from 'vitest'
import { mostWork } from './most-work.ts'

test('pitfall M1: the branch with the most work wins, not the longest', () => {
  // The two amounts of work are too close for floating-point numbers to tell apart.
  const long = { arrival: 5, height: 5, work: 5n * 2n ** 60n }
  const short = { arrival: 9, height: 2, work: 5n * 2n ** 60n + 1n }

  expect(mostWork(long, short)).toBe(short)
})

test('pitfall M2: the first branch seen wins a tie, in either order of comparison', () => {
  const first = { arrival: 1, work: 7n }
  const second = { arrival: 2, work: 7n }

  expect(mostWork(first, second)).toBe(first)
  expect(mostWork(second, first)).toBe(first)
})
