import { assert, type Milliseconds } from '../../core/index.ts'

// In a lock-step protocol, the nodes run a fixed number of rounds, which each node times with its own clock. A node
// sends its messages at the start of a round, and they must arrive before the receiver ends that round.

/**
 * Timing bounds that must hold between honest nodes, which are those that follow the protocol. If the bounds are
 * violated, nodes may decide differently even if all of them are honest.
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
 * Returns the shortest round length for which all messages between honest nodes arrive in time.
 *
 * The nodes do not start at the same moment. The first honest node to start sends a message to all others, which start
 * when they receive it. So a sender may start up to `delayMax` later than a receiver. In the worst case, the sender's
 * clock is also slow and the receiver's clock is fast. That error is largest in the last round. Measured in real time
 * from the receiver's start:
 *
 *     the last message is sent at    delayMax + (rounds − 1) · length / (1 − driftMax)
 *     it arrives                     delayMax later
 *     the last round ends at         rounds · length / (1 + driftMax)
 *
 * The message must arrive by the end of the round. Solving for the length gives:
 *
 *     length  ≥  2 · delayMax · (1 − driftMax²) / (1 − (2 · rounds − 1) · driftMax)
 */
export function roundLength({ delayMax, driftMax }: Timing, rounds: number): Milliseconds {
  assert(delayMax > 0, 'lock step: delayMax must be positive')
  const denominator = 1 - (2 * rounds - 1) * driftMax
  // Unless the denominator is positive, the clocks drift so far apart that no length is enough.
  assert(
    driftMax >= 0 && denominator > 0,
    `lock step: for ${rounds} rounds, driftMax must be at least 0 and below 1/${2 * rounds - 1}`,
  )
  return (2 * delayMax * (1 - driftMax * driftMax)) / denominator
}
