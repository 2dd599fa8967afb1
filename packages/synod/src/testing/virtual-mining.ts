import { ln, type Dated, type Environment, type Milliseconds, type Mines, type Reorganizes } from '../core/index.ts'
import { workOf } from '../chain/index.ts'
import { hashOf, isSolved } from '../protocols/proof-of-work/index.ts'

/** A simulated miner's hardware. */
export interface VirtualMachine {
  /** The hash rate, in hashes per millisecond. */
  readonly power: number
  readonly date: () => Milliseconds
}

/** A random fraction is drawn as an integer below this number. */
const randomRange = 2 ** 32

/**
 * Returns the mining capabilities for a simulated node's environment.
 *
 * A node calls `mine` to start the search for a block. That call computes no hashes. It only sets the node's timer for
 * the time that a real search might take. When the timer fires, the node calls `minedNonce`, which does the real
 * search. With an easy target that takes microseconds, and a search that the node abandons earlier costs nothing.
 */
export function virtualMining(
  env: Pick<Environment<never, never>, 'setTimer' | 'choose'>,
  { power, date }: VirtualMachine,
): Mines & Dated & Reorganizes {
  return {
    date,
    mine: (timer, _header, target) => {
      const hashes = hashesUntilFound(target, (alternatives) => env.choose(alternatives))
      const duration = hashes / power
      env.setTimer(timer, duration, duration)
    },
    minedNonce: findNonce,
    // A node calls `adopt` to report a change of its chain. Observers read the chain from the node's state instead.
    adopt: () => undefined,
  }
}

/**
 * Draws the number of hashes that a search takes. Each hash succeeds with the same small probability, so the number is
 * exponentially distributed. Its mean is `workOf(target)`. `choose(n)` must return a random integer below n.
 */
export function hashesUntilFound(target: bigint, choose: (alternatives: number) => number): number {
  // The logarithm turns a uniform number in (0, 1] into an exponentially distributed one with mean 1.
  const uniform = (choose(randomRange) + 1) / randomRange
  return -ln(uniform) * Number(workOf(target))
}

/** Returns the lowest nonce that meets the target. */
export function findNonce(header: Uint8Array, target: bigint): number {
  let nonce = 0
  while (!isSolved(hashOf(header, nonce), target)) nonce++
  return nonce
}
