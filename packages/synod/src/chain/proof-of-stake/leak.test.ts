import { describe, expect, test } from 'vitest'
import { isSupermajority } from './finality.ts'
import { leakAfter, leakedStake } from './leak.ts'

// After `leakAfter` epochs without finality, absent validators begin to lose stake. A larger `quotient` slows the leak.
describe('the inactivity leak', () => {
  /** The number of leak epochs until the active validators hold two thirds of the stake. */
  const epochsUntilFinality = (absentPart: number, quotient: number): number => {
    let absent = absentPart
    for (let epoch = 1; ; epoch++) {
      absent = leakedStake(absent, leakAfter + epoch, quotient)
      if (isSupermajority(1 - absentPart, 1 - absentPart + absent)) return epoch
    }
  }

  // The absent stake shrinks to a fraction r of its size in √(2 · quotient · ln(1/r)) epochs. If half is absent, it
  // must shrink from 0.5 to 0.25 for the rest to hold two thirds. So r is 1/2, and a quotient of 100 gives 12 epochs.
  test.each([
    { absent: 0.5, quotient: 100, epochs: 12 },
    { absent: 0.5, quotient: 1000, epochs: 37 },
    { absent: 0.5, quotient: 10_000, epochs: 118 },
    { absent: 0.4, quotient: 10_000, epochs: 76 },
  ])('with $absent absent and a quotient of $quotient, finality returns after $epochs epochs', (row) => {
    const epochs = epochsUntilFinality(row.absent, row.quotient)

    expect(Math.abs(epochs - row.epochs)).toBeLessThanOrEqual(1)
  })

  test('pitfall N15: starts after four epochs', () => {
    const stake = 32
    const quotient = 100
    for (const epochsWithoutFinality of [1, 2, 3, 4])
      expect(leakedStake(stake, epochsWithoutFinality, quotient)).toBe(stake)

    // The fifth epoch costs one part in `quotient`.
    expect(leakedStake(stake, 5, quotient)).toBeCloseTo(stake * 0.99)
  })

  test('pitfall N15: lets both sides of a partition finalize separately', () => {
    // In an even partition, each side considers the other half inactive, so this one calculation holds for both. Each
    // finalizes its own branch after about 37 epochs, as in the table above. No validator votes twice, so none can be
    // slashed.
    const absentPart = 0.5
    expect(epochsUntilFinality(absentPart, 1000)).toBeLessThan(40)
  })
})
