import type { LedgerRules, ResponseLimits } from '../../chain/index.ts'
import type { Milliseconds, NodeId } from '../../core/index.ts'

/** The rules of a proof-of-work chain. All nodes must use the same values, except for `confirmations`. */
export interface ProofOfWorkOptions extends LedgerRules, ResponseLimits, DifficultyRules {
  /** The initial state of the chain. The default has no accounts. */
  readonly genesis: Genesis
  /** Maximum number of payments in a block. Default: 1,000. */
  readonly paymentsMax: number
  /**
   * The depth at which a block is reported as decided, counting the block itself. A deeper reorganization can still
   * remove it. Default: 6.
   */
  readonly confirmations: number
  /** Maximum number of blocks kept while their parents are missing. Default: 100. */
  readonly orphansMax: number
  /** Maximum number of pending payments. Default: 10,000. */
  readonly poolMax: number
}

/** The initial state of the chain. */
export interface Genesis {
  /** The genesis block's timestamp, in seconds since the Unix epoch. */
  readonly time: number
  /**
   * The initial target, in Bitcoin's 32-bit compact form. A block is valid only if its hash, read as a number, is at
   * most the target. Later targets may be lower (harder) than this one, but never higher.
   */
  readonly bits: number
  /** The initial balance of each account. */
  readonly balances: Readonly<Record<NodeId, number>>
}

/** The rules for adjusting the target to the miners' hash rate. */
export interface DifficultyRules {
  /** The intended average time between blocks, in milliseconds. Default: 600,000 (ten minutes). */
  readonly blockInterval: Milliseconds
  /** The number of blocks between difficulty adjustments. Default: 2,016. */
  readonly period: number
  /**
   * The block from which a difficulty period is timed. With `last-of-previous` (the default), every interval counts.
   * With `first`, as in Bitcoin, the interval between two periods is not counted. Miners with most of the hash rate can
   * then lower the difficulty by falsifying only the timestamps at the period boundaries (the timewarp attack).
   */
  readonly timedFrom: 'last-of-previous' | 'first'
  /** How far a block's timestamp may be ahead of the local clock, in milliseconds. Default: two hours. */
  readonly aheadMax: Milliseconds
}

/** Default options for `ProofOfWork`. */
export const defaultProofOfWorkOptions: ProofOfWorkOptions = {
  // These `bits` encode the target 2^240. A hash has 256 bits, so a miner tries 2^16 hashes on average.
  genesis: { time: 1_700_000_000, bits: 0x1f01_0000, balances: {} },
  // From `LedgerRules`: a block's miner earns `reward`, and can spend it after `maturity` further blocks.
  reward: 50,
  maturity: 100,
  blockInterval: 600_000,
  period: 2016,
  timedFrom: 'last-of-previous',
  aheadMax: 7_200_000,
  paymentsMax: 1000,
  confirmations: 6,
  orphansMax: 100,
  poolMax: 10_000,
}
