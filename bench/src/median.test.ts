import { expect, test } from 'vitest'
import { median } from './median.ts'

test('the median of an even count is the mean of the two middle values', () => {
  expect([median([3, 1, 2]), median([4, 1, 2, 3]), median([])]).toEqual([2, 2.5, Number.NaN])
})
