import type { BlockId } from '../block-tree.ts'
import type { NodeId } from '../../core/index.ts'

/**
 * A finality vote spans the epochs from its source to its target. These fields decide whether its validator is slashed,
 * which means that it loses stake.
 */
export interface Span {
  /** The epoch from which the vote leads. */
  readonly source: number
  /** The later epoch to which it leads. */
  readonly target: number
  /** The block that it votes for. */
  readonly root: BlockId
}

/** A vote with the validators that signed it. */
export interface CastVote extends Span {
  readonly validators: readonly NodeId[]
}

/**
 * The slashing condition that two votes by one validator violate (Buterin and Griffith, "Casper the Friendly Finality
 * Gadget", 2017, §2). A `double-vote` is two different votes for the same target epoch. In a `surround`, one vote's
 * span strictly contains the other's.
 */
export type Offence = 'double-vote' | 'surround'

/** The offence that one validator commits by signing both votes, or undefined if they are compatible. */
export function offenceOf(one: Span, other: Span): Offence | undefined {
  if (one.target === other.target) return isSame(one, other) ? undefined : 'double-vote'
  return surrounds(one, other) || surrounds(other, one) ? 'surround' : undefined
}

/** Both comparisons are strict: votes that share a source or a target do not surround each other. */
function surrounds(outer: Span, inner: Span): boolean {
  return outer.source < inner.source && inner.target < outer.target
}

/** Whether two votes with the same target are identical. */
function isSame(one: Span, other: Span): boolean {
  return one.source === other.source && one.root === other.root
}

/** Two conflicting votes, and the validators that signed both. */
export interface Evidence {
  readonly offence: Offence
  /** The surrounding vote comes first. For a double vote, the earlier one does. */
  readonly votes: readonly [CastVote, CastVote]
  readonly validators: readonly NodeId[]
}

/** Returns the slashing evidence that a new vote forms with earlier votes. */
export function evidenceAgainst(vote: CastVote, earlier: readonly CastVote[]): Evidence[] {
  return earlier.flatMap((before) => {
    const offence = offenceOf(vote, before)
    const earlierSigners = new Set(before.validators)
    const validators = vote.validators.filter((id) => earlierSigners.has(id))
    if (offence === undefined || validators.length === 0) return []

    return { offence, votes: surrounds(vote, before) ? [vote, before] : [before, vote], validators }
  })
}
