// Finality in proof of stake, by the rules of Casper FFG. Time is divided into epochs, and a checkpoint is an epoch
// with its boundary block (`root`). Validators vote for links between checkpoints. A checkpoint is first "justified" by
// a link that leads to it, and then "finalized" by a link that leads on from it.

import type { BlockId } from '../block-tree.ts'
import { isSame, type Checkpoint } from './fork-choice.ts'

/** A Casper FFG link from a justified source checkpoint to a later target checkpoint. */
export interface Link {
  readonly source: Checkpoint
  readonly target: Checkpoint
}

/** A link with the total stake that voted for it. */
export interface SupportedLink extends Link {
  readonly stake: number
}

/** The checkpoints that are justified, and those among them that are finalized and so can never be reverted. */
export interface Finality {
  readonly justified: readonly Checkpoint[]
  readonly finalized: readonly Checkpoint[]
}

/** Whether this stake is at least two thirds of the total. Unlike in Tendermint, exactly two thirds is enough. */
export function isSupermajority(stake: number, total: number): boolean {
  return 3 * stake >= 2 * total
}

/**
 * Computes the justified and finalized checkpoints (Buterin and Griffith 2017, §2). A supermajority link from a
 * justified checkpoint to a descendant justifies the descendant. It also finalizes its source if the target is in the
 * next epoch. A checkpoint is not finalized merely because its child was justified from another source.
 *
 * Votes that are included an epoch late lead to links that span two epochs. Such a link finalizes its source if the
 * checkpoint in between is justified (Buterin and others 2020, definition 4.9, for k = 2).
 *
 * `first` is the checkpoint from which the chain starts, which is final by definition. `total` is the stake of all
 * validators together.
 */
export function finalityOf(
  first: Checkpoint,
  links: readonly SupportedLink[],
  total: number,
  isAncestor: (ancestor: BlockId, descendant: BlockId) => boolean,
): Finality {
  return finalityAfter({ justified: [first], finalized: [first] }, links, total, isAncestor)
}

/** Like `finalityOf`, but continues from an earlier result. Checkpoints stay justified even if the stakes change. */
export function finalityAfter(
  before: Finality,
  links: readonly SupportedLink[],
  total: number,
  isAncestor: (ancestor: BlockId, descendant: BlockId) => boolean,
): Finality {
  // Whether a checkpoint is in the epoch after `source`, and on the branch from `source` to `target`.
  const isBetween = ({ epoch, root }: Checkpoint, source: Checkpoint, target: Checkpoint): boolean =>
    epoch === source.epoch + 1 && isAncestor(source.root, root) && isAncestor(root, target.root)

  const supermajorityLinks = links.filter(
    ({ source, target, stake }) =>
      isSupermajority(stake, total) && source.epoch < target.epoch && isAncestor(source.root, target.root),
  )

  // Process links in order of target epoch, so that each source is justified before it is needed.
  const justified = [...before.justified]
  const finalized = [...before.finalized]
  for (const { source, target } of supermajorityLinks.toSorted((a, b) => a.target.epoch - b.target.epoch)) {
    if (!includes(justified, source)) continue
    if (!includes(justified, target)) justified.push(target)

    const skipsJustifiedCheckpoint =
      target.epoch === source.epoch + 2 && justified.some((middle) => isBetween(middle, source, target))
    const isFinal = target.epoch === source.epoch + 1 || skipsJustifiedCheckpoint
    if (isFinal && !includes(finalized, source)) finalized.push(source)
  }
  return { justified, finalized }
}

function includes(checkpoints: readonly Checkpoint[], wanted: Checkpoint): boolean {
  return checkpoints.some((checkpoint) => isSame(checkpoint, wanted))
}
