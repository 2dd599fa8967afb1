import { expect, test } from 'vitest'
import { roundLength } from './timing.ts'

// Goal: pitfall J12: if the bounds hold, no message is late, and no shorter round would do. Method: an independent
// calculation of the worst case, in which the sender starts last with the slowest clock, and the receiver starts first
// with the fastest.

/** How long after the end of this round a message arrives, in the worst case. */
function lateness(length: number, round: number, delay: number, drift: number): number {
  const senderStarts = delay
  const sent = senderStarts + ((round - 1) * length) / (1 - drift)
  const arrives = sent + delay
  const receiverEndsRound = (round * length) / (1 + drift)
  return arrives - receiverEndsRound
}

test.each([
  [1, 200, 0],
  [2, 200, 0.001],
  [5, 50, 0.01],
  [8, 1000, 0.05],
])(
  'the round is just long enough for %i rounds, delays up to %i ms and clock drift %f',
  (rounds, delayMax, driftMax) => {
    const length = roundLength({ delayMax, driftMax }, rounds)

    for (let round = 1; round <= rounds; round++)
      expect(lateness(length, round, delayMax, driftMax)).toBeLessThanOrEqual(1e-6)
    expect(lateness(0.999 * length, rounds, delayMax, driftMax)).toBeGreaterThan(0)
  },
)

test('excessive drift and a zero delay bound are rejected', () => {
  expect(() => roundLength({ delayMax: 200, driftMax: 0.1 }, 6)).toThrow('driftMax must be at least 0 and below 1/11')
  expect(() => roundLength({ delayMax: 0, driftMax: 0 }, 1)).toThrow('delayMax must be positive')
})
