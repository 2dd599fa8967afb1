import type { LedgerRules, ResponseLimits } from '../../chain/index.ts'
import { anIntegerFrom, aNonNegativeNumber, aNumber, aPositiveNumber, checkValue } from '../../core/index.ts'
import type { Milliseconds, NodeId } from '../../core/index.ts'

/** The rules of a proof-of-stake chain. All nodes must use the same values, except for `absenceMax`. */
export interface ProofOfStakeOptions extends LedgerRules, ResponseLimits {
  /** The initial state of the chain. The default has no accounts. */
  readonly genesis: Genesis
  /**
   * The length of a slot, in which one validator may produce a block, in milliseconds. Most messages must arrive within
   * a third of a slot. Default: 12,000.
   */
  readonly blockInterval: Milliseconds
  /** The number of slots in an epoch. Each validator votes once per epoch. Default: 32. */
  readonly slotsPerEpoch: number
  /**
   * Proposer boost: the extra weight of a slot's first timely block until the slot ends, as a fraction of the stake
   * that votes in one slot. Without it, an attacker with few votes can keep the others split between two heads.
   * Default: 0.4.
   */
  readonly boost: number
  /**
   * Controls the inactivity leak, by which absent validators lose stake while nothing is finalized. A larger value
   * makes the leak slower. Default: 2²⁴.
   */
  readonly leakQuotient: number
  /**
   * The weak subjectivity period, in epochs. A node that was offline for longer needs a checkpoint from its operator
   * (see `ProofOfStake.trust`). Former validators may have sold their keys, so signatures alone cannot identify the
   * true history. Default: 256.
   */
  readonly absenceMax: number
  /** The number of epochs for which votes are kept, to detect conflicting votes. Default: 256. */
  readonly evidenceAge: number
  /** Maximum number of payments in a block. Default: 1,000. */
  readonly paymentsMax: number
  /** Maximum number of blocks kept while their parents are missing. Default: 100. */
  readonly orphansMax: number
  /** Maximum number of pending payments. Default: 10,000. */
  readonly poolMax: number
}

/** The initial state of the chain. */
export interface Genesis {
  /** The start of the first slot, in seconds since the Unix epoch. */
  readonly time: number
  /** The initial balance of each account. */
  readonly balances: Readonly<Record<NodeId, number>>
  /**
   * Each validator's stake, as an integer. The total must not exceed `Number.MAX_SAFE_INTEGER`. A stake is lost if the
   * validator breaks the rules. No validator can join later.
   */
  readonly stakes: Readonly<Record<NodeId, number>>
}

/** Default options for `ProofOfStake`. */
export const defaultProofOfStakeOptions: ProofOfStakeOptions = {
  genesis: { time: 1_700_000_000, balances: {}, stakes: {} },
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

/** Throws `TypeError` for options with which slots or leaders cannot be computed. */
export function checkProofOfStakeOptions({ genesis, blockInterval, slotsPerEpoch }: ProofOfStakeOptions): void {
  checkValue('ProofOfStake: `blockInterval`', blockInterval, aPositiveNumber)
  checkValue('ProofOfStake: `slotsPerEpoch`', slotsPerEpoch, anIntegerFrom(1))
  checkValue('ProofOfStake: `genesis.time`', genesis.time, aNumber)

  let total = 0
  for (const [validator, stake] of Object.entries(genesis.stakes)) {
    checkValue(`ProofOfStake: the stake of "${validator}" in \`genesis.stakes\``, stake, aNonNegativeNumber)
    total += stake
  }
  if (total > Number.MAX_SAFE_INTEGER) {
    throw new TypeError(
      `ProofOfStake: \`genesis.stakes\` must total at most ${Number.MAX_SAFE_INTEGER}, but the total is ${total}. ` +
        'Count the stakes in a larger unit.',
    )
  }
}
