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
  /** The producers that confirmed each block after the proposed one, oldest first. */
  readonly confirmations: readonly (readonly NodeId[])[]
  /**
   * The height of each producer's last block in this branch, and the proposed height as of that block. `skipped` is
   * the greatest height that it left unconfirmed here, because it had reached that height on another branch.
   */
  readonly last: Readonly<
    Record<NodeId, { readonly height: number; readonly proposed: number; readonly skipped?: number }>
  >
}

export const firstAgreement: Agreement = { height: 0, proposed: 0, irreversible: 0, confirmations: [], last: {} }

/** The quorum size: strictly more than two thirds, so three out of three producers. */
export function producersNeeded(producers: number): number {
  return Math.floor((2 * producers) / 3) + 1
}

/**
 * Applies the next block to the two-stage confirmation state (EOSIO/eos#2718). Returns undefined if the block is
 * invalid because its producer confirms a height twice. Blocks above `upTo` do not become proposed, because the next
 * schedule's producers must confirm them.
 */
export function agreementAfter(
  before: Agreement,
  { producer, confirmsFrom }: ProducedBlock,
  producers: readonly NodeId[],
  upTo: number = Infinity,
): Agreement | undefined {
  const previous = before.last[producer] ?? { height: 0, skipped: 0 }
  if (confirmsFrom <= previous.height) return undefined
  const height = before.height + 1
  const needed = producersNeeded(producers.length)
  const confirmations = [...before.confirmations, []].map((by, i) =>
    before.proposed + 1 + i >= confirmsFrom ? by.concat(producer) : by,
  )
  // A quorum for a block also covers its ancestors, even those that some producers were not allowed to confirm.
  const confirmed = confirmations.findLastIndex((by) => by.length >= needed)
  const newest = Math.min(confirmed, upTo - before.proposed - 1)
  const proposed = before.proposed + newest + 1
  const skipped = confirmsFrom > previous.height + 1 ? confirmsFrom - 1 : (previous.skipped ?? 0)
  const last = { ...before.last, [producer]: { height, proposed, skipped } }
  const irreversible = Math.max(before.irreversible, highestLocked(last, producers))
  return { height, proposed, irreversible, confirmations: confirmations.slice(newest + 1), last }
}

/**
 * The greatest height on which a quorum is locked. A producer that knows of a proposed block leaves it only for a higher
 * one. If it has reached that height on another branch, it may already have helped to propose such a rival.
 */
function highestLocked(last: Agreement['last'], producers: readonly NodeId[]): number {
  const locks = producers.flatMap((id) => last[id] ?? [])
  const isLocked = (height: number): boolean =>
    locks.filter(({ skipped = 0, proposed }) => skipped < height && height <= proposed).length >=
    producersNeeded(producers.length)
  return Math.max(0, ...locks.map(({ proposed }) => proposed).filter(isLocked))
}

/** Whether a quorum has shown that it knows this height to be proposed. Without a fork, it is then irreversible. */
export function isAcknowledged({ last }: Agreement, height: number, producers: readonly NodeId[]): boolean {
  return producers.filter((id) => (last[id]?.proposed ?? 0) >= height).length >= producersNeeded(producers.length)
}

/**
 * The lowest height that a producer may confirm, given the greatest height at which it has produced on any branch.
 * Confirming a lower one could count toward two conflicting branches.
 */
export function confirmableFrom(lastProduced: number): number {
  return lastProduced + 1
}
