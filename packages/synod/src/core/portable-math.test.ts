import { describe, expect, test } from 'vitest'
import { exp, ln, lnErfc } from './portable-math.ts'

// Goal: the portable functions, which the φ accrual failure detector uses, are accurate. Method: compare them with
// JavaScript's own, and with tables of erfc (Abramowitz and Stegun 7.1, and mpmath beyond that).

/** Arguments from about -27 to 27, most of which are not round numbers. */
const spread = Array.from({ length: 400 }, (_, i) => (i - 200) / 7.3)

describe('elementary functions', () => {
  test('agree with Math to 13 decimal places', () => {
    for (const x of spread) {
      expect(exp(x) / Math.exp(x)).toBeCloseTo(1, 13)
      if (x > 0) expect(ln(x)).toBeCloseTo(Math.log(x), 13)
    }
  })

  test('exp is exact at 0, underflows, overflows, and passes NaN on', () => {
    expect(exp(0)).toBe(1)
    expect(exp(-800)).toBe(0)
    expect(exp(800)).toBe(Infinity)
    expect(exp(NaN)).toBe(NaN)
  })

  test('ln is exact at 1, and right at the ends of its domain', () => {
    expect(ln(1)).toBe(0)
    expect(ln(-1)).toBe(NaN)
    expect(ln(0)).toBe(-Infinity)
    expect(ln(Number.MIN_VALUE)).toBeCloseTo(Math.log(Number.MIN_VALUE), 10)
    expect(ln(Infinity)).toBe(Infinity)
  })

  test.each([
    { x: 0, erfc: 1 },
    { x: 0.5, erfc: 0.4795001221869535 },
    { x: 1, erfc: 0.15729920705028513 },
    { x: 1.99, erfc: 0.004888586800383003 },
    { x: 2, erfc: 0.004677734981047266 },
    { x: 3, erfc: 2.209049699858544e-5 },
    { x: 5, erfc: 1.5374597944280349e-12 },
    { x: 10, erfc: 2.088487583762545e-45 },
  ])('erfc($x)', ({ x, erfc }) => {
    expect(exp(lnErfc(x)) / erfc).toBeCloseTo(1, 11)
  })

  test('lnErfc stays finite where erfc underflows', () => {
    // ln(e^(−x²) / (x√π)) to the first order
    expect(lnErfc(100)).toBeCloseTo(-10_000 - Math.log(100 * Math.sqrt(Math.PI)), 3)
  })
})
