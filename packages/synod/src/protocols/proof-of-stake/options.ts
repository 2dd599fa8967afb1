import type { LedgerRules, ResponseLimits } from '../../chain/index.ts'
import { anIntegerFrom, aNonNegativeNumber, aNumber, aPositiveNumber, checkValue } from '../../core/index.ts'
import type { Milliseconds, NodeId } from '../../core/index.ts'

/**
 * The settings of a proof-of-stake chain.
 *
 * Time is divided into _slots_, and a fixed number of slots form an _epoch_. In each slot, one validator may produce a
 * block. The validators vote on the blocks, and each vote is weighted by the validator's _stake_, which is the money
 * that it has deposited. With enough votes, a block is _finalized_, and can no longer be reverted.
 *
 * All nodes must use the same values, except for `absenceMax` and the limits on the size of responses.
 */
export interface ProofOfStakeOptions extends LedgerRules, ResponseLimits {
  /** The state in which the chain begins. The default has no accounts and no validators. */
  readonly genesis: Genesis
  /** The length of a slot, in milliseconds. Most messages must arrive within a third of this time. Default: 12,000. */
  readonly blockInterval: Milliseconds
  /** The number of slots in an epoch. Each validator votes once per epoch. Default: 32. */
  readonly slotsPerEpoch: number
  /**
   * The proposer boost. Nodes follow the branch of the chain that has the most votes, so an attacker with a few
   * well-timed votes could keep them split between two branches. To prevent that, the first block that arrives on time
   * in a slot gets extra weight until the slot ends. The value is a fraction of the stake that votes in one slot.
   * Default: 0.4.
   */
  readonly boost: number
  /**
   * Sets the speed of the inactivity leak. While no block is finalized, the validators that do not vote gradually lose
   * their stake, until the remaining ones have enough weight to finalize again. A larger value makes the loss slower.
   * Default: 2²⁴.
   */
  readonly leakQuotient: number
  /**
   * For how many epochs a node may be offline and still catch up by itself (the weak subjectivity period). After a
   * longer absence, signatures no longer prove which history is the true one, because former validators may have sold
   * their keys. The operator must then name a finalized block with `ProofOfStake.trust`. Default: 256.
   */
  readonly absenceMax: number
  /** For how many epochs a node keeps votes, to catch a validator that casts conflicting ones. Default: 256. */
  readonly evidenceAge: number
  /** Maximum number of payments in a block. Default: 1,000. */
  readonly paymentsMax: number
  /** Maximum number of blocks that a node keeps while it waits for their parent blocks. Default: 100. */
  readonly orphansMax: number
  /** Maximum number of payments that wait to be included in a block. Default: 10,000. */
  readonly poolMax: number
}

/** The state in which a chain begins. */
export interface Genesis {
  /**
   * When the first slot begins, in seconds since the Unix epoch. Set it to the present for a new chain. The default is
   * in 2023, where simulated clocks begin, so a real node with that default waits for a trusted checkpoint.
   */
  readonly time: number
  /** The initial balance of each account. */
  readonly balances: Readonly<Record<NodeId, number>>
  /**
   * The validators, each with its stake as an integer. No other validator can join later, and one that breaks the rules
   * loses its stake. The stakes must not add up to more than `Number.MAX_SAFE_INTEGER`.
   */
  readonly stakes: Readonly<Record<NodeId, number>>
}

/** Default options for `ProofOfStake`. */
export const defaultProofOfStakeOptions: ProofOfStakeOptions = {
  genesis: { time: 1_700_000_000, balances: {}, stakes: {} },
  // From `LedgerRules`: a block's producer earns `reward`, and can spend it after `maturity` further blocks.
  reward: 50,
  maturity: 100,
  blockInterval: 12_000,
  slotsPerEpoch: 32,
  boost: 0.4,
  leakQuotient: 2 ** 24,
  absenceMax: 256,
  evidenceAge: 256,
  paymentsMax: 1000,
  orphansMax: 100,
  poolMax: 10_000,
}

/** Throws a `TypeError` if the options make it impossible to compute the current slot, or to choose its producer. */
export function checkProofOfStakeOptions({ genesis, blockInterval, slotsPerEpoch }: ProofOfStakeOptions): void {
  checkValue('ProofOfStake: `blockInterval`', blockInterval, aPositiveNumber)
  checkValue('ProofOfStake: `slotsPerEpoch`', slotsPerEpoch, anIntegerFrom(1))
  checkValue('ProofOfStake: `genesis.time`', genesis.time, aNumber)

  let totalStake = 0
  for (const [validator, stake] of Object.entries(genesis.stakes)) {
    checkValue(`ProofOfStake: the stake of "${validator}" in \`genesis.stakes\``, stake, aNonNegativeNumber)
    totalStake += stake
  }

  if (totalStake > Number.MAX_SAFE_INTEGER) {
    throw new TypeError(
      `ProofOfStake: \`genesis.stakes\` must total at most ${Number.MAX_SAFE_INTEGER}, but the total is ${totalStake}. ` +
        'Count the stakes in a larger unit.',
    )
  }
}
