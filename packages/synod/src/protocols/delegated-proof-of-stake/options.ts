import type { LedgerRules, ResponseLimits } from '../../chain/index.ts'
import type { Milliseconds, NodeId } from '../../core/index.ts'

/** The rules of a delegated proof-of-stake chain. All nodes must use the same values. */
export interface DelegatedProofOfStakeOptions extends LedgerRules, ResponseLimits {
  /** The initial state of the chain. The default has no accounts. */
  readonly genesis: Genesis
  /** The length of a producer's turn, in milliseconds. A missed turn is skipped. Default: 3,000. */
  readonly blockInterval: Milliseconds
  /**
   * The number of seats that elections fill. Blocks become irreversible only if over two thirds of the current
   * producers take part. Default: 21.
   */
  readonly producers: number
  /**
   * Releases before 0.2.0 had unsafe rules for elections. This is the slot (the number of a turn) at which a chain that
   * such a release began switches to the safe ones. Other chains do not need this option.
   *
   * Upgrade all nodes, and then give them the same future slot. Until a slot is chosen, a node that joins the chain
   * with an empty disk needs `Infinity`. Default: the value in the node's journal, which is 0 for a new chain.
   */
  readonly safeElectionsFrom?: number
  /**
   * The slot from which producers are elected only after they have shown that they run. Only a chain that release 0.2.0
   * or an earlier one began needs this option. Without the rule, an election of absent names can end finality.
   *
   * Upgrade all nodes, and then give them the same future slot. Until a slot is chosen, a node that joins the chain
   * with an empty disk needs `Infinity`. Default: the value in the node's journal. For an empty journal that is 0, or
   * `Infinity` if `safeElectionsFrom` is above 0.
   */
  readonly readyProducersFrom?: number
  /** Maximum number of payments in a block. Default: 1,000. */
  readonly paymentsMax: number
  /** Maximum number of blocks kept while their parents are missing. Default: 100. */
  readonly orphansMax: number
  /** Maximum number of pending payments. Default: 10,000. */
  readonly poolMax: number
}

/** The initial state of the chain. */
export interface Genesis {
  /** The start of the first turn, in seconds since the Unix epoch. */
  readonly time: number
  /** The initial balance of each account. */
  readonly balances: Readonly<Record<NodeId, number>>
  /** Each holder's stake, as an integer. It is the weight of the holder's vote for producers. */
  readonly stakes: Readonly<Record<NodeId, number>>
  /** The initial producers, which serve until the holders elect others. */
  readonly schedule: readonly NodeId[]
}

/** Default options for `DelegatedProofOfStake`. */
export const defaultDelegatedProofOfStakeOptions: DelegatedProofOfStakeOptions = {
  genesis: { time: 1_700_000_000, balances: {}, stakes: {}, schedule: [] },
  // A block earns its producer `reward` coins, which can be spent after `maturity` blocks.
  reward: 50,
  maturity: 100,
  blockInterval: 3000,
  producers: 21,
  paymentsMax: 1000,
  orphansMax: 100,
  poolMax: 10_000,
}
