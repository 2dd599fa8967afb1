import { assert } from './assert.ts'

// Mathematical functions that give the same result in every JavaScript engine, so that a simulation can be replayed
// anywhere. ECMAScript leaves `Math.exp` and `Math.log` to the implementation, and two engines may differ in the last
// bit. The functions here use only sums, products and quotients, which are specified exactly. Their results are within
// a few units in the last place of the exact value.

/** The true ln 2 minus `Math.LN2`. Multiplying `Math.LN2` magnifies this error, so such products are corrected. */
const ln2RoundingError = 2.319046813846299e-17
const sqrtPi = 1.772453850905516
/** Above this argument, e^x is too large for a number. */
const expArgumentMax = 709.782712893384
/** Below this argument, e^x rounds to 0. */
const expArgumentMin = -745.1332191019411

/** e to the power of x. */
export function exp(x: number): number {
  if (Number.isNaN(x)) return x
  if (x > expArgumentMax) return Infinity
  if (x < expArgumentMin) return 0

  // Split x into exponent · ln 2 + rest, so that e^x = 2^exponent · e^rest.
  const exponent = Math.round(x / Math.LN2)
  const rest = x - exponent * Math.LN2 - exponent * ln2RoundingError

  // The Taylor series e^rest = 1 + rest/1 · (1 + rest/2 · (1 + …)), evaluated from the inside out. Since |rest| < 0.35,
  // seventeen terms are enough for the last bit.
  let sum = 1
  for (let n = 17; n > 0; n--) sum = 1 + (sum * rest) / n
  return timesPowerOfTwo(sum, exponent)
}

/** The natural logarithm: NaN below zero. */
export function ln(x: number): number {
  if (Number.isNaN(x) || x < 0) return NaN
  if (x === 0) return -Infinity
  if (x === Infinity) return x

  // Split x into mantissa · 2^exponent, with a mantissa near 1, so that ln x = exponent · ln 2 + ln mantissa.
  let mantissa = x
  let exponent = 0
  for (; mantissa > Math.SQRT2; mantissa /= 2) exponent++
  for (; mantissa < Math.SQRT1_2; mantissa *= 2) exponent--

  // With q = (mantissa − 1) / (mantissa + 1), ln mantissa = 2q · (1 + q²/3 + q⁴/5 + …). Since |q| < 0.172, the terms up
  // to q²²/23 are enough.
  const quotient = (mantissa - 1) / (mantissa + 1)
  const square = quotient * quotient
  let sum = 0
  for (let n = 23; n > 0; n -= 2) sum = sum * square + 1 / n
  return exponent * Math.LN2 + (2 * quotient * sum + exponent * ln2RoundingError)
}

/**
 * Returns ln(erfc(x)) for x ≥ 0, where erfc(x) = 1 − erf(x) is the complementary error function. The result is finite
 * even where erfc(x) itself would round to 0.
 */
export function lnErfc(x: number): number {
  assert(x >= 0, 'lnErfc is for what is not negative')
  if (x < 2) return ln(1 - erfOfSmall(x))

  // Here erf(x) is so close to 1 that the subtraction would lose digits.
  return ln(scaledErfc(x)) - x * x
}

/**
 * Computes erf(x) = 2/√π · e^(−x²) · (x + 2x³/3 + 4x⁵/(3·5) + …). All terms are positive, so no digits cancel. The sum
 * ends when a term is too small to change it.
 */
function erfOfSmall(x: number): number {
  let term = x
  let sum = x
  for (let n = 1; term > sum * 1e-17; n++) {
    term *= (2 * x * x) / (2 * n + 1)
    sum += term
  }
  return (2 / sqrtPi) * exp(-x * x) * sum
}

/**
 * Computes e^(x²) · erfc(x) with Laplace's continued fraction, 1/√π / (x + (1/2) / (x + (2/2) / (x + (3/2) / …))). The
 * fraction is cut off after 120 levels, and evaluated from the inside out.
 */
function scaledErfc(x: number): number {
  let fraction = x
  for (let n = 120; n > 0; n--) fraction = x + n / 2 / fraction
  return 1 / (sqrtPi * fraction)
}

/** Returns value · 2^exponent. It works step by step, because 2^exponent alone could overflow or round to 0. */
function timesPowerOfTwo(value: number, exponent: number): number {
  let result = value
  let left = exponent
  for (; left > 0; left--) result *= 2
  for (; left < 0; left++) result /= 2
  return result
}
