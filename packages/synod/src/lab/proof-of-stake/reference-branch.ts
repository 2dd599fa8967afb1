// A second statement of proof of stake's rules for one branch, written for clarity instead of speed. It shares no code
// with the protocol, so a comparison finds a mistake in either.
//
// Each epoch has a checkpoint block, and a vote links a justified source checkpoint to a later target. A link with two
// thirds of the stake justifies its target. It also finalizes its source, unless it skips an unjustified epoch.

import type { BlockId, Checkpoint } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block, Branch, ProofOfStakeOptions, Vote } from '../../protocols/proof-of-stake/index.ts'

/** The state of a branch. Epochs identify its checkpoints. */
export interface ReferenceBranch {
  readonly epoch: number
  /** The branch's newest block. */
  readonly last: BlockId
  readonly stakes: Readonly<Record<NodeId, number>>
  /** The checkpoint block of each epoch, from the finalized one on. */
  readonly roots: Readonly<Record<number, BlockId>>
  /** The justified epochs, from the finalized one on. */
  readonly justified: readonly number[]
  readonly finalized: number
  /** The votes for this epoch and the previous one. */
  readonly votes: readonly Vote[]
}

export function referenceGenesis(genesis: BlockId, options: ProofOfStakeOptions): ReferenceBranch {
  const { stakes } = options.genesis
  return { epoch: 0, last: genesis, stakes, roots: { 0: genesis }, justified: [0], finalized: 0, votes: [] }
}

export function checkpointOf({ roots }: ReferenceBranch, epoch: number): Checkpoint {
  return { epoch, root: roots[epoch] ?? '' }
}

export function justifiedOf(branch: ReferenceBranch): Checkpoint {
  return checkpointOf(branch, Math.max(...branch.justified))
}

export function textOf({ epoch, root }: Checkpoint): string {
  return `${epoch}:${root}`
}

/**
 * The slashing conditions: one validator has cast two different votes for an epoch, or one vote surrounds the other.
 */
export function contradict(one: Omit<Vote, 'signature'>, other: Omit<Vote, 'signature'>): boolean {
  if (one.validator !== other.validator) return false

  if (one.target.epoch === other.target.epoch) {
    const hasSameSource = textOf(one.source) === textOf(other.source)
    return !hasSameSource || one.target.root !== other.target.root || one.head !== other.head
  }

  // A vote surrounds another if its source is earlier and its target is later, so the differences have opposite signs.
  const sourceDifference = one.source.epoch - other.source.epoch
  const targetDifference = one.target.epoch - other.target.epoch
  return sourceDifference * targetDifference < 0
}

/** The branch at the start of this epoch, if no further block is added. */
export function referenceIn(epoch: number, branch: ReferenceBranch, options: ProofOfStakeOptions): ReferenceBranch {
  let result = branch
  while (result.epoch < epoch) result = endEpoch(result, options)
  return result
}

/** Counts the votes, penalizes absent validators, and begins the next epoch. */
function endEpoch(branch: ReferenceBranch, { leakQuotient }: ProofOfStakeOptions): ReferenceBranch {
  const { epoch, votes } = branch
  const stakeOf = (ids: readonly NodeId[]): number => ids.reduce((sum, id) => sum + (branch.stakes[id] ?? 0), 0)
  const votersOf = (chosen: readonly Vote[]): NodeId[] => chosen.map(({ validator }) => validator)
  const total = stakeOf(Object.keys(branch.stakes))

  const justified = new Set(branch.justified)
  let { finalized } = branch
  for (const target of [epoch - 1, epoch]) {
    for (const source of branch.justified) {
      const link = votes.filter((vote) => vote.source.epoch === source && vote.target.epoch === target)
      if (total === 0 || 3 * stakeOf(votersOf(link)) < 2 * total) continue

      justified.add(target)
      const isUnbroken = target === source + 1 || (target === source + 2 && justified.has(source + 1))
      if (isUnbroken) finalized = Math.max(finalized, source)
    }
  }

  // The inactivity leak begins after four epochs without finality.
  const active = votersOf(votes.filter(({ target }) => target.epoch === epoch - 1))
  const penalty = Math.max(0, epoch - finalized - 4) / leakQuotient
  const stakes = { ...branch.stakes }
  for (const [id, stake] of Object.entries(stakes))
    if (!active.includes(id)) stakes[id] = Math.max(0, Math.ceil(stake * (1 - penalty)))

  const roots = { [epoch]: checkpointOf(branch, epoch).root, [epoch + 1]: branch.last }
  const kept = [...justified].filter((keptEpoch) => keptEpoch >= finalized)
  for (const keptEpoch of kept) roots[keptEpoch] = checkpointOf(branch, keptEpoch).root

  const current = votes.filter(({ target }) => target.epoch === epoch)
  return { epoch: epoch + 1, last: branch.last, stakes, roots, justified: kept, finalized, votes: current }
}

/** The branch after a block, or the rule that the block breaks. Signatures are not checked. */
export function referenceAfter(
  parent: ReferenceBranch,
  block: Block,
  options: ProofOfStakeOptions,
): ReferenceBranch | string {
  const before = referenceIn(Math.floor(block.slot / options.slotsPerEpoch), parent, options)
  const isCheckpoint = block.slot % options.slotsPerEpoch === 0
  const roots = isCheckpoint ? { ...before.roots, [before.epoch]: block.id } : before.roots

  const stakes = { ...before.stakes }
  const hasNoStake = (id: NodeId): boolean => (stakes[id] ?? 0) === 0
  if (hasNoStake(block.producer)) return 'its producer has no stake'

  // `proofs` are pairs of conflicting votes, and `equivocations` are pairs of blocks for one slot.
  if (!block.proofs.every(([one, other]) => contradict(one, other))) return 'its evidence shows no offense'
  if (block.equivocations.some(({ blocks }) => blocks[0].id === blocks[1].id)) return 'its evidence shows one block'
  const slashed = [...block.proofs.map(([one]) => one.validator), ...block.equivocations.map((one) => one.producer)]
  for (const id of slashed) {
    if (hasNoStake(id)) return `it slashes ${id}, which has no stake`
    stakes[id] = 0
  }

  const votes = [...before.votes]
  for (const vote of block.votes) {
    const { validator, source, target } = vote
    const isOnBranch = ({ epoch, root }: Checkpoint): boolean => roots[epoch] === root
    if (hasNoStake(validator)) return `it has a vote by ${validator}, which has no stake`
    if (!isOnBranch(target) || target.epoch < before.epoch - 1) return 'it has a vote for another checkpoint'
    if (!isOnBranch(source) || !before.justified.includes(source.epoch))
      return 'it has a vote from an unjustified source'
    if (source.epoch >= target.epoch) return 'it has a vote whose target is not after its source'
    if (votes.some((earlier) => earlier.validator === validator && earlier.target.epoch === target.epoch))
      return `it has a second vote by ${validator}`
    votes.push(vote)
  }
  return { ...before, last: block.id, stakes, roots, votes }
}

/** Describes how the protocol's branch differs from the reference, if it does. */
export function differenceOf(branch: Branch, reference: ReferenceBranch): string | undefined {
  const pairs = {
    stakes: [branch.stakes, reference.stakes],
    checkpoint: [branch.checkpoints[1], checkpointOf(reference, reference.epoch)],
    'justified checkpoint': [branch.justified.at(-1), justifiedOf(reference)],
    'finalized checkpoint': [branch.finalized, checkpointOf(reference, reference.finalized)],
  }

  // Listing the keys makes the comparison independent of their order.
  const keys = ['epoch', 'root', ...Object.keys(branch.stakes)]
  for (const [name, pair] of Object.entries(pairs)) {
    const [actual, expected] = pair.map((value) => JSON.stringify(value, keys))
    if (actual !== expected) return `has the ${name} ${actual} instead of ${expected}`
  }
  return undefined
}
