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
 * Each epoch has a checkpoint. A vote links a justified checkpoint (its source) to a later one (its target). The target
 * becomes justified once two thirds of the stake have voted for that link. A justified checkpoint becomes finalized
 * once it has justified one of the next checkpoints in turn (Casper §2, Gasper §4.5).
 */
export interface Branch {
  /** The remaining stakes. They change at epoch boundaries, and when a validator is slashed. */
  readonly stakes: Readonly<Record<NodeId, number>>
  /** The latest justified checkpoints, oldest first. None is older than the finalized one. */
  readonly justified: readonly Checkpoint[]
  /** The other justified checkpoints since the finalized one. Only a long time without finality leads to any. */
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

/** The maximum length of `Branch.justified`. Finalization looks at the last four at most. */
const justifiedMax = 6

export function firstBranch(genesis: BlockId, { genesis: { stakes } }: ProofOfStakeOptions): Branch {
  const first = { epoch: 0, root: genesis }
  return { stakes, justified: [first], finalized: first, checkpoints: [first, first], votes: [] }
}

/**
 * Advances the branch through empty slots to this epoch. `last` is its last block, which becomes the checkpoint of each
 * epoch that has no block.
 */
export function branchIn(epoch: number, branch: Branch, last: BlockId, options: ProofOfStakeOptions): Branch {
  let result = branch
  while (result.checkpoints[1].epoch < epoch) result = nextEpoch(result, last, options)
  return result
}

/** The branch's state at this block's slot, before the block's contents are applied. */
export function branchFor(
  { id, slot }: Pick<Block, 'id' | 'slot'>,
  parent: TreeEntry<Block, Branch>,
  options: ProofOfStakeOptions,
): Branch {
  const epoch = epochOf(slot, options)
  const branch = branchIn(epoch, parent, parent.block.id, options)
  const { stakes, justified, justifiedEarlier, finalized, checkpoints, votes } = branch

  // An epoch's checkpoint is the block in its first slot, or the latest earlier block if that slot is empty.
  const isFirst = slot % options.slotsPerEpoch === 0
  return {
    stakes,
    justified,
    justifiedEarlier,
    finalized,
    checkpoints: isFirst ? [checkpoints[0], { epoch, root: id }] : checkpoints,
    votes,
  }
}

/** Extends the branch by one block, or returns undefined if it is invalid. Signatures are verified elsewhere. */
export function branchAfter(
  parent: TreeEntry<Block, Branch>,
  block: Block,
  options: ProofOfStakeOptions,
): Branch | undefined {
  const { id, slot, producer, votes, proofs, equivocations } = block
  const before = branchFor({ id, slot }, parent, options)
  if (slot <= parent.block.slot || !hasStake(before, producer)) return undefined
  // Each of the block's `proofs` must be a pair of conflicting votes by one validator.
  if (!proofs.every(isOffence)) return undefined

  // Slash the validators against which the block has evidence. None may be slashed twice.
  const stakes = { ...before.stakes }
  const conflictingVoters = proofs.map(([vote]) => vote.validator)
  const equivocators = equivocations.map((equivocation) => equivocation.producer)
  for (const guilty of [...conflictingVoters, ...equivocators]) {
    if (!hasStake({ stakes }, guilty)) return undefined
    stakes[guilty] = 0
  }

  const branch = { ...before, stakes, votes: [...before.votes] }
  for (const vote of votes) {
    if (!canContain(branch, vote)) return undefined
    branch.votes.push(vote)
  }
  return branch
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

  let list = justifiedEarlier
  while (list !== undefined && list.checkpoint.epoch > checkpoint.epoch) list = list.rest
  return list !== undefined && isSame(list.checkpoint, checkpoint)
}

/**
 * Whether the branch's next block may include the vote. Its source must be justified, and its target must be one of the
 * last two checkpoints.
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

  const active = new Set(
    branch.votes.filter(({ target }) => target.epoch === previous.epoch).map((vote) => vote.validator),
  )
  const afterLeak = ([id, stake]: readonly [NodeId, number]): readonly [NodeId, number] => {
    if (active.has(id)) return [id, stake]
    // Round the penalty down, as Ethereum does. Otherwise even a tiny stake would lose a whole unit per epoch.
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
  const links = linksOf(branch)
  // A link's source may be only in `justifiedEarlier`, which `finalityAfter` does not see. So the justified sources are
  // put in front of its input, and are cut off its result again below.
  const sources = links.map(({ source }) => source).filter((source) => isJustified(branch, source))
  const before = { justified: [...sources, ...branch.justified], finalized: [branch.finalized] }

  // The branch has votes only for its own checkpoints, so ancestry needs no check. The total is at least 1, so that
  // nothing is finalized when no stake is left.
  const counted = finalityAfter(before, links, Math.max(1, totalOf(branch.stakes)), () => true)
  const finalized = counted.finalized.at(-1) ?? branch.finalized
  const justified = counted.justified.slice(sources.length).filter(({ epoch }) => epoch >= finalized.epoch)

  // Checkpoints that no longer fit in `justified` move to the linked list, which is emptied when finality advances.
  let justifiedEarlier = isSame(finalized, branch.finalized) ? branch.justifiedEarlier : undefined
  for (const checkpoint of justified.slice(0, -justifiedMax)) justifiedEarlier = { checkpoint, rest: justifiedEarlier }
  return { justified: justified.slice(-justifiedMax), justifiedEarlier, finalized }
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
