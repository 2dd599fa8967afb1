import { expect, test } from 'vitest'
import { Schedule } from './schedule.ts'

test('the limit on events applies per instant, not per run', () => {
  // The schedule throws after 100,000 events at one instant. These are more than that, but 1 ms apart.
  const schedule = new Schedule()
  let left = 150_000
  const next = (): void => {
    left--
    if (left > 0) schedule.after(1, next)
  }

  next()
  while (schedule.step(Infinity)) continue

  expect(left).toBe(0)
})
