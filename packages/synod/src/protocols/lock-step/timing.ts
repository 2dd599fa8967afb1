import { assert, type Milliseconds } from '../../core/index.ts'

/**
 * Timing bounds that must hold between honest nodes. If they are violated, honest nodes may decide differently even if
 * no node is faulty.
 */
export interface Timing {
  /**
   * Upper bound on the time from when a node should send a message until the receiver handles it, in milliseconds.
   * Include late timers, a disk sync, the network and the receiver's other work. A bound that is too high only slows
   * the rounds, but one that is too low can violate agreement.
   */
  readonly delayMax: Milliseconds
  /** Upper bound on clock drift, such as 0.001 for one millisecond per second. Clocks need not be synchronized. */
  readonly driftMax: number
}

/**
 * The length of a round on each node's own clock.
 *
 * The first honest node that begins sends a message to all others, so each honest node begins at most `delayMax` after
 * it. In the worst case the sender began that much later than the receiver, its clock is slow, and the receiver's clock
 * is fast. The sender's message of the last round R must still arrive before the receiver ends that round:
 *
 *     delay + (R − 1) · length / (1 − drift) + delay  ≤  R · length / (1 + drift)
 */
export function roundLength({ delayMax, driftMax }: Timing, rounds: number): Milliseconds {
  assert(delayMax > 0, 'lock step: delayMax must be positive')
  const slack = 1 - (2 * rounds - 1) * driftMax
  assert(
    driftMax >= 0 && slack > 0,
    `lock step: for ${rounds} rounds, driftMax must be at least 0 and below 1/${2 * rounds - 1}`,
  )
  return (2 * delayMax * (1 - driftMax * driftMax)) / slack
}
