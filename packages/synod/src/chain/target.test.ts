import fc from 'fast-check'
import { describe, expect, test } from 'vitest'
import { bitsOf, nextTarget, targetOf, workOf } from './target.ts'

// A block is valid only if its hash does not exceed the _target_. A header stores the target in a compact form, `bits`,
// with one byte of exponent and three of signed mantissa. A target's _work_ is how many hashes it takes on average.
//
// Goal: targets and work match Bitcoin's exactly. Method: values from mainnet, and edge cases of the compact encoding.

/** The highest, and so the easiest, target that mainnet allows. */
const limit = 0xffffn << 208n
/** The intended length of a difficulty period, in seconds. */
const twoWeeks = 1_209_600

describe('pitfall M3: the compact form of a target', () => {
  test.each([
    { bits: 0x1d00ffff, target: limit },
    { bits: 0x1b0404cb, target: 0x404cbn << 192n },
    { bits: 0x207fffff, target: 0x7fffffn << 232n },
    { bits: 0x01120000, target: 0x12n },
    { bits: 0x02123400, target: 0x1234n },
    { bits: 0x03123456, target: 0x123456n },
    { bits: 0x05009234, target: 0x92340000n },
  ])('$bits decodes to its target and encodes back', ({ bits, target }) => {
    expect(targetOf(bits)).toBe(target)
    expect(bitsOf(target)).toBe(bits)
  })

  test.each([
    { name: 'zero', bits: 0 },
    { name: 'a zero mantissa with a nonzero exponent', bits: 0x20000000 },
    { name: 'a mantissa that is shifted out entirely', bits: 0x01003456 },
    { name: 'a negative number', bits: 0x04923456 },
    { name: 'more than 256 bits', bits: 0x23000001 },
    { name: 'a mantissa that overflows 256 bits', bits: 0x21010000 },
    { name: 'the largest encoding', bits: 0xffffffff },
  ])('$name is not a valid target', ({ bits }) => {
    expect(targetOf(bits)).toBeUndefined()
  })

  test('keeps at least 16 bits of every target, rounded down', () => {
    fc.assert(
      fc.property(fc.bigInt(1n, (1n << 256n) - 1n), (target) => {
        const rounded = targetOf(bitsOf(target)) ?? 0n
        const droppableBits = BigInt(Math.max(0, target.toString(2).length - 16))
        return rounded <= target && (target - rounded) >> droppableBits === 0n
      }),
    )
  })
})

test('pitfall M1: work is exact beyond double precision', () => {
  expect(workOf(limit)).toBe(4_295_032_833n)
  expect(workOf(0x404cbn << 192n)).toBe(70_040_908_352_512n)
  expect(workOf(0x7fffffn << 232n)).toBe(2n)
  expect(workOf(1n) + workOf((1n << 256n) - 1n)).toBe((1n << 255n) + 1n)
})

describe('pitfall M4: the next target', () => {
  // Mainnet difficulty periods that end at these heights, with their first and last timestamps and the next target.
  test.each([
    { height: 32_255, bits: 0x1d00ffff, first: 1_261_130_161, last: 1_262_152_739, next: 0x1d00d86a },
    { height: 2015, bits: 0x1d00ffff, first: 1_231_006_505, last: 1_233_061_996, next: 0x1d00ffff },
    { height: 68_543, bits: 0x1c05a3f4, first: 1_279_008_237, last: 1_279_297_671, next: 0x1c0168fd },
    { height: 46_367, bits: 0x1c387f6f, first: 1_263_163_443, last: 1_269_211_443, next: 0x1d00e1fd },
  ])('after block $height', ({ bits, first, last, next }) => {
    const target = targetOf(bits) ?? 0n
    expect(bitsOf(nextTarget({ target, elapsed: last - first, timespan: twoWeeks, limit }))).toBe(next)
  })

  test('stays positive when the elapsed time is negative', () => {
    // A target falls to no less than a quarter in one period.
    expect(nextTarget({ target: 400n, elapsed: -1000, timespan: 100, limit: 1000n })).toBe(100n)
  })
})
