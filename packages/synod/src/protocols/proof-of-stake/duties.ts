import { leaderOf, type BlockId } from '../../chain/index.ts'
import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { ProofOfStakeOptions } from './options.ts'

// When a validator must act. Time is divided into slots, with at most one block each, and slots are grouped into
// epochs, in each of which a validator votes once. `genesis.time` is in seconds, and all other times are in
// milliseconds.

/** The slot at this wall-clock time. Slot 0 is reserved for the genesis block. */
export function slotAt(date: Milliseconds, { genesis, blockInterval }: ProofOfStakeOptions): number {
  return Math.max(0, Math.floor((date - genesis.time * 1000) / blockInterval))
}

/** The wall-clock time at which the slot begins. */
export function beginningOf(slot: number, { genesis, blockInterval }: ProofOfStakeOptions): Milliseconds {
  return genesis.time * 1000 + slot * blockInterval
}

export function epochOf(slot: number, { slotsPerEpoch }: ProofOfStakeOptions): number {
  return Math.floor(slot / slotsPerEpoch)
}

/**
 * The validator that may propose this slot's block. `chain` is the ID of the genesis block. The draw is independent of
 * all later blocks, so validators cannot bias it by omitting votes, losing stake or trying many candidate blocks.
 */
export function leaderAt(slot: number, chain: BlockId, { genesis }: ProofOfStakeOptions): NodeId | undefined {
  return leaderOf(chain, slot, genesis.stakes)
}

/**
 * The slot from which this validator may cast its vote in this epoch, or undefined if it is not a validator. The
 * validators get consecutive slots, which spreads their votes across the epoch. Each epoch shifts the turns by one.
 */
export function votingSlot(
  validator: NodeId,
  epoch: number,
  { genesis, slotsPerEpoch }: ProofOfStakeOptions,
): number | undefined {
  const index = Object.keys(genesis.stakes).toSorted().indexOf(validator)
  return index < 0 ? undefined : epoch * slotsPerEpoch + ((index + epoch) % slotsPerEpoch)
}
