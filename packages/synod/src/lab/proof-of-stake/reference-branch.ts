// A second statement of the rules for a branch, written for clarity instead of speed. It shares no code with the
// protocol, so a comparison finds a mistake in either.
import type { BlockId, Checkpoint } from '../../chain/index.ts'
import type { NodeId } from '../../core/index.ts'
import type { Block, Branch, ProofOfStakeOptions, Vote } from '../../protocols/proof-of-stake/index.ts'

/** The state of a branch. Epochs identify its checkpoints. */
export interface ReferenceBranch {
  readonly epoch: number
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

/** The slashing conditions. */
export function contradict(one: Omit<Vote, 'signature'>, other: Omit<Vote, 'signature'>): boolean {
  if (one.validator !== other.validator) return false
  if (one.target.epoch === other.target.epoch)
    return (
      textOf(one.source) !== textOf(other.source) || one.target.root !== other.target.root || one.head !== other.head
    )
  return (one.source.epoch - other.source.epoch) * (one.target.epoch - other.target.epoch) < 0
}

/** The branch at the start of this epoch, if no further block is added. */
export function referenceIn(epoch: number, branch: ReferenceBranch, options: ProofOfStakeOptions): ReferenceBranch {
  let result = branch
  while (result.epoch < epoch) result = endEpoch(result, options)
  return result
}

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

  const active = votersOf(votes.filter(({ target }) => target.epoch === epoch - 1))
  const penalty = Math.max(0, epoch - finalized - 4) / leakQuotient
  const stakes = { ...branch.stakes }
  for (const [id, stake] of Object.entries(stakes))
    if (!active.includes(id)) stakes[id] = Math.max(0, Math.ceil(stake * (1 - penalty)))

  const roots = { [epoch]: checkpointOf(branch, epoch).root, [epoch + 1]: branch.last }
  const kept = [...justified].filter((one) => one >= finalized)
  for (const one of kept) roots[one] = checkpointOf(branch, one).root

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
  const roots = block.slot % options.slotsPerEpoch === 0 ? { ...before.roots, [before.epoch]: block.id } : before.roots
  const stakes = { ...before.stakes }
  const hasNoStake = (id: NodeId): boolean => (stakes[id] ?? 0) === 0
  if (hasNoStake(block.producer)) return 'its producer has no stake'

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
    const isOwn = ({ epoch, root }: Checkpoint): boolean => roots[epoch] === root
    if (hasNoStake(validator)) return `it has a vote by ${validator}, which has no stake`
    if (!isOwn(target) || target.epoch < before.epoch - 1) return 'it has a vote for another checkpoint'
    if (!isOwn(source) || !before.justified.includes(source.epoch)) return 'it has a vote from an unjustified source'
    if (source.epoch >= target.epoch) return 'it has a vote whose target is not after its source'
    if (votes.some((one) => one.validator === validator && one.target.epoch === target.epoch))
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
  for (const [name, pair] of Object.entries(pairs)) {
    const [actual, expected] = pair.map((value) =>
      JSON.stringify(value, ['epoch', 'root', ...Object.keys(branch.stakes)]),
    )
    if (actual !== expected) return `has the ${name} ${actual} instead of ${expected}`
  }
  return undefined
}
