import { describe, expect, test } from 'vitest'
import { keepApart, roundsWithConfirmation } from '../../../lab/ben-or/common-coin-schedulers.ts'
import { mean } from '../../../lab/simulation/mean.ts'

// Goal: with a common coin, an adversary that knows only the past can keep Ben-Or's original algorithm from
// terminating. With a third exchange of messages in each round (the confirmation), the algorithm terminates in a
// constant expected number of rounds. Method: an adversarial scheduler for each variant.
//
// A coin is _common_ if it shows all nodes the same bit in a round. Without confirmation, the adversary sees p1 take
// the coin's value, and can then still steer p2 to the opposite one. `keepApart` does that in every round.

test.each([1, 2, 3])('without confirmation, two nodes disagree for 1,000 rounds (coin seed %i)', (seed) => {
  const rounds = keepApart(seed, 1000)

  expect(rounds).toHaveLength(1000)
  // `next` has each node's value for the next round. The adversary keeps p3 waiting, so p3 has none yet.
  for (const { coin, next } of rounds) expect(next).toEqual({ p1: coin, p2: 1 - coin, p3: undefined })
})

// Now the value that nodes may adopt is fixed before the toss, so the coin matches it with probability ½. A match
// takes two rounds on average. All nodes then have the same value, and decide in the next round.
//
// Of the n nodes, f may be faulty.
describe('with confirmation', () => {
  test.each([
    { n: 3, f: 1 },
    { n: 7, f: 3 },
    { n: 11, f: 5 },
  ])('n = $n, f = $f: the first decision comes in round 3 on average', ({ n, f }) => {
    const seeds = Array.from({ length: 300 }, (_, i) => i + 1)
    const rounds = seeds.map((seed) => roundsWithConfirmation(n, f, seed))

    // `margin` is half the width of the average's 99.9% confidence interval.
    const { average, margin } = mean(rounds)
    expect(Math.abs(average - 3)).toBeLessThan(margin)
    expect(margin).toBeLessThan(0.4)
  })
})
