import { ln, type Dated, type Environment, type Milliseconds, type Mines, type Reorganizes } from '../core/index.ts'
import { workOf } from '../chain/index.ts'
import { hashOf, isSolved } from '../protocols/proof-of-work/index.ts'

/** A simulated miner's hardware. */
export interface VirtualMachine {
  /** The hash rate, in hashes per millisecond. */
  readonly power: number
  readonly date: () => Milliseconds
}

const randomRange = 2 ** 32

/**
 * Simulates mining in virtual time. Each hash succeeds with the same small probability, so the time to find a block is
 * exponentially distributed. Real hashes are computed only when that time has passed, which takes microseconds with an
 * easy target, so an abandoned search costs nothing.
 */
export function virtualMining(
  env: Pick<Environment<never, never>, 'setTimer' | 'choose'>,
  { power, date }: VirtualMachine,
): Mines & Dated & Reorganizes {
  return {
    date,
    mine: (timer, _header, target) => {
      const hashes = hashesUntilFound(target, (alternatives) => env.choose(alternatives))
      env.setTimer(timer, hashes / power, hashes / power)
    },
    minedNonce: findNonce,
    // No notification is needed, because observers read the chain from the node's state.
    adopt: () => undefined,
  }
}

/** Draws the number of hashes that a search takes. `workOf(target)` is their mean. */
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
