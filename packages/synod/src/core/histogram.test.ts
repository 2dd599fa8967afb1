import { expect, test } from 'vitest'
import { doublingBounds, Histogram } from './histogram.ts'

test('each value is counted in the first bucket whose bound it does not exceed', () => {
  const histogram = new Histogram([1, 2, 4])

  for (const value of [0, 1, 1.5, 2, 3, 4, 5, 1000]) histogram.record(value)

  // The fourth bucket has the values above the highest bound.
  expect([...histogram.counts]).toEqual([2, 2, 2, 2])
  expect(histogram.sum).toBe(1016.5)
})

test('doublingBounds returns bounds that each double the previous one', () => {
  expect(doublingBounds(0.001, 4)).toEqual([0.001, 0.002, 0.004, 0.008])
})

test('two histograms are added bucket by bucket', () => {
  const total = new Histogram([1, 2])
  const other = new Histogram([1, 2])
  for (const value of [0.5, 3]) total.record(value)
  for (const value of [0.5, 1.5]) other.record(value)

  total.add(other)

  expect([...total.counts]).toEqual([2, 1, 1])
  expect(total.sum).toBe(5.5)
})
