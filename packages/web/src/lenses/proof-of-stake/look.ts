import { present, type NodeId } from 'synod/internal/core'
import type { ProofOfStakeState } from 'synod/internal/protocols/proof-of-stake'
import type { ParticipantNode } from 'synod/internal/simulator'
import { keyOf, lookAtChain, rivalsOf, type ChainLook } from '../parts/blockchain.ts'

// Turns a proof-of-stake validator's state into its _look_: what the playground's picture draws for that validator.
// Each epoch has one block as its checkpoint. The validators' votes first make a checkpoint justified, and then final.

/** A validator's visible state. It inherits the newest `blocks`, and `decided`: the height of the last final one. */
export interface StakeLook extends ChainLook {
  /** The validators against which the newest blocks contain evidence. */
  readonly slashed: readonly NodeId[]
}

/** A block in the tree, with the state of the chain that ends in it, such as its stakes and checkpoints. */
type Entry = ProofOfStakeState['tree']['entries'][string]

/** This many of the newest blocks are searched for evidence, and not just one, because several may arrive at once. */
const searchedBlocks = 20
/** Writes a stake as `2.5B`, because even billions must fit in a table cell on a phone. */
const compactFormat = new Intl.NumberFormat('en', { notation: 'compact' })

/** `members` lists the validators whose stakes are shown. */
export function lookOf({ state }: ParticipantNode<ProofOfStakeState>, members: readonly NodeId[]): StakeLook {
  // `applied` lists the IDs of the blocks in the validator's chain, and `tree` holds all blocks that it knows.
  const newestBlocks = state.applied.slice(-searchedBlocks).flatMap(({ id }) => state.tree.entries[id]?.block ?? [])

  // The tip is the last block of the chain. At first it is the genesis block, whose ID is `ledger.chain`.
  const tipId = newestBlocks.at(-1)?.id ?? state.ledger.chain
  const tip = present(state.tree.entries[tipId], 'the tip is in the tree')
  // The part of the look that all blockchains share. The second argument is the status that is shown for the member.
  const look = lookAtChain(state, 'validator')

  return {
    ...look,
    slashed: newestBlocks.flatMap(accusedIn),
    // The blocks of other branches. `state.open` lists all known blocks after the last final one.
    rivals: rivalsOf(state, state.open),
    marks: checkpointMarks(tip, state.finalized.epoch),
    perMember: {
      title: 'Coins staked by',
      values: members.map((member) => compactFormat.format(tip.stakes[member] ?? 0)),
    },
    // The page lists these when the student inspects the validator.
    fields: {
      height: look.height,
      // A final checkpoint is also justified.
      'justified epoch': Math.max(tip.justified.at(-1)?.epoch ?? 0, state.finalized.epoch),
      'finalized epoch': state.finalized.epoch,
      'final height': look.decided,
    },
  }
}

/** The validators against which a block contains evidence. */
function accusedIn({ proofs, equivocations }: Entry['block']): NodeId[] {
  // A proof is a pair of conflicting votes by one validator. An equivocation is two blocks for one slot.
  const doubleVoters = proofs.map(([firstVote]) => firstVote.validator)
  const doubleProposers = equivocations.map(({ producer }) => producer)
  return [...doubleVoters, ...doubleProposers]
}

/** The validators' share of all stake, as a percentage. */
function shareOf(validators: readonly NodeId[], { stakes }: Entry): string {
  const sum = (ids: readonly NodeId[]): number => ids.reduce((total, id) => total + (stakes[id] ?? 0), 0)
  // Avoid dividing by zero if there is no stake.
  const totalStake = Math.max(1, sum(Object.keys(stakes)))
  return `${Math.round((100 * sum(validators)) / totalStake)}%`
}

/**
 * Returns a label for each checkpoint that is not final yet. The label's key is the shortened ID (`keyOf`) of the
 * checkpoint's block (`root`).
 *
 * Each checkpoint first gets a label such as `votes 40%`: the share of the stake whose votes for it are in the chain
 * that ends at `tip`. The labels of the justified ones are then replaced.
 */
function checkpointMarks(tip: Entry, finalEpoch: number): { [key: string]: string } {
  const marks: { [key: string]: string } = {}
  for (const { epoch, root } of tip.checkpoints) {
    const voters = tip.votes.filter(({ target }) => target.epoch === epoch).map(({ validator }) => validator)
    if (epoch > finalEpoch) marks[keyOf(root)] = `votes ${shareOf(voters, tip)}`
  }

  for (const { epoch, root } of tip.justified) if (epoch > finalEpoch) marks[keyOf(root)] = 'justified'
  return marks
}
