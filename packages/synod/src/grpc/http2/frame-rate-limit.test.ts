import { expect, test } from 'vitest'
import { FrameKind, FrameRateLimit } from './frame-rate-limit.ts'
import { defaultLimits } from '../limits.ts'

// A peer may send only a limited number of control frames in each period of one second. Every response that it gets
// raises that limit. All times are in milliseconds.

/**
 * Sends control frames at the time `now` until the limit is exceeded, and returns how many were accepted. `sentBytes`
 * is the total size of the long responses that the peer has been sent.
 */
function countAccepted(limit: FrameRateLimit, now: number, sentBytes = 0): number {
  let count = 0
  expect(() => {
    for (; count < 10_000; count++) limit.count(FrameKind.control, now, sentBytes)
  }).toThrow('too many control frames')
  return count
}

const openedAt = 0
const rates = { ...defaultLimits, controlFramesPerSecondMax: 10 }
/** The rate of 10, and 4 more control frames for each of 100 responses. */
const withAllowance = 10 + 4 * 100

test('responses earn an allowance for the next period too, and no longer', () => {
  const limit = new FrameRateLimit(rates, openedAt)
  for (let i = 0; i < 100; i++) limit.requestAnswered()

  const inSecondPeriod = 1500
  const inThirdPeriod = 3000
  expect(countAccepted(limit, inSecondPeriod)).toBe(withAllowance)
  expect(countAccepted(limit, inThirdPeriod)).toBe(rates.controlFramesPerSecondMax)
})

test('a long response earns an allowance for the window updates that it causes', () => {
  const limit = new FrameRateLimit(rates, openedAt)
  // Each 16 KiB count as one response.
  const sentBytes = 100 * 16_384

  expect(countAccepted(limit, openedAt + 1, sentBytes)).toBe(withAllowance)
})
