import { describe, expect, test } from 'vitest'
import { leaderOf } from './leader.ts'

// Goal: all nodes draw the same block proposer for a slot, with a probability in proportion to its stake.

describe('the leader of a slot', () => {
  const stakes = { a: 1, b: 2, c: 5, d: 0 }

  test('pitfall N16: does not depend on the order in which a node lists the validators', () => {
    const inAnotherOrder = { d: 0, c: 5, b: 2, a: 1 }
    for (let slot = 0; slot < 20; slot++)
      expect(leaderOf('seed', slot, inAnotherOrder)).toBe(leaderOf('seed', slot, stakes))
  })

  test('is drawn in proportion to stake', () => {
    const slotsLed: Record<string, number> = {}
    for (let slot = 0; slot < 2000; slot++) {
      const leader = leaderOf('seed', slot, stakes) ?? ''
      slotsLed[leader] = (slotsLed[leader] ?? 0) + 1
    }

    // The expected counts are 250, 500 and 1250. The tolerance is four standard deviations.
    expect(Object.keys(slotsLed).toSorted()).toEqual(['a', 'b', 'c'])
    expect(Math.abs((slotsLed['a'] ?? 0) - 250)).toBeLessThan(60)
    expect(Math.abs((slotsLed['c'] ?? 0) - 1250)).toBeLessThan(87)
  })
})
