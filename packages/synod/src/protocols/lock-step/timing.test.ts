import { expect, test } from 'vitest'
import { roundLength, type Timing } from './timing.ts'

// Goal: pitfall J12: if the bounds hold, no message is late, and no shorter round would do. Method: an independent
// calculation of the worst case, in which the sender starts last with the slowest clock, and the receiver starts first
// with the fastest.

/** How long after the end of this round a message arrives, in the worst case. */
function lateness({ delayMax, driftMax }: Timing, length: number, round: number): number {
  // A node starts when the first message of another one reaches it.
  const senderStarts = delayMax
  const sent = senderStarts + ((round - 1) * length) / (1 - driftMax)
  const arrives = sent + delayMax
  const receiverEndsRound = (round * length) / (1 + driftMax)
  return arrives - receiverEndsRound
}

test.each([
  { rounds: 1, delayMax: 200, driftMax: 0 },
  { rounds: 2, delayMax: 200, driftMax: 0.001 },
  { rounds: 5, delayMax: 50, driftMax: 0.01 },
  { rounds: 8, delayMax: 1000, driftMax: 0.05 },
])(
  'the round is just long enough for $rounds rounds, delays up to $delayMax ms and clock drift $driftMax',
  ({ rounds, ...timing }) => {
    const length = roundLength(timing, rounds)

    const roundingError = 1e-6
    for (let round = 1; round <= rounds; round++)
      expect(lateness(timing, length, round)).toBeLessThanOrEqual(roundingError)

    const slightlyShorter = 0.999 * length
    expect(lateness(timing, slightlyShorter, rounds)).toBeGreaterThan(0)
  },
)

test('excessive drift and a zero delay bound are rejected', () => {
  // From a drift of 1 / (2 × rounds − 1) on, no length is enough. With 6 rounds and a drift of 1/11, the slowest
  // clock begins round 6 just as the fastest one ends it.
  expect(() => roundLength({ delayMax: 200, driftMax: 0.1 }, 6)).toThrow('driftMax must be at least 0 and below 1/11')
  expect(() => roundLength({ delayMax: 0, driftMax: 0 }, 1)).toThrow('delayMax must be positive')
})
