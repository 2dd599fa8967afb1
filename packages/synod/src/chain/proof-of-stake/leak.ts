/** The number of epochs without finality after which inactive validators start to lose stake. */
export const leakAfter = 4

/**
 * The inactivity leak: returns the remaining stake of a validator that did not vote in an epoch, `epochs` epochs after
 * the last finalized one. The penalty grows each epoch, until the active validators hold two thirds and finality
 * resumes. A larger `quotient` gives a slower leak. Ethereum uses 2²⁴.
 */
export function leakedStake(stake: number, epochs: number, quotient: number): number {
  return epochs <= leakAfter ? stake : stake * (1 - (epochs - leakAfter) / quotient)
}
