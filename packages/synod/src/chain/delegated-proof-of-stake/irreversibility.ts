// Finality in delegated proof of stake, in two stages. Producers take turns, and each block confirms some of its
// ancestors.
//
// 1. A block is "proposed" once more than two thirds of the producers (a quorum) have confirmed it.
// 2. It is "irreversible" once a quorum has built blocks that show it to be proposed. Those producers are locked on it.
//
// Each block has an `Agreement`, which `agreementAfter` computes from its parent's. A schedule is an elected list of
// producers.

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
  /** The greatest height confirmed by ⌊2k/3⌋ + 1 of the k producers. Other producers may not know this yet. */
  readonly proposed: number
  /**
   * The greatest height that more than two thirds of the producers have shown they know to be proposed, without having
   * reached it on another branch. These producers cannot make a conflicting block irreversible.
   */
  readonly irreversible: number
  /**
   * The producers that confirmed each block after the proposed one, oldest first. While nothing is proposed for a long
   * time, it omits the blocks that cannot reach a quorum before a later one does.
   */
  readonly confirmations: readonly (readonly NodeId[])[]
  /** The height of each block in `confirmations`. Default: the heights that follow the proposed one. */
  readonly confirmedHeights?: readonly number[]
  /**
   * The height of each producer's last block in this branch, and the proposed height as of that block. `skipped` is
   * the greatest height that it left unconfirmed here, which it may have reached on another branch.
   */
  readonly last: Readonly<
    Record<NodeId, { readonly height: number; readonly proposed: number; readonly skipped?: number }>
  >
}

export const firstAgreement: Agreement = { height: 0, proposed: 0, irreversible: 0, confirmations: [], last: {} }

/**
 * The agreement with which a new schedule begins at `height`. `electedAt` is the height of the block that elected it.
 * The former producers' confirmations of later blocks do not count.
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
 * invalid because its producer confirms a height twice. Blocks above `upTo` do not become proposed.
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

  // The first stage. A quorum for a block also covers its ancestors, even those that some producers did not confirm.
  const height = before.height + 1
  const tallies = talliesAfter(before, block)
  const needed = producersNeeded(producers.length)
  const confirmed = tallies.findLast(({ by }) => by.length >= needed)
  const proposed = Math.min(confirmed?.height ?? before.proposed, upTo)

  // The second stage. Record what this producer knows to be proposed, and any heights that it has left unconfirmed.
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
    const height = before.confirmedHeights?.[i] ?? before.proposed + 1 + i
    return { height, by }
  })
  tallies.push({ height: before.height + 1, by: [] })

  return tallies.map(({ height, by }) => ({ height, by: height >= confirmsFrom ? by.concat(producer) : by }))
}

/** Shorter lists of tallies are not worth compacting. */
const talliesKept = 32

/**
 * Every block has a copy of the tallies, so they must not grow while the chain lacks a quorum. A tally is redundant if
 * a later block has all of its producers: whoever confirms the earlier block from now on confirms the later one too.
 */
function compact(tallies: readonly Tally[], producers: number): readonly Tally[] {
  if (tallies.length <= Math.max(talliesKept, 2 * producers)) return tallies

  const kept: Tally[] = []
  for (const tally of tallies.toReversed()) {
    const isRedundant = kept.some((later) => tally.by.every((id) => later.by.includes(id)))
    if (!isRedundant) kept.push(tally)
  }
  return kept.toReversed()
}

/**
 * The greatest height on which a quorum is locked. A producer that knows of a proposed block leaves it only for a
 * higher one. If it has reached that height on another branch, it may already have helped to propose such a rival.
 */
function highestLocked(last: Agreement['last'], producers: readonly NodeId[]): number {
  const locks = producers.flatMap((id) => last[id] ?? [])
  const needed = producersNeeded(producers.length)

  const isLocked = (height: number): boolean => {
    const holders = locks.filter(({ skipped = 0, proposed }) => skipped < height && height <= proposed)
    return holders.length >= needed
  }
  return Math.max(0, ...locks.map(({ proposed }) => proposed).filter(isLocked))
}

/**
 * The lowest height that a producer may confirm, given the greatest height at which it has produced on any branch.
 * Confirming a lower one could count toward two conflicting branches.
 */
export function confirmableFrom(lastProduced: number): number {
  return lastProduced + 1
}
