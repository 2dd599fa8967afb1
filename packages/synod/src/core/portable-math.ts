import { assert } from './assert.ts'

/**
 * Elementary functions that use only sums, products and quotients. ECMAScript leaves `Math.exp` and `Math.log`
 * to the implementation, and two engines may differ in the last bit. These give the same result everywhere, within a
 * few units in the last place of the exact value.
 */

/** The part of ln 2 that `Math.LN2` cannot hold. With it, multiples of ln 2 are exact to their last digits. */
const ln2Rest = 2.319046813846299e-17
const sqrtPi = 1.772453850905516
/** Beyond these arguments, `exp` overflows or underflows. */
const expArgumentMax = 709.782712893384
const expArgumentMin = -745.1332191019411

/** e to the power of x. */
export function exp(x: number): number {
  if (Number.isNaN(x)) return x
  if (x > expArgumentMax) return Infinity
  if (x < expArgumentMin) return 0

  // Split x into twos · ln 2 + rest, so that e^x = 2^twos · e^rest.
  const twos = Math.round(x / Math.LN2)
  const rest = x - twos * Math.LN2 - twos * ln2Rest

  // The Taylor series of e^rest. |rest| < 0.35, so seventeen terms are enough for the last bit.
  let sum = 1
  for (let n = 17; n > 0; n--) sum = 1 + (sum * rest) / n
  return scaled(sum, twos)
}

/** The natural logarithm: NaN below zero. */
export function ln(x: number): number {
  if (Number.isNaN(x) || x < 0) return NaN
  if (x === 0) return -Infinity
  if (x === Infinity) return x

  // Split x into mantissa · 2^twos, with a mantissa near 1.
  let mantissa = x
  let twos = 0
  for (; mantissa > Math.SQRT2; mantissa /= 2) twos++
  for (; mantissa < Math.SQRT1_2; mantissa *= 2) twos--

  // ln m = 2 artanh((m − 1) / (m + 1)), and the quotient is below 0.172.
  const quotient = (mantissa - 1) / (mantissa + 1)
  const square = quotient * quotient
  let sum = 0
  for (let n = 23; n > 0; n -= 2) sum = sum * square + 1 / n
  return twos * Math.LN2 + (2 * quotient * sum + twos * ln2Rest)
}

/** The logarithm of the complementary error function, for x ≥ 0. It stays finite where erfc itself would underflow. */
export function lnErfc(x: number): number {
  assert(x >= 0, 'lnErfc is for what is not negative')
  return x < 2 ? ln(1 - erfOfSmall(x)) : ln(scaledErfc(x)) - x * x
}

/** erf by its series of terms of one sign: 2/√π · e^(−x²) · Σ 2ⁿ x^(2n+1) / (2n+1)!! */
function erfOfSmall(x: number): number {
  let term = x
  let sum = x
  for (let n = 1; term > sum * 1e-17; n++) {
    term *= (2 * x * x) / (2 * n + 1)
    sum += term
  }
  return (2 / sqrtPi) * exp(-x * x) * sum
}

/** e^(x²) · erfc(x) by Laplace's continued fraction, evaluated from its 120th level outward. */
function scaledErfc(x: number): number {
  let fraction = x
  for (let n = 120; n > 0; n--) fraction = x + n / 2 / fraction
  return 1 / (sqrtPi * fraction)
}

/** value · 2^twos, without leaving the range of numbers on the way. */
function scaled(value: number, twos: number): number {
  let result = value
  let left = twos
  for (; left > 0; left--) result *= 2
  for (; left < 0; left++) result /= 2
  return result
}
