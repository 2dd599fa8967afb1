import { expect, test } from 'vitest'
import { median } from './median.ts'

test('the median is the middle value, the mean of the two middle values for an even count, and NaN for none', () => {
  expect([median([3, 1, 2]), median([4, 1, 2, 3]), median([])]).toEqual([2, 2.5, Number.NaN])
})
