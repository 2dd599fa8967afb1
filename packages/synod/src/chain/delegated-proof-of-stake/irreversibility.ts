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
   * The greatest height that more than two thirds of the producers have shown they know to be proposed. No conflicting
   * block can become irreversible.
   */
  readonly irreversible: number
  /** The producers that confirmed each block after the proposed one, oldest first. */
  readonly confirmations: readonly (readonly NodeId[])[]
  /** The height of each producer's last block in this branch, and the proposed height as of that block. */
  readonly last: Readonly<Record<NodeId, { readonly height: number; readonly proposed: number }>>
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
  if (confirmsFrom <= (before.last[producer]?.height ?? 0)) return undefined
  const height = before.height + 1
  const needed = producersNeeded(producers.length)
  const confirmations = [...before.confirmations, []].map((by, i) =>
    before.proposed + 1 + i >= confirmsFrom ? by.concat(producer) : by,
  )
  // A quorum for a block also covers its ancestors, even those that some producers were not allowed to confirm.
  const confirmed = confirmations.findLastIndex((by) => by.length >= needed)
  const newest = Math.min(confirmed, upTo - before.proposed - 1)
  const proposed = before.proposed + newest + 1
  const last = { ...before.last, [producer]: { height, proposed } }
  const known = producers.map((id) => last[id]?.proposed ?? 0).toSorted((a, b) => b - a)
  const irreversible = Math.max(before.irreversible, known[needed - 1] ?? 0)
  return { height, proposed, irreversible, confirmations: confirmations.slice(newest + 1), last }
}

/**
 * The lowest height that a producer may confirm, given the greatest height at which it has produced on any branch.
 * Confirming a lower one could count toward two conflicting branches.
 */
export function confirmableFrom(lastProduced: number): number {
  return lastProduced + 1
}
