import { assert, seeded, random, type Milliseconds } from '../../core/index.ts'
import type { Bit } from './messages.ts'

/** Options for `BenOr`, whose number of nodes is called n. Every node must use the same fault model, `f` and coin. */
export interface BenOrOptions {
  /**
   * The fault model. `crash` (the default) requires n > 2f. `byzantine` requires n > 5f and a local coin, and allows
   * faulty nodes to send anything.
   */
  readonly faults: 'crash' | 'byzantine'
  /** The number of faulty nodes to tolerate. Nothing is guaranteed if more are faulty. */
  readonly f: number
  /** The coin that a node tosses when a round gives it no value to adopt. Default: a local coin. */
  readonly coin: Coin
  /**
   * Minimum wait before requesting lost messages, in milliseconds. The wait is random, up to twice this. Default: 200.
   */
  readonly repeat: Milliseconds
}

/** The source of a node's random bit: a coin of its own, or a common coin that all nodes derive from one seed. */
export type Coin =
  /**
   * Each node tosses its own coin. The algorithm terminates with probability 1 under any scheduler, but may take
   * exponentially many rounds.
   */
  | { readonly type: 'local' }
  /**
   * All nodes see the same coin in a round. `confirmed` adds a third exchange before the toss. Without it, a scheduler
   * that sees the coin can prevent a decision forever (Aguilera and Toueg 2012). So can an adversary that knows the
   * seed: the coin must stay secret until it is tossed, as it would with a threshold signature.
   */
  | { readonly type: 'common'; readonly seed: number; readonly confirmed: boolean }

/** Defaults for every option except `f`, which depends on the number of nodes. */
export const defaultBenOrOptions: Omit<BenOrOptions, 'f'> = { faults: 'crash', coin: { type: 'local' }, repeat: 200 }

/**
 * A round consists of _exchanges_, in each of which every node sends a vote to all nodes. These are the vote counts at
 * which a node acts.
 */
export interface Thresholds {
  /** The number of votes to wait for, n - f. The faulty nodes may never send theirs. */
  readonly enough: number
  /** A vote count so high that two nodes can never see it for different values in the same exchange. */
  readonly majority: number
  /** The vote count at which a node decides a value. */
  readonly decide: number
  /** The vote count at which a node adopts a value for the next round, instead of tossing a coin. */
  readonly adopt: number
}

/** Throws `AssertionFailed` if `n` nodes cannot tolerate `f` faults. */
export function thresholdsOf({ faults, f, coin }: BenOrOptions, n: number): Thresholds {
  assert(Number.isInteger(f) && f >= 0, 'f must be a non-negative integer')

  if (faults === 'crash') {
    assert(n > 2 * f, 'crash faults: n > 2f')
    // A node misses at most f votes. So if one node decides on f + 1 votes, every other sees at least one, and adopts.
    return { enough: n - f, majority: Math.floor(n / 2) + 1, decide: f + 1, adopt: 1 }
  }

  assert(n > 5 * f, 'Byzantine faults: n > 5f')
  assert(coin.type === 'local', 'Byzantine faults require a local coin')

  // Two sets of more than (n + f) / 2 nodes share an honest one, which votes only one way. To be adopted, a value needs
  // f + 1 votes, so that at least one of them is honest.
  const majority = Math.floor((n + f) / 2) + 1
  return { enough: n - f, majority, decide: majority, adopt: f + 1 }
}

/** Returns the common coin for a round. It is the same on all nodes that use the same seed. */
export function commonCoin(seed: number, round: number): Bit {
  // Multiplying by a large odd constant gives consecutive rounds very different seeds.
  const stream = seeded(seed + Math.imul(round, 0x9e3779b1))
  return random(stream) < 0.5 ? 0 : 1
}
