// Closed formulas from the literature on proof of work, with which simulated attacks are compared.

import { assert } from '../core/index.ts'

/**
 * The attacker's strategy in a double spend. When two branches have equal work, nodes keep the one that they saw first,
 * so the attacker's branch must overtake the honest one (`get-ahead`). An attacker that mined a block before paying
 * (`one-block-in-advance`) needs only to match the honest miners' new blocks.
 */
export type DoubleSpend = 'get-ahead' | 'one-block-in-advance'

/**
 * Returns the probability that an attacker with this `share` of the hash rate (0 to 1) ever reverses a payment that has
 * `confirmations` confirmations. Meni Rosenfeld's "Analysis of hashrate-based double-spending" (2014) counts a tie as
 * success, which corresponds to `one-block-in-advance`.
 */
export function doubleSpendProbability(share: number, confirmations: number, attack: DoubleSpend): number {
  // As in the paper, q and p are the shares of the attacker and of the honest miners, and z is the confirmations.
  const q = share
  const p = 1 - share
  const z = confirmations
  assert(q >= 0 && z >= 0, 'the share and the number of confirmations must not be negative')
  if (q >= p) return 1

  // The attacker mines a secret branch while the honest miners add the z confirmations. To succeed, the secret branch
  // needs `needed` blocks, and one more for each further block that the honest miners find in the meantime.
  const needed = attack === 'get-ahead' ? z + 1 : z

  // Suppose that the attacker has k blocks when the payment has z confirmations. The chance of that is
  // C(k + z − 1, k) pᶻ qᵏ, which the loop computes from its value for the previous k. The attacker then lacks
  // `needed - k` blocks, and ever makes up for them with probability (q / p)^(needed − k). Add up the chances that it
  // never does.
  let chanceOfK = power(p, z)
  let chanceOfFailure = 0
  for (let k = 0; k < needed; k++) {
    chanceOfFailure += chanceOfK * (1 - power(q / p, needed - k))
    chanceOfK *= (q * (k + z)) / (k + 1)
  }
  return Math.max(0, 1 - chanceOfFailure)
}

/** The number of confirmations that brings the probability of a double spend below `risk`, or undefined if none. */
export function confirmationsBelow(risk: number, share: number, attack: DoubleSpend): number | undefined {
  assert(risk > 0, 'the risk must be positive, because a double spend is always possible')
  if (share >= 0.5) return undefined

  // Double the number until it is enough, and then bisect. The lower bound starts at -1, because 0 may be enough.
  let tooFew = -1
  let enough = 1
  while (doubleSpendProbability(share, enough, attack) >= risk) {
    tooFew = enough
    enough *= 2
  }

  while (enough - tooFew > 1) {
    const middle = Math.floor((tooFew + enough) / 2)
    if (doubleSpendProbability(share, middle, attack) >= risk) tooFew = middle
    else enough = middle
  }
  return enough
}

/**
 * The fraction of the chain's blocks that a selfish miner gets with this share of the hash rate (Ittay Eyal and Emin
 * Gün Sirer, "Majority is not enough", 2014, equation 8). `followed` is the paper's γ: the fraction of honest miners
 * that build on the selfish miner's block in a tie.
 */
export function selfishRevenue(share: number, followed: number): number {
  const alpha = share
  const gamma = followed
  const honest = 1 - alpha

  const numerator = alpha * honest * honest * (4 * alpha + gamma * (1 - 2 * alpha)) - alpha * alpha * alpha
  const denominator = 1 - alpha * (1 + (2 - alpha) * alpha)
  return numerator / denominator
}

/**
 * The share of the hash rate above which selfish mining is profitable. `followed` is as in `selfishRevenue`.
 */
export function selfishThreshold(followed: number): number {
  return (1 - followed) / (3 - 2 * followed)
}

/**
 * The fraction of mined blocks that extend the chain, if many miners find `blocksPerDelay` blocks in the time that a
 * block takes to propagate (Dembo and others, "Everything is a race and Nakamoto always wins", 2020). The other blocks
 * are stale.
 */
export function chainGrowth(blocksPerDelay: number): number {
  return 1 / (1 + blocksPerDelay)
}

/**
 * The largest share of the hash rate that an attacker may have while the honest chain still grows faster than its own:
 * the solution of β = (1 − β) / (1 + (1 − β) · blocksPerDelay). The left side is the rate at which an attacker with the
 * share β extends its chain. The right side is the honest miners' rate, reduced by their stale blocks.
 */
export function tolerableShare(blocksPerDelay: number): number {
  if (blocksPerDelay === 0) return 0.5

  // The smaller root of blocksPerDelay · β² − (2 + blocksPerDelay) · β + 1 = 0.
  const b = 2 + blocksPerDelay
  return (b - Math.sqrt(b * b - 4 * blocksPerDelay)) / (2 * blocksPerDelay)
}

/** For a non-negative integer exponent. `Math.pow` may round differently in each JavaScript engine. */
function power(base: number, exponent: number): number {
  let result = 1
  for (let i = 0; i < exponent; i++) result *= base
  return result
}
