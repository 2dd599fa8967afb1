import type { BlockId } from '../../chain/index.ts'
import type { Block, ProofOfStake, ProofOfStakeState, Vote } from '../../protocols/proof-of-stake/index.ts'
import { forgedSignature } from './forging-validator.ts'
import { contradict, textOf } from './conflicting-votes.ts'
import { checkpointOf, differenceOf, justifiedOf } from './reference-branch.ts'
import { entryIn, type ReferenceTree } from './reference-tree.ts'

// The rules that an honest proof-of-stake validator must follow in a simulated run. Most compare it with an independent
// implementation (`ReferenceTree`).
//
// Time is divided into epochs, and each epoch has one _checkpoint_ block, whose ID is the checkpoint's `root`. A vote
// links a source checkpoint to a later target. Two thirds of the stake on a link from a _justified_ source justify the
// target too. If the target is the very next checkpoint, they also _finalize_ the source.
//
// A block's _branch_ is the stakes and checkpoints that result from the chain up to that block.

/**
 * Tests a node's state, and describes the violation, if any. The result is reported to a `Check`, which is the
 * simulator's named record of whether a rule was tested and whether it held.
 */
export type Rule = (state: ProofOfStakeState) => string | undefined

/** False while the node waits for a trusted checkpoint, or for that checkpoint's block. */
function isTakingPart({ awaitsCheckpoint, tree, finalized }: ProofOfStakeState): boolean {
  return !awaitsCheckpoint && finalized.root in tree.entries
}

/** The last block of the node's chain (`applied`). At first that is the genesis block, whose ID is `ledger.chain`. */
function headOf({ applied, ledger }: ProofOfStakeState): BlockId {
  return applied.at(-1)?.id ?? ledger.chain
}

/** Each accepted block is valid, and leads to the right stakes and checkpoints. */
export function blockRule(reference: ReferenceTree): Rule {
  const checked = new Set<BlockId>()

  return (state) => {
    // `decided` lists the node's final blocks, and `open` the others. Skip the final blocks that were checked before.
    const firstNew = state.decided.findLastIndex((id) => checked.has(id)) + 1
    for (const id of [...state.decided.slice(firstNew), ...state.open]) {
      const entry = state.tree.entries[id]
      if (entry === undefined || checked.has(id)) continue
      checked.add(id)

      const { block } = entry
      const expected = hasForgedSignature(block) ? 'it has a forged signature' : reference.branchOf(state, id)
      // A string describes the rule that the block breaks.
      if (typeof expected === 'string') return `accepted a block for slot ${block.slot}, although ${expected}`

      const difference = differenceOf(entry, expected)
      if (difference !== undefined) return `${difference} after the block for slot ${block.slot}`
    }
    return undefined
  }
}

/** Whether a block, vote or the like has the simulated attackers' forged signature. No real one has that length. */
function isForged({ signature }: { readonly signature: { readonly length: number } }): boolean {
  return signature.length === forgedSignature.length
}

/** Whether the block, or anything in it, is forged. */
function hasForgedSignature(block: Block): boolean {
  // The evidence that a leader has produced two blocks for one slot consists of their IDs and signatures.
  const seals = block.equivocations.flatMap(({ blocks }) => blocks)
  const signedParts = [block, ...block.payments, ...block.votes, ...block.proofs.flat(), ...seals]
  return signedParts.some(isForged)
}

/** The node's head is the one that the reference selects. */
export function checkHead(state: ProofOfStakeState, reference: ReferenceTree): string | undefined {
  if (!isTakingPart(state)) return undefined
  const actual = entryIn(state, headOf(state))
  const expected = entryIn(state, reference.head(state))
  if (actual === expected) return undefined
  return `follows the block for slot ${actual.block.slot} instead of the one for slot ${expected.block.slot}`
}

/**
 * A node must have decided every block that the votes on its own chain finalize. Conversely, its last decided block
 * must be finalized by the votes on the branch of some open block, which need not be the head.
 */
export function finalityRule(reference: ReferenceTree): Rule {
  // The decided blocks for which such a branch has been found. The search is not repeated for them.
  const verifiedFinal = new Set<BlockId>()

  return (state) => {
    if (!isTakingPart(state)) return undefined
    const heightFinalizedBy = (id: BlockId): number => {
      // Votes are counted when an epoch ends, so a branch can finalize more as time passes, without a further block.
      const branch = reference.branchAsOfNow(state, id)
      // `branch.finalized` is an epoch. Look up its checkpoint, and then that block's entry in the node's tree.
      return entryIn(state, checkpointOf(branch, branch.finalized).root).height
    }

    const { decided } = state
    const finalizedHeight = heightFinalizedBy(headOf(state))
    if (decided.length < finalizedHeight)
      return `has decided ${decided.length} blocks, although its head finalizes ${finalizedHeight}`

    // Votes for a block are carried by later blocks. Those are not decided yet, so only the open blocks are searched.
    const last = decided.at(-1)
    if (last === undefined || verifiedFinal.has(last)) return undefined
    const isSupported = state.open.some((id) => id in state.tree.entries && heightFinalizedBy(id) >= decided.length)
    if (!isSupported) return `has decided block ${decided.length}, which no votes finalize`
    for (const id of decided) verifiedFinal.add(id)
    return undefined
  }
}

/**
 * The votes that a node holds are genuine, count in the fork choice, and yield evidence if they conflict. For each
 * validator, `votes` has the votes received from it, `latest` the one that the fork choice counts, and `proofs` any
 * evidence that it has cast conflicting votes.
 */
export function checkKnownVotes({ votes, latest, proofs }: ProofOfStakeState): string | undefined {
  for (const [validator, all] of Object.entries(votes)) {
    // The comparison is quadratic and runs at every step, so it covers only the newest votes.
    const recent = all.slice(-8)
    if (recent.some(isForged)) return `has accepted a forged vote in the name of ${validator}`
    // The checks below apply only to a validator that has not been caught with conflicting votes.
    if (validator in proofs) continue

    if (recent.some((one) => recent.some((other) => contradict(one, other))))
      return `has conflicting votes by ${validator}, but no evidence`

    const newest = recent.at(-1)
    if (newest === undefined) continue

    // The fork choice must count the newest of these votes, unless it counts one of a later epoch. The block that a
    // vote supports is called `head` in the vote, and `root` in `latest`.
    const counted = latest[validator]
    const countsLaterVote = counted !== undefined && counted.targetEpoch > newest.target.epoch
    if (!countsLaterVote && counted?.root !== newest.head) return `does not count the latest vote by ${validator}`
  }
  return undefined
}

/** A new vote links the latest justified checkpoint of the validator's head to the current one. */
export function checkOwnVote(
  { state, options }: ProofOfStake,
  vote: Vote,
  reference: ReferenceTree,
): string | undefined {
  if (!isTakingPart(state)) return 'voted before it had the trusted checkpoint'

  const epoch = Math.floor(state.slot / options.slotsPerEpoch)
  const branch = reference.branchAsOfEpoch(epoch, state, headOf(state))
  const actual = `${textOf(vote.source)} to ${textOf(vote.target)} with head ${vote.head}`
  const expected = `${textOf(justifiedOf(branch))} to ${textOf(checkpointOf(branch, epoch))} with head ${branch.last}`
  return actual === expected ? undefined : `voted from ${actual}, instead of from ${expected}`
}
