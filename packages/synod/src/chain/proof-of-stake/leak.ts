/** The number of epochs without finality after which inactive validators start to lose stake. */
export const leakAfter = 4

/**
 * The inactivity leak. If too many validators are offline, the others lack the two thirds of the stake that finality
 * needs. So the offline validators lose stake, faster with each epoch, until the others hold two thirds again.
 *
 * Returns the remaining stake of a validator that did not vote in an epoch, `epochs` epochs after the last finalized
 * one. A larger `quotient` gives a slower leak. Ethereum uses 2²⁴.
 */
export function leakedStake(stake: number, epochs: number, quotient: number): number {
  return epochs <= leakAfter ? stake : stake * (1 - (epochs - leakAfter) / quotient)
}
