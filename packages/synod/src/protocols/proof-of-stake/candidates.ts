// The input of the fork choice, which picks the head: the tip of the branch with the most stake voting for it.
//
// The "candidates" are one block, the "base", and its descendants. A "tip" is a block without children. The base is
// normally the finalized block. Without finality its descendants grow without bound, so the base moves up to a recent
// block for as long as the head is certain to descend from it.
//
// An entry's `checkpoints[1]` is the checkpoint of its own epoch. A checkpoint's or vote's `root` is a block ID, and
// `places` has a key for each candidate.
import {
  heaviestHead,
  isSame,
  type BlockId,
  type Checkpoint,
  type TreeEntry,
  type VotedBlock,
} from '../../chain/index.ts'
import { present, type NodeId } from '../../core/index.ts'
import type { Block } from './block.ts'
import { branchIn, latestJustified, totalOf, type Branch } from './branch.ts'
import { epochOf } from './duties.ts'
import type { Candidates } from './state.ts'
import { addToStrands, outlineOf, strandsFrom, tipsOf } from './strands.ts'
import { entryOf, type Validator } from './validator.ts'

/** The base stays this many epochs' worth of blocks below the head, so that ordinary forks begin above it. */
const epochsAboveBase = 2

/** A block's votes can be counted until this many epochs after its own have begun. */
const epochsToCount = 2

/** Applies the fork choice rule. The finalized block must be in the tree. */
export function bestHead(node: Validator): BlockId {
  const { state } = node

  // Try the candidates from the last call. If they may not contain the head, start again from the finalized block.
  const known = state.candidates
  if (known !== undefined && addNewBlocks(node, known)) {
    const tally = tallyOf(node, known)
    if (containsHead(node, known, tally)) return search(node, known, tally)
  }

  const all = candidatesFrom(node, state.finalized.root, 0)
  state.candidates = all
  return search(node, all, tallyOf(node, all))
}

/** Moves the base closer to the head, if that cannot change the result. */
export function narrowCandidates(node: Validator): void {
  const { state, chain, options } = node
  const wide = state.candidates
  const height = chain.ledger.height - epochsAboveBase * options.slotsPerEpoch
  if (wide === undefined || height <= entryOf(node, wide.base).height) return

  const base = present(chain.at(height), 'the chain has a block at each height')
  const tally = tallyOf(node, wide)
  const narrow = candidatesFrom(node, base, tally.justified.epoch)

  // A tip whose votes are still to be counted may yet justify a later checkpoint.
  const isCounted = (tip: BlockId): boolean =>
    entryOf(node, tip).checkpoints[1].epoch + epochsToCount <= epochOf(state.slot, options)
  const leftOut = tipsOf(wide).filter((tip) => !(tip in narrow.places))
  if (leftOut.every(isCounted) && containsHead(node, narrow, tallyOf(node, narrow))) state.candidates = narrow
}

/** Advances the branch through the epochs that have ended, until all its votes are counted. */
export function withVotesCounted({ state, options }: Validator, entry: TreeEntry<Block, Branch>): Branch {
  const last = entry.checkpoints[1].epoch + epochsToCount
  return branchIn(Math.min(epochOf(state.slot, options), last), entry, entry.block.id, options)
}

/** The base and its descendants. They can be used only while they justify `justifiedEpoch` or a later epoch. */
function candidatesFrom(node: Validator, base: BlockId, justifiedEpoch: number): Candidates {
  const { state, chain } = node
  const candidates = { ...strandsFrom(base), base, justifiedEpoch, examined: state.open.length }

  // A block's descendants arrive after it.
  for (const id of state.open.slice(state.open.lastIndexOf(base) + 1)) {
    const entry = chain.tree.get(id)
    if (entry !== undefined) addToStrands(candidates, entry.block)
  }
  return candidates
}

/** Adds the blocks that have arrived since the last call. Returns false if one of them does not descend from the base. */
function addNewBlocks(node: Validator, candidates: Candidates): boolean {
  const { open } = node.state
  const arrived = open.slice(candidates.examined)
  candidates.examined = open.length
  return arrived.every((id) => addToStrands(candidates, entryOf(node, id).block))
}

/** The checkpoints and weights that the fork choice uses. */
interface Tally {
  /** The latest checkpoint that each tip has justified. */
  readonly tips: ReadonlyMap<BlockId, Checkpoint>
  /** The latest of those checkpoints. */
  readonly justified: Checkpoint
  readonly stakes: Readonly<Record<NodeId, number>>
  /**
   * The extra weight of a block that arrived early in the current slot, as a share of the stake that votes per slot.
   */
  readonly boost: { readonly root: BlockId; readonly weight: number } | undefined
}

function tallyOf(node: Validator, candidates: Candidates): Tally {
  const { state, options } = node

  // Votes take effect when their epoch ends, even if no later block exists yet.
  const tips = new Map<BlockId, Checkpoint>()
  for (const tip of tipsOf(candidates)) tips.set(tip, latestJustified(withVotesCounted(node, entryOf(node, tip))))
  const justified = [...tips.values()].reduce(laterCheckpoint)

  const stakes = { ...entryOf(node, justified.root).stakes }
  // A validator against which we hold slashing evidence has no weight.
  for (const validator in state.proofs) stakes[validator] = 0

  const committee = totalOf(stakes) / options.slotsPerEpoch
  const boost =
    state.timely?.slot === state.slot ? { root: state.timely.root, weight: committee * options.boost } : undefined
  return { tips, justified, stakes, boost }
}

/**
 * The checkpoint of the later epoch. Two branches can justify the same epoch, once the stake of the validators that are
 * absent from each has leaked away. The larger ID then wins, so that all nodes choose the same one.
 */
function laterCheckpoint(first: Checkpoint, second: Checkpoint): Checkpoint {
  if (first.epoch !== second.epoch) return first.epoch > second.epoch ? first : second
  return first.root > second.root ? first : second
}

/**
 * Whether a search of all blocks would pass through the base. It does if the latest justified checkpoint is on a branch
 * of the candidates, and they outweigh all other branches together.
 */
function containsHead(node: Validator, candidates: Candidates, { justified, stakes, boost }: Tally): boolean {
  const { state, chain } = node
  if (candidates.base === state.finalized.root) return true
  if (justified.epoch < candidates.justifiedEpoch) return false

  const weights = Object.entries(state.latest).map(([id, { root }]) => ({ root, weight: stakes[id] ?? 0 }))
  if (boost !== undefined) weights.push(boost)

  // The weight of the votes for the candidates, minus that of the votes for rival branches.
  let lead = 0
  for (const { root, weight } of weights) {
    const entry = chain.tree.get(root)
    if (root in candidates.places) lead += weight
    // A vote for an ancestor of the base supports no rival.
    else if (entry !== undefined && chain.at(entry.height) !== root) lead -= weight
  }
  return lead > 0
}

/** Runs the fork choice on an outline of the candidates, which has only the blocks that can affect the result. */
function search(node: Validator, candidates: Candidates, { tips, justified, stakes, boost }: Tally): BlockId {
  const { latest } = node.state

  // The justified checkpoint is either a candidate or an ancestor of them all.
  const start = { epoch: justified.epoch, root: justified.root in candidates.places ? justified.root : candidates.base }
  // The base serves as the search's finalized checkpoint, because every block of the outline descends from it.
  const finalized = { epoch: 0, root: candidates.base }

  const marked = [start.root, ...Object.values(latest).map(({ root }) => root)]
  if (boost !== undefined) marked.push(boost.root)

  const blocks = outlineOf(candidates, marked).map(({ id, parent }): VotedBlock => {
    const justifiedHere = tips.get(id) ?? latestJustified(entryOf(node, id))
    return { id, parent, finalized, justified: isSame(justifiedHere, justified) ? start : justifiedHere }
  })

  const input = { blocks, justified: start, finalized, votes: latest, stakes }
  return heaviestHead(boost === undefined ? input : { ...input, boost })
}
