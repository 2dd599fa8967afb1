import type { Checkpoint } from '../../chain/index.ts'
import type { Vote } from '../../protocols/proof-of-stake/index.ts'

// The slashing conditions of Casper FFG, as the simulator's checks apply them. This shares no code with the protocol.
//
// A vote is a _link_ from a source checkpoint to a later target checkpoint. A checkpoint is an epoch's number together
// with a block's ID (`root`).

export function textOf({ epoch, root }: Checkpoint): string {
  return `${epoch}:${root}`
}

/**
 * Whether two votes prove that a validator has cheated, for which it is _slashed_: it loses all its stake. A validator
 * must not cast two different votes for the same target epoch, nor a vote whose link surrounds that of another vote.
 */
export function contradict(one: Omit<Vote, 'signature'>, other: Omit<Vote, 'signature'>): boolean {
  if (one.validator !== other.validator) return false

  if (one.target.epoch === other.target.epoch) {
    // Besides its link, a vote names the newest block that the validator has seen (`head`).
    const hasSameSource = textOf(one.source) === textOf(other.source)
    return !hasSameSource || one.target.root !== other.target.root || one.head !== other.head
  }
  return surrounds(one, other) || surrounds(other, one)
}

/** For example, a link from epoch 1 to epoch 4 surrounds a link from epoch 2 to epoch 3. */
function surrounds(outer: Omit<Vote, 'signature'>, inner: Omit<Vote, 'signature'>): boolean {
  return outer.source.epoch < inner.source.epoch && outer.target.epoch > inner.target.epoch
}
