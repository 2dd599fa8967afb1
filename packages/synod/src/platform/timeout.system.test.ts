import { Socket } from 'node:net'
import { afterEach, beforeEach, expect, test, vi } from 'vitest'
import { limitIdleTime, longestDelay, startInterval, startTimeout } from './timeout.ts'

// Goal: a timeout beyond the limit of Node.js's timers (`longestDelay`) fires on time, and never immediately, as it
// would with `setTimeout`. Method: a fake clock.

beforeEach(() => void vi.useFakeTimers())
afterEach(() => void vi.useRealTimers())

test.each([100, longestDelay, longestDelay + 1, 10 * longestDelay])('a delay of %d ms fires on time', (delay) => {
  const fired = vi.fn<() => void>()
  startTimeout(fired, delay)

  // A long delay is split into parts, at most ten here. Each is rounded down to whole milliseconds, so the timeout may
  // fire almost 10 ms early.
  vi.advanceTimersByTime(delay - 10)
  expect(fired).not.toHaveBeenCalled()

  vi.advanceTimersByTime(10)
  expect(fired).toHaveBeenCalledTimes(1)
})

test('an infinite delay never fires, and can be cleared', () => {
  const fired = vi.fn<() => void>()
  const timer = startTimeout(fired, Infinity)

  vi.advanceTimersByTime(5 * longestDelay)
  expect(fired).not.toHaveBeenCalled()
  expect(vi.getTimerCount()).toBe(1)

  clearTimeout(timer)
  expect(vi.getTimerCount()).toBe(0)
})

test('real timers accept the longest delay, and an infinite one', async () => {
  vi.useRealTimers()
  const fired = vi.fn<() => void>()
  const timers = [longestDelay, longestDelay + 1, Infinity].map((delay) => startTimeout(fired, delay))

  await new Promise((resolve) => setTimeout(resolve, 20))
  for (const timer of timers) clearTimeout(timer)

  expect(fired).not.toHaveBeenCalled()
})

test.each([longestDelay + 1, Infinity])('an interval of %d ms does not fire immediately', (period) => {
  const fired = vi.fn<() => void>()
  const timer = startInterval(fired, period)

  vi.advanceTimersByTime(1_000)
  expect(fired).not.toHaveBeenCalled()

  // The period is clamped to `longestDelay`, so stop one millisecond before that.
  vi.advanceTimersByTime(longestDelay - 1_000 - 1)
  expect(fired).not.toHaveBeenCalled()
  clearInterval(timer)
})

test('a socket accepts any idle timeout, including an infinite one', () => {
  const socket = new Socket()

  const limits = [0, 100, longestDelay + 1, Infinity].map((delay) => {
    limitIdleTime(socket, delay)
    return socket.timeout
  })

  // A timeout of 0 is none at all.
  expect(limits).toEqual([0, 100, longestDelay, 0])
  socket.destroy()
})
