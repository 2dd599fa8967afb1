import { describe, expect, test } from 'vitest'
import { present, seeded } from '../../core/index.ts'
import { producersSplit, type SplitFlaws } from '../../lab/delegated-proof-of-stake/split.ts'
import {
  agreementAfter,
  confirmableFrom,
  firstAgreement,
  producersNeeded,
  type Agreement,
  type ProducedBlock,
} from './irreversibility.ts'
import { longestAboveIrreversible } from './longest-chain.ts'

// Goal: the finality and fork choice rules of delegated proof of stake work in isolation. Method: apply blocks by hand.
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
    [3, 2],
    [4, 2],
    [21, 14],
  ])('with %d producers, each of the two stages takes %d turns', (count, lag) => {
    const producers = names(count)
    let agreement: Agreement = firstAgreement

    for (let height = 1; height <= 5 * count; height++) {
      agreement = afterHonestBlock(agreement, producers[height % count] ?? '', producers)

      expect(agreement.proposed).toBe(Math.max(0, height - lag))
      expect(agreement.irreversible).toBe(Math.max(0, height - 2 * lag))
    }
  })

  test('pitfall N21: with three producers, all three must confirm', () => {
    expect([1, 3, 4, 21].map(producersNeeded)).toEqual([1, 3, 3, 15])
  })

  test('pitfall N20: a block that confirms a height again is invalid', () => {
    const producers = names(4)
    const first = agreementAfter(firstAgreement, { producer: 'producer 1', confirmsFrom: 1 }, producers)
    const again: ProducedBlock = { producer: 'producer 1', confirmsFrom: 1 }

    expect(agreementAfter(present(first, 'valid'), again, producers)).toBe(undefined)
    expect(agreementAfter(present(first, 'valid'), { ...again, confirmsFrom: 2 }, producers)).toBeDefined()
  })

  test('the tallies stay few without a quorum, and the returning producer completes the highest one', () => {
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

test('the longest branch above the last irreversible block wins, and the first one seen wins a tie', () => {
  // Two branches grow from the genesis block g: g-a-d and g-b-c-e. The second argument below is the irreversible block.
  const blocks = [
    { id: 'a', parent: 'g', height: 1, arrival: 1 },
    { id: 'b', parent: 'g', height: 1, arrival: 2 },
    { id: 'c', parent: 'b', height: 2, arrival: 3 },
    { id: 'd', parent: 'a', height: 2, arrival: 4 },
    { id: 'e', parent: 'c', height: 3, arrival: 5 },
  ]

  expect(longestAboveIrreversible(blocks, 'g')).toBe('e')
  expect(longestAboveIrreversible(blocks.slice(0, 4), 'g')).toBe('c')
  expect(longestAboveIrreversible(blocks, 'a')).toBe('d')
  expect(longestAboveIrreversible(blocks, 'e')).toBe('e')
})

// `producersSplit` simulates honest producers whose messages are delayed, and returns whether two conflicting branches
// became irreversible. Its first argument weakens the rules. Each row has a seed with which the weakened rules fail.
// These seeds were found by searching several thousand.
const counterexamples: readonly [string, SplitFlaws, number][] = [
  ['one stage, with repeated confirmations', { oneStage: true, confirmsAgain: true }, 12],
  ['one stage', { oneStage: true }, 303],
  ['two stages, with repeated confirmations', { confirmsAgain: true }, 1322],
]

test.each(counterexamples)('pitfall N19: %s: two branches become irreversible', (_, flaws, seed) => {
  expect(producersSplit(flaws, seeded(seed))).toBe(true)
  expect(producersSplit({}, seeded(seed))).toBe(false)
})
