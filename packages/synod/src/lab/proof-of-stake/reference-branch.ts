// A reference implementation of the proof-of-stake rules (Ethereum's Casper FFG) for one branch of a blockchain. It is
// written for clarity instead of speed, and shares no code with the protocol, so comparing the two finds bugs in
// either.
//
// Time is divided into _slots_, each with at most one block, and a fixed number of slots make an _epoch_. An epoch's
// _checkpoint_ is the block in its first slot or, if that slot is empty, the latest block before it. A `Checkpoint`
// holds the epoch's number and that block's ID (`root`).
//
// Validators vote for a _link_ from a source checkpoint to a later target checkpoint. If the source is _justified_, and
// validators with two thirds of the stake vote for the link, then the target becomes justified too. If the target is
// the next checkpoint after the source, the source becomes _finalized_, and can never be reverted. The genesis block is
// justified and finalized from the start.

import type { BlockId, Checkpoint } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block, Branch, ProofOfStakeOptions, Vote } from '../../protocols/proof-of-stake/index.ts'
import { contradict } from './conflicting-votes.ts'

/** The state of a branch after its newest block. Checkpoints are referred to by the numbers of their epochs. */
export interface ReferenceBranch {
  /** The current epoch. */
  readonly epoch: number
  /** The branch's newest block. */
  readonly last: BlockId
  /** The remaining stake of each validator. */
  readonly stakes: Readonly<Record<NodeId, number>>
  /** The checkpoint block of each epoch in `justified`, and of the current and the previous epoch. */
  readonly roots: Readonly<Record<number, BlockId>>
  /** The justified epochs, without those before the finalized one. */
  readonly justified: readonly number[]
  /** The latest finalized epoch. */
  readonly finalized: number
  /** The votes whose target is the current epoch or the previous one. */
  readonly votes: readonly Vote[]
}

/** The branch that has only the genesis block. */
export function referenceGenesis(genesis: BlockId, options: ProofOfStakeOptions): ReferenceBranch {
  const { stakes } = options.genesis
  return { epoch: 0, last: genesis, stakes, roots: { 0: genesis }, justified: [0], finalized: 0, votes: [] }
}

/** The checkpoint of an epoch. Its root is empty if the branch does not keep that epoch in `roots`. */
export function checkpointOf({ roots }: ReferenceBranch, epoch: number): Checkpoint {
  return { epoch, root: roots[epoch] ?? '' }
}

/** The latest justified checkpoint. */
export function justifiedOf(branch: ReferenceBranch): Checkpoint {
  return checkpointOf(branch, Math.max(...branch.justified))
}

/** Advances the branch to the given epoch, without adding blocks. */
export function referenceIn(epoch: number, branch: ReferenceBranch, options: ProofOfStakeOptions): ReferenceBranch {
  let result = branch
  while (result.epoch < epoch) result = endEpoch(result, options)
  return result
}

/** Counts the votes, penalizes absent validators, and begins the next epoch. */
function endEpoch(branch: ReferenceBranch, { leakQuotient }: ProofOfStakeOptions): ReferenceBranch {
  const { epoch } = branch
  const { justified, finalized } = countVotes(branch)
  const stakes = stakesAfterInactivityLeak(branch, finalized, leakQuotient)

  // The newest block is the next epoch's checkpoint, unless a block arrives later for that epoch's first slot.
  const roots = { [epoch]: checkpointOf(branch, epoch).root, [epoch + 1]: branch.last }
  for (const justifiedEpoch of justified) roots[justifiedEpoch] = checkpointOf(branch, justifiedEpoch).root

  const votes = branch.votes.filter(({ target }) => target.epoch === epoch)
  return { epoch: epoch + 1, last: branch.last, stakes, roots, justified, finalized, votes }
}

/**
 * Returns the justified epochs and the finalized epoch that follow from the branch's votes. For example, if epoch 3 is
 * justified, a link with two thirds of the stake has this effect:
 *
 *   3 → 4    justifies 4, and finalizes 3
 *   3 → 5    justifies 5, and finalizes 3 only if 4 is justified too
 *   3 → 6    justifies 6, and finalizes nothing
 */
function countVotes(branch: ReferenceBranch): Pick<ReferenceBranch, 'justified' | 'finalized'> {
  const stakeOf = (ids: readonly NodeId[]): number => ids.reduce((sum, id) => sum + (branch.stakes[id] ?? 0), 0)
  const totalStake = stakeOf(Object.keys(branch.stakes))

  const justified = new Set(branch.justified)
  let { finalized } = branch
  for (const target of [branch.epoch - 1, branch.epoch]) {
    for (const source of branch.justified) {
      const votesForLink = branch.votes.filter((vote) => vote.source.epoch === source && vote.target.epoch === target)
      const stakeForLink = stakeOf(votesForLink.map(({ validator }) => validator))
      if (totalStake === 0 || 3 * stakeForLink < 2 * totalStake) continue

      justified.add(target)
      // A link also finalizes its source if it skips a single epoch, and that epoch is justified.
      const finalizesSource = target === source + 1 || (target === source + 2 && justified.has(source + 1))
      if (finalizesSource) finalized = Math.max(finalized, source)
    }
  }
  return { justified: [...justified].filter((epoch) => epoch >= finalized), finalized }
}

const epochsBeforeLeak = 4

/**
 * If nothing has been finalized for more than `epochsBeforeLeak` epochs, the validators that did not vote for the
 * previous epoch lose a growing fraction of their stake. The active ones thus eventually hold two thirds again. The
 * larger `leakQuotient` is, the slower the loss.
 */
function stakesAfterInactivityLeak(
  branch: ReferenceBranch,
  finalized: number,
  leakQuotient: number,
): ReferenceBranch['stakes'] {
  const { epoch, votes } = branch
  const votesOfLastEpoch = votes.filter(({ target }) => target.epoch === epoch - 1)
  const activeValidators = new Set(votesOfLastEpoch.map(({ validator }) => validator))
  const lostFraction = Math.max(0, epoch - finalized - epochsBeforeLeak) / leakQuotient

  const stakes = { ...branch.stakes }
  for (const [id, stake] of Object.entries(stakes))
    if (!activeValidators.has(id)) stakes[id] = Math.max(0, Math.ceil(stake * (1 - lostFraction)))
  return stakes
}

/**
 * Adds a block to a branch. Returns the new branch or, if the block is invalid, a string that says why. Signatures are
 * not checked.
 */
export function referenceAfter(
  parent: ReferenceBranch,
  block: Block,
  options: ProofOfStakeOptions,
): ReferenceBranch | string {
  const before = referenceIn(Math.floor(block.slot / options.slotsPerEpoch), parent, options)
  const isCheckpoint = block.slot % options.slotsPerEpoch === 0
  const roots = isCheckpoint ? { ...before.roots, [before.epoch]: block.id } : before.roots

  if (hasNoStake(before.stakes, block.producer)) return 'its producer has no stake'

  const stakes = stakesAfterSlashing(before.stakes, block)
  if (typeof stakes === 'string') return stakes

  const votes = [...before.votes]
  const after = { ...before, last: block.id, stakes, roots, votes }
  for (const vote of block.votes) {
    const broken = brokenByVote(vote, after)
    if (broken !== undefined) return broken
    votes.push(vote)
  }
  return after
}

function hasNoStake(stakes: ReferenceBranch['stakes'], id: NodeId): boolean {
  return (stakes[id] ?? 0) === 0
}

/**
 * A block may carry two kinds of evidence for slashing: pairs of votes that contradict each other, and pairs of
 * different blocks that one validator has produced for the same slot. Returns the stakes after the offenders have lost
 * theirs or, if the evidence is invalid, a string that says why.
 */
function stakesAfterSlashing(
  before: ReferenceBranch['stakes'],
  { proofs: votePairs, equivocations: blockPairs }: Block,
): ReferenceBranch['stakes'] | string {
  if (!votePairs.every(([one, other]) => contradict(one, other))) return 'its evidence shows no offense'
  if (blockPairs.some(({ blocks }) => blocks[0].id === blocks[1].id)) return 'its evidence shows one block'

  const stakes = { ...before }
  const slashed = [...votePairs.map(([vote]) => vote.validator), ...blockPairs.map(({ producer }) => producer)]
  for (const id of slashed) {
    if (hasNoStake(stakes, id)) return `it slashes ${id}, which has no stake`
    stakes[id] = 0
  }
  return stakes
}

/**
 * Says why a block must not add this vote to the branch, or returns undefined. A vote must link checkpoints of the
 * branch, and target the current epoch or the previous one.
 */
function brokenByVote({ validator, source, target }: Vote, branch: ReferenceBranch): string | undefined {
  const isOnBranch = ({ epoch, root }: Checkpoint): boolean => branch.roots[epoch] === root
  if (hasNoStake(branch.stakes, validator)) return `it has a vote by ${validator}, which has no stake`
  if (!isOnBranch(target) || target.epoch < branch.epoch - 1) return 'it has a vote for another checkpoint'
  if (!isOnBranch(source) || !branch.justified.includes(source.epoch)) return 'it has a vote from an unjustified source'
  if (source.epoch >= target.epoch) return 'it has a vote whose target is not after its source'

  const hasVoted = branch.votes.some((other) => other.validator === validator && other.target.epoch === target.epoch)
  return hasVoted ? `it has a second vote by ${validator}` : undefined
}

/** Describes the first difference between the protocol's state of a branch and the reference. Undefined if none. */
export function differenceOf(branch: Branch, reference: ReferenceBranch): string | undefined {
  // The protocol keeps the checkpoints of the previous and the current epoch, in that order.
  const [, currentCheckpoint] = branch.checkpoints
  const comparisons = [
    { name: 'stakes', actual: branch.stakes, expected: reference.stakes },
    { name: 'checkpoint', actual: currentCheckpoint, expected: checkpointOf(reference, reference.epoch) },
    { name: 'justified checkpoint', actual: branch.justified.at(-1), expected: justifiedOf(reference) },
    { name: 'finalized checkpoint', actual: branch.finalized, expected: checkpointOf(reference, reference.finalized) },
  ]

  // The values are compared as JSON. Given a list of keys, `JSON.stringify` writes them in that order, so equal objects
  // give equal texts. This list covers both checkpoints and stakes.
  const keyOrder = ['epoch', 'root', ...Object.keys(branch.stakes)]
  for (const { name, actual, expected } of comparisons) {
    const actualText = JSON.stringify(actual, keyOrder)
    const expectedText = JSON.stringify(expected, keyOrder)
    if (actualText !== expectedText) return `has the ${name} ${actualText} instead of ${expectedText}`
  }
  return undefined
}
