import type { TreeEntry } from '../../chain/index.ts'
import {
  branchAfter,
  branchIn,
  firstBranch,
  genesisOf,
  type Block,
  type Branch,
  type ProofOfStakeOptions,
  type Vote,
} from '../../protocols/proof-of-stake/index.ts'
import {
  differenceOf,
  referenceAfter,
  referenceGenesis,
  referenceIn,
  type ReferenceBranch,
} from './reference-branch.ts'

// One branch in the model of epochs-model.ts, whose epochs have two slots. Each block is applied both to the protocol's
// rules and to an independent "reference" implementation of them, and the results are compared.

/**
 * One of the two competing branches, named `a` and `b`. Its block IDs are its name followed by the slot. The protocol's
 * type `Branch` is not a list of blocks, but the state that they lead to: stakes, checkpoints and counted votes.
 */
export interface Side {
  readonly name: string
  /** The newest block, together with the `Branch` state that the protocol's rules compute for it. */
  readonly head: TreeEntry<Block, Branch>
  /** The same state, as the reference computes it. */
  readonly reference: ReferenceBranch
  /** How the protocol's rules have differed from the reference, if they have. */
  readonly mistake: string | undefined
}

/** A branch with the genesis block in slot 0, and empty blocks in slots 1 and 2. Slot 2 is the first of epoch 1. */
export function firstSide(name: string, options: ProofOfStakeOptions): Side {
  const block = { ...genesisOf(options), id: 'genesis', parent: '' }
  // A `TreeEntry` is a branch state together with its block, the block's height, and its place in the order of arrival.
  const head = { ...firstBranch(block.id, options), block, height: 0, arrival: 0 }
  const root = { name, head, reference: referenceGenesis(block.id, options), mistake: undefined }
  const inSlotOne = addBlock(root, [], options)
  return addBlock(inSlotOne, [], options)
}

/** Adds a block with these votes in the next slot. */
export function addBlock(side: Side, votes: readonly Vote[], options: ProofOfStakeOptions): Side {
  const { name, head } = side
  const slot = head.block.slot + 1
  // The block is a copy of its parent, in a new position. The next block will be a copy of this one in turn, and must
  // not inherit its votes. So the head keeps the version without votes.
  const withoutVotes = { ...head.block, id: `${name}${slot}`, parent: head.block.id, producer: 'v0', slot }
  const block = { ...withoutVotes, votes }

  // Compute the state after the block in both ways.
  const branch = branchAfter(head, block, options)
  const reference = referenceAfter(side.reference, block, options)

  // The reference returns a string if the block breaks a rule, and the protocol returns undefined.
  if (typeof reference === 'string') return { ...side, mistake: `block ${block.id} is invalid: ${reference}` }
  if (branch === undefined) return { ...side, mistake: `block ${block.id} is valid, but was rejected` }

  // Also compare the states that the next epoch would begin with if no further block came, which `branchIn` and
  // `referenceIn` compute. Otherwise the late votes of the model's last epoch would never be counted.
  const nextEpoch = reference.epoch + 1
  const difference =
    differenceOf(branch, reference) ??
    differenceOf(branchIn(nextEpoch, branch, block.id, options), referenceIn(nextEpoch, reference, options))

  // The first mistake is kept. Every slot has a block, so the slot serves as the height and the order of arrival.
  const mistake = side.mistake ?? (difference === undefined ? undefined : `branch ${name} ${difference}`)
  return { name, head: { ...branch, block: withoutVotes, height: slot, arrival: slot }, reference, mistake }
}
