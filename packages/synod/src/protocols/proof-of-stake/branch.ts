import {
  finalityAfter,
  isSame,
  leakedStake,
  type BlockId,
  type Checkpoint,
  type SupportedLink,
  type TreeEntry,
} from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { epochOf } from './duties.ts'
import type { ProofOfStakeOptions } from './options.ts'
import { isOffence, type Vote } from './vote.ts'

/**
 * The stakes, checkpoints and votes of a branch, derived from its blocks alone. Each block in the tree has one.
 *
 * Time is divided into slots, with at most one block each, and slots are grouped into epochs. An epoch's _checkpoint_
 * is the block at which it begins, whose ID is the checkpoint's `root`.
 *
 * A vote _links_ a justified checkpoint (its source) to a later one (its target). Once two thirds of the stake have
 * voted for that link, the target becomes _justified_. The source then becomes _finalized_ if the target is in the next
 * epoch, or two epochs later with a justified checkpoint in between (Casper §2, Gasper §4.5). The genesis block is both
 * from the start.
 *
 * For example, with C1 as the checkpoint of epoch 1, and so on:
 *
 *     during epoch    two thirds vote for    justified at its end    finalized at its end
 *     1               genesis → C1           C1
 *     2               C1 → C2                C2                      C1
 *     3               (too few votes)
 *     4               C2 → C4                C4                      none, because C3 is not justified
 */
export interface Branch {
  /** The remaining stakes. They change at epoch boundaries, and when a validator is slashed. */
  readonly stakes: Readonly<Record<NodeId, number>>
  /** The latest few justified checkpoints, oldest first. None is older than the finalized one. */
  readonly justified: readonly Checkpoint[]
  /** Older justified checkpoints that no longer fit in `justified`. Only a long time without finality leads to any. */
  readonly justifiedEarlier?: CheckpointList | undefined
  readonly finalized: Checkpoint
  /** The checkpoints of the previous and current epochs. Blocks may still include votes for both. */
  readonly checkpoints: readonly [Checkpoint, Checkpoint]
  /** The votes for these checkpoints that the branch contains. */
  readonly votes: readonly Vote[]
}

/** A linked list, newest first. Branches share it, so that a new epoch does not copy it. */
interface CheckpointList {
  readonly checkpoint: Checkpoint
  readonly rest: CheckpointList | undefined
}

/** The maximum length of `Branch.justified`. It must be at least four, the most that the rules of finality look at. */
const justifiedMax = 6

export function firstBranch(genesis: BlockId, { genesis: { stakes } }: ProofOfStakeOptions): Branch {
  const first = { epoch: 0, root: genesis }
  return { stakes, justified: [first], finalized: first, checkpoints: [first, first], votes: [] }
}

/**
 * Advances the branch to this epoch as if no further block were produced. `last` is the ID of its last block, which
 * therefore becomes the checkpoint of each epoch on the way.
 */
export function branchIn(epoch: number, branch: Branch, last: BlockId, options: ProofOfStakeOptions): Branch {
  let advanced = branch
  while (currentEpochOf(advanced) < epoch) advanced = nextEpoch(advanced, last, options)
  return advanced
}

function currentEpochOf({ checkpoints }: Branch): number {
  return checkpoints[1].epoch
}

/** The branch's state at this block's slot, before the block's contents are applied. */
export function branchAtSlot(
  { id, slot }: Pick<Block, 'id' | 'slot'>,
  parent: TreeEntry<Block, Branch>,
  options: ProofOfStakeOptions,
): Branch {
  const epoch = epochOf(slot, options)
  // An entry of the tree has the fields of its `Branch`, and others besides. Copy only those of the `Branch`.
  const branch = branchIn(epoch, parent, parent.block.id, options)
  const { stakes, justified, justifiedEarlier, finalized, checkpoints, votes } = branch

  // `branchIn` has assumed that the epoch's first slot is empty, and made an earlier block the checkpoint. If this
  // block is in the first slot, it is the checkpoint itself.
  const isFirstSlot = slot % options.slotsPerEpoch === 0
  return {
    stakes,
    justified,
    justifiedEarlier,
    finalized,
    checkpoints: isFirstSlot ? [checkpoints[0], { epoch, root: id }] : checkpoints,
    votes,
  }
}

/** Extends the branch by one block, or returns undefined if it is invalid. Signatures are verified elsewhere. */
export function branchAfter(
  parent: TreeEntry<Block, Branch>,
  block: Block,
  options: ProofOfStakeOptions,
): Branch | undefined {
  const { id, slot, producer, votes } = block
  const before = branchAtSlot({ id, slot }, parent, options)
  if (slot <= parent.block.slot || !hasStake(before, producer)) return undefined

  const stakes = stakesAfterSlashing(before, block)
  if (stakes === undefined) return undefined

  const branch = { ...before, stakes, votes: [...before.votes] }
  for (const vote of votes) {
    if (!canContain(branch, vote)) return undefined
    branch.votes.push(vote)
  }
  return branch
}

/**
 * Takes the whole stake of each validator against which the block has evidence. Returns undefined if the evidence is
 * invalid. That includes evidence against a validator that has no stake left, so none is slashed twice.
 */
function stakesAfterSlashing(before: Branch, { proofs, equivocations }: Block): Branch['stakes'] | undefined {
  // A proof must be a pair of conflicting votes by one validator. An equivocation is a pair of blocks for one slot.
  if (!proofs.every(isOffence)) return undefined
  const conflictingVoters = proofs.map(([vote]) => vote.validator)
  const equivocators = equivocations.map((equivocation) => equivocation.producer)

  const stakes = { ...before.stakes }
  for (const guilty of [...conflictingVoters, ...equivocators]) {
    if (!hasStake({ stakes }, guilty)) return undefined
    stakes[guilty] = 0
  }
  return stakes
}

export function hasStake({ stakes }: Pick<Branch, 'stakes'>, validator: NodeId): boolean {
  return (stakes[validator] ?? 0) > 0
}

export function totalOf(stakes: Branch['stakes']): number {
  return Object.values(stakes).reduce((sum, stake) => sum + stake, 0)
}

export function latestJustified({ justified }: Branch): Checkpoint {
  return present(justified.at(-1), 'the finalized checkpoint is justified')
}

function isJustified({ justified, justifiedEarlier }: Branch, checkpoint: Checkpoint): boolean {
  if (justified.some((other) => isSame(other, checkpoint))) return true

  // The list is ordered newest first, so skip the checkpoints of later epochs.
  let list = justifiedEarlier
  while (list !== undefined && list.checkpoint.epoch > checkpoint.epoch) list = list.rest
  return list !== undefined && isSame(list.checkpoint, checkpoint)
}

/**
 * Whether the branch's next block may include the vote. Its source must be justified, and its target must be one of the
 * last two checkpoints. Its validator must have stake, and no other vote for that epoch in the branch.
 */
export function canContain(branch: Branch, vote: Vote): boolean {
  const { source, target, validator } = vote
  return (
    source.epoch < target.epoch &&
    branch.checkpoints.some((other) => isSame(other, target)) &&
    isJustified(branch, source) &&
    hasStake(branch, validator) &&
    !branch.votes.some((other) => other.validator === validator && other.target.epoch === target.epoch)
  )
}

/**
 * Processes an epoch boundary: counts the epoch's votes and the late votes for the previous epoch. If finality has
 * stalled, validators that did not vote lose stake (the inactivity leak).
 */
function nextEpoch(branch: Branch, last: BlockId, { leakQuotient }: ProofOfStakeOptions): Branch {
  const [previous, current] = branch.checkpoints
  const { justified, justifiedEarlier, finalized } = countVotes(branch)

  // The time for including votes for the previous epoch ends now. A validator without one has missed that epoch.
  const votersOfPreviousEpoch = new Set(
    branch.votes.filter(({ target }) => target.epoch === previous.epoch).map((vote) => vote.validator),
  )
  const afterLeak = ([id, stake]: readonly [NodeId, number]): readonly [NodeId, number] => {
    if (votersOfPreviousEpoch.has(id)) return [id, stake]

    // `leakedStake` returns what is left after the penalty, which is all of it while finality is recent. Round up, as
    // Ethereum does. Otherwise even a tiny stake would lose a whole unit per epoch.
    const epochsWithoutFinality = current.epoch - finalized.epoch
    const remaining = Math.ceil(leakedStake(stake, epochsWithoutFinality, leakQuotient))
    return [id, Math.max(0, remaining)]
  }

  return {
    stakes: Object.fromEntries(Object.entries(branch.stakes).map(afterLeak)),
    justified,
    justifiedEarlier,
    finalized,
    checkpoints: [current, { epoch: current.epoch + 1, root: last }],
    votes: branch.votes.filter(({ target }) => target.epoch === current.epoch),
  }
}

/** The justified and finalized checkpoints after the branch's votes are counted. */
function countVotes(branch: Branch): Pick<Branch, 'justified' | 'justifiedEarlier' | 'finalized'> {
  const { justified, finalized } = applyFinalityRules(branch)

  // Checkpoints that no longer fit in `justified` move to the linked list, which is emptied when finality advances.
  let justifiedEarlier = isSame(finalized, branch.finalized) ? branch.justifiedEarlier : undefined
  for (const checkpoint of justified.slice(0, -justifiedMax)) justifiedEarlier = { checkpoint, rest: justifiedEarlier }
  return { justified: justified.slice(-justifiedMax), justifiedEarlier, finalized }
}

/** Counts the branch's votes. The returned `justified` list may be longer than `justifiedMax`. */
function applyFinalityRules(branch: Branch): Pick<Branch, 'justified' | 'finalized'> {
  const links = linksOf(branch)

  // `finalityAfter` applies Casper's rules, and appends to the lists of justified and finalized checkpoints. It counts
  // a link only if its source is in the justified list. But an old source may have moved to `justifiedEarlier`, so the
  // justified sources are put at the front of the list for this one call.
  const prependedSources = links.map(({ source }) => source).filter((source) => isJustified(branch, source))
  const before = { justified: [...prependedSources, ...branch.justified], finalized: [branch.finalized] }

  // The total is at least 1, so that nothing is finalized when no stake is left.
  const totalStake = Math.max(1, totalOf(branch.stakes))
  // A link's target always descends from its source here, because a branch has votes only for its own checkpoints.
  const isDescendant = (): boolean => true
  const after = finalityAfter(before, links, totalStake, isDescendant)

  // Remove the prepended sources again, and the checkpoints that are older than the finalized one.
  const finalized = after.finalized.at(-1) ?? branch.finalized
  const justified = after.justified.slice(prependedSources.length).filter(({ epoch }) => epoch >= finalized.epoch)
  return { justified, finalized }
}

/** The links for which the branch has votes, with the stake behind each. */
function linksOf({ votes, stakes }: Branch): SupportedLink[] {
  const links = new Map<string, SupportedLink>()
  for (const { source, target, validator } of votes) {
    const name = `${source.epoch} ${target.epoch}`
    const stake = (links.get(name)?.stake ?? 0) + (stakes[validator] ?? 0)
    links.set(name, { source, target, stake })
  }
  return [...links.values()]
}
