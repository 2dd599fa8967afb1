import { expect, test } from 'vitest'
import { Readiness } from './readiness.ts'

test.each([
  { results: [false], isReady: false },
  { results: [false, true], isReady: true },
  { results: [true, false, false], isReady: true },
  { results: [true, false, false, false], isReady: false },
  { results: [true, false, false, true, false], isReady: true },
])('with a failure threshold of 3, the probes $results leave isReady $isReady', ({ results, isReady }) => {
  const readiness = new Readiness(3)

  for (const hasPassed of results) readiness.record(hasPassed)

  expect(readiness.isReady).toBe(isReady)
})
