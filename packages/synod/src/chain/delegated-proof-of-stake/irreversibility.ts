// Finality in delegated proof of stake. An elected list of producers, the schedule, takes turns to make blocks. With
// each block, its producer also confirms that block and some of its ancestors. A quorum is more than two thirds of the
// producers. A block becomes final in two stages:
//
// 1. It is "proposed" once a quorum has confirmed it.
// 2. It is "irreversible" once a quorum has built later blocks on this branch, and so has shown that it knows the block
//    to be proposed. Those producers are "locked" on the block: they leave it only for a higher proposed one.
//
// For example, with four producers a quorum is three. If a, b, c and d take turns, each confirms all heights since its
// own previous block, and block 1 becomes final as follows:
//
//     height  producer  confirms  proposed  irreversible
//     1       a         1         0         0
//     2       b         1 to 2    0         0
//     3       c         1 to 3    1         0             a, b and c have confirmed block 1
//     4       d         1 to 4    2         0
//     5       a         2 to 5    3         1             the blocks of c, d and a all show that block 1 is proposed
//
// Each block has an `Agreement`, which records this progress. `agreementAfter` computes it from that of the parent.

import type { NodeId } from '../../core/index.ts'

/** The block fields that the irreversibility rules use. */
export interface ProducedBlock {
  readonly producer: NodeId
  /**
   * The block confirms its branch from this height up to and including itself. A producer never confirms a height
   * twice, even on another branch, so this may exceed the block's height. The block then confirms nothing.
   */
  readonly confirmsFrom: number
}

/** The confirmation state of a branch, as of its last block. */
export interface Agreement {
  readonly height: number
  /** The greatest height that a quorum has confirmed. A producer may not have seen these confirmations yet. */
  readonly proposed: number
  /**
   * The greatest height on which a quorum is locked. These producers cannot make a conflicting block irreversible.
   */
  readonly irreversible: number
  /**
   * For each block after the proposed one, oldest first, the producers that have confirmed it. If nothing is proposed
   * for a long time, the list omits the blocks that cannot reach a quorum before a later one does.
   */
  readonly confirmations: readonly (readonly NodeId[])[]
  /** The height of each block in `confirmations`. Default: the heights that follow the proposed one. */
  readonly confirmedHeights?: readonly number[]
  /** What each producer's last block in this branch shows about that producer. */
  readonly last: Readonly<
    Record<
      NodeId,
      {
        /** The height of the producer's last block. */
        readonly height: number
        /** The proposed height as of that block. */
        readonly proposed: number
        /**
         * The greatest height that the producer has left out of its confirmations in this branch, as it must after it
         * has used that height on another branch. If it confirms up to height 1, and next from height 7, this is 6.
         * Default: 0, for none.
         */
        readonly skipped?: number
      }
    >
  >
}

/** The agreement of the chain's first block. */
export const firstAgreement: Agreement = { height: 0, proposed: 0, irreversible: 0, confirmations: [], last: {} }

/**
 * The agreement with which a new schedule takes over at `height`. It was elected by the block at `electedAt`, which is
 * irreversible by now. The new producers must confirm all later blocks themselves, so each starts with an empty list.
 */
export function freshAgreement(height: number, electedAt: number): Agreement {
  const confirmedHeights = Array.from({ length: height - electedAt }, (_, i) => electedAt + 1 + i)
  const confirmations = confirmedHeights.map(() => [])
  return { height, proposed: electedAt, irreversible: electedAt, confirmations, confirmedHeights, last: {} }
}

/** The quorum size: strictly more than two thirds, so three out of three producers. */
export function producersNeeded(producers: number): number {
  return Math.floor((2 * producers) / 3) + 1
}

/**
 * Applies the next block to the two-stage confirmation state (EOSIO/eos#2718). Returns undefined if the block is
 * invalid because its producer confirms a height twice.
 *
 * Blocks above the height `upTo` do not become proposed. This serves chains that follow the rules of earlier releases,
 * under which a schedule proposes nothing beyond the block that elects its successor.
 */
export function agreementAfter(
  before: Agreement,
  block: ProducedBlock,
  producers: readonly NodeId[],
  upTo: number = Infinity,
): Agreement | undefined {
  const { producer, confirmsFrom } = block
  const previous = before.last[producer] ?? { height: 0, skipped: 0 }
  if (confirmsFrom <= previous.height) return undefined

  // The first stage: find the highest block that a quorum has confirmed. Its ancestors are proposed along with it, even
  // those that have too few confirmations themselves.
  const height = before.height + 1
  const tallies = talliesAfter(before, block)
  const needed = producersNeeded(producers.length)
  const highestWithQuorum = tallies.findLast(({ by }) => by.length >= needed)
  const proposed = Math.min(highestWithQuorum?.height ?? before.proposed, upTo)

  // The second stage. Record what this producer knows to be proposed. If its confirmations do not continue where its
  // last block here ended, it may have produced on another branch in between, so record that too.
  const leavesGap = confirmsFrom > previous.height + 1
  const skipped = leavesGap ? confirmsFrom - 1 : (previous.skipped ?? 0)
  const last = { ...before.last, [producer]: { height, proposed, skipped } }
  const irreversible = Math.max(before.irreversible, highestLocked(last, producers))

  const unproposed = tallies.filter((tally) => tally.height > proposed)
  const kept = compact(unproposed, producers.length)
  const confirmations = kept.map((tally) => tally.by)
  const confirmedHeights = kept.map((tally) => tally.height)
  return { height, proposed, irreversible, confirmations, confirmedHeights, last }
}

/** The producers that have confirmed the block at one height. */
interface Tally {
  readonly height: number
  readonly by: readonly NodeId[]
}

/** Adds the next block and its confirmations to the tallies of the blocks that are not proposed yet. */
function talliesAfter(before: Agreement, { producer, confirmsFrom }: ProducedBlock): Tally[] {
  const tallies = before.confirmations.map((by, i) => {
    // Without `confirmedHeights`, no block is omitted, and the heights follow the proposed one in order.
    const height = before.confirmedHeights?.[i] ?? before.proposed + 1 + i
    return { height, by }
  })
  tallies.push({ height: before.height + 1, by: [] })

  // The new block's producer confirms every height from `confirmsFrom` on.
  return tallies.map(({ height, by }) => ({ height, by: height >= confirmsFrom ? by.concat(producer) : by }))
}

/** Shorter lists of tallies are not worth compacting. */
const compactionThreshold = 32

/**
 * Drops redundant tallies. Every block has a copy of the list, so the list must not grow while the chain lacks a
 * quorum.
 *
 * Suppose that a and b have confirmed block 5, and also block 7. A producer confirms a range that ends at its own new
 * block, so whoever confirms 5 from now on confirms 7 too. Block 5 thus cannot reach a quorum before 7 does, and is
 * proposed along with 7. In general, a tally is redundant if a later tally has all of its producers.
 */
function compact(tallies: readonly Tally[], producerCount: number): readonly Tally[] {
  if (tallies.length <= Math.max(compactionThreshold, 2 * producerCount)) return tallies

  const kept: Tally[] = []
  for (const tally of tallies.toReversed()) {
    const isRedundant = kept.some((later) => tally.by.every((id) => later.by.includes(id)))
    if (!isRedundant) kept.push(tally)
  }
  return kept.toReversed()
}

/**
 * The greatest height on which a quorum is locked. A producer is locked on a height if both of these hold:
 *
 * - Its last block shows that it knows the height to be proposed.
 * - It has not skipped that height or a higher one. Otherwise it may have used that height on another branch, and may
 *   already have helped to propose a rival block there.
 *
 * For example, a producer makes block 1 here, block 6 on another branch, and block 9 here. Block 9 may confirm only
 * from height 7, so `skipped` is 6. If block 9 shows that 8 is proposed, the producer is locked on 7 and 8 only.
 */
function highestLocked(last: Agreement['last'], producers: readonly NodeId[]): number {
  const lastBlocks = producers.flatMap((id) => last[id] ?? [])
  const needed = producersNeeded(producers.length)

  const hasLockedQuorum = (height: number): boolean => {
    const locked = lastBlocks.filter(({ skipped = 0, proposed }) => skipped < height && height <= proposed)
    return locked.length >= needed
  }
  // Each producer is locked on a range that ends at its `proposed`, so the result is one of those ends.
  return Math.max(0, ...lastBlocks.map(({ proposed }) => proposed).filter(hasLockedQuorum))
}

/**
 * The lowest height that a producer may confirm, given the greatest height at which it has produced on any branch.
 * Confirming a lower one could count toward two conflicting branches.
 */
export function confirmableFrom(lastProduced: number): number {
  return lastProduced + 1
}
