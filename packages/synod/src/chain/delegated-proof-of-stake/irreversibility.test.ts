import { describe, expect, test } from 'vitest'
import { present, seeded } from '../../core/index.ts'
import { producersSplit, type SplitFlaws } from '../../lab/delegated-proof-of-stake/split.ts'
import { agreementAfter, confirmableFrom, firstAgreement, producersNeeded, type Agreement } from './irreversibility.ts'

// Goal: the finality rules of delegated proof of stake work in isolation. Method: apply blocks by hand.
//
// The k producers take turns to make blocks. With each block, its producer _confirms_ all heights from `confirmsFrom`
// up to that block. A quorum is more than two thirds of the producers. A block becomes final in two stages. It is
// _proposed_ once a quorum has confirmed it, and _irreversible_ once a quorum has built on a chain in which it is
// proposed. An `Agreement` records both heights for a chain. Pitfalls are listed by number in verify/pitfalls.md.

function names(count: number): string[] {
  return Array.from({ length: count }, (_, i) => `producer ${i}`)
}

/** Adds a block in which the producer confirms every height since its own previous block. */
function afterHonestBlock(agreement: Agreement, producer: string, producers: readonly string[]): Agreement {
  const confirmsFrom = confirmableFrom(agreement.last[producer]?.height ?? 0)
  return present(agreementAfter(agreement, { producer, confirmsFrom }, producers), 'the block is valid')
}

describe('irreversibility', () => {
  // A block is proposed after ⌊2k/3⌋ turns, and irreversible after another ⌊2k/3⌋.
  test.each([
    { count: 3, lag: 2 },
    { count: 4, lag: 2 },
    { count: 21, lag: 14 },
  ])('with $count producers, each of the two stages takes $lag turns', ({ count, lag }) => {
    const producers = names(count)
    let agreement: Agreement = firstAgreement

    for (let height = 1; height <= 5 * count; height++) {
      agreement = afterHonestBlock(agreement, producers[height % count] ?? '', producers)

      expect(agreement.proposed).toBe(Math.max(0, height - lag))
      expect(agreement.irreversible).toBe(Math.max(0, height - 2 * lag))
    }
  })

  test('pitfall N21: with three producers, all three must confirm', () => {
    expect(producersNeeded(1)).toBe(1)
    expect(producersNeeded(3)).toBe(3)
    expect(producersNeeded(4)).toBe(3)
    expect(producersNeeded(21)).toBe(15)
  })

  test('pitfall N20: a block that confirms a height again is invalid', () => {
    const producers = names(4)
    const producer = 'producer 1'
    const afterHeight1 = afterHonestBlock(firstAgreement, producer, producers)

    expect(agreementAfter(afterHeight1, { producer, confirmsFrom: 1 }, producers)).toBe(undefined)
    expect(agreementAfter(afterHeight1, { producer, confirmsFrom: 2 }, producers)).toBeDefined()
  })

  test('without a quorum, few confirmations are stored, yet a returning producer gets the highest block proposed', () => {
    const producers = ['a', 'b', 'c', 'd']
    let agreement = firstAgreement
    const extend = (producer: string): void => {
      agreement = afterHonestBlock(agreement, producer, producers)
    }

    // Only a and b produce, and then b alone, so no block gets the three confirmations that it needs. `confirmations`
    // tallies who has confirmed each waiting block, but must not grow to a thousand entries.
    for (let i = 0; i < 500; i++) extend(i % 2 === 0 ? 'a' : 'b')
    for (let i = 0; i < 500; i++) extend('b')
    expect(agreement.confirmations.length).toBeLessThan(40)

    // The last block of a has the height 499, so that is the highest one that a, b and c have all confirmed.
    extend('c')
    expect(agreement.proposed).toBe(499)
  })
})

// `producersSplit` simulates honest producers whose messages are delayed, and returns whether two conflicting branches
// became irreversible. Its first argument weakens the rules. Each row has a seed with which the weakened rules fail.
// These seeds were found by searching several thousand.
test.each<{ rules: string; flaws: SplitFlaws; seed: number }>([
  { rules: 'one stage, with repeated confirmations', flaws: { oneStage: true, confirmsAgain: true }, seed: 12 },
  { rules: 'one stage', flaws: { oneStage: true }, seed: 303 },
  { rules: 'two stages, with repeated confirmations', flaws: { confirmsAgain: true }, seed: 1322 },
])('pitfall N19: $rules: two branches become irreversible', ({ flaws, seed }) => {
  expect(producersSplit(flaws, seeded(seed))).toBe(true)
  expect(producersSplit({}, seeded(seed))).toBe(false)
})
