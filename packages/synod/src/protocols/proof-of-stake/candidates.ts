// The fork choice picks the head, the block on which the node builds and votes. It starts at the latest justified
// checkpoint, a block for which two thirds of the stake have voted. At each fork, it takes the side with more stake
// behind it, until it reaches a "tip": a block without children.
//
// Only the descendants of the finalized block can win. While nothing is finalized, they grow without bound, and so
// would the cost of each choice. This file therefore limits the search to the "candidates": one block, the "base", and
// its descendants. The base starts as the finalized block, and moves up to a recent block for as long as the head is
// certain to descend from that one:
//
//     finalized ─ a ─ b ─ base ─ c ─ d        The candidates are base, c, d and e.
//                 └── r          └── e        r is a "rival": a branch that the search leaves out.
//
// If a rival gains enough votes or a new block, the search starts again from the finalized block.
//
// Time is divided into slots of at most one block each, and slots are grouped into epochs. The `root` of a checkpoint
// or vote is the ID of the block that it names.

import { heaviestHead, isSame, type BlockId, type VotedBlock } from '../../chain/index.ts'
import { present } from '../../core/index.ts'
import { latestJustified } from './branch.ts'
import { epochOf } from './duties.ts'
import type { Candidates } from './state.ts'
import { addToStrands, outlineOf, strandsFrom, tipsOf } from './strands.ts'
import { epochsToCount, ownEpochOf, tallyOf, type Tally } from './tally.ts'
import { entryOf, type Validator } from './validator.ts'

/** The base stays this many epochs' worth of blocks below the head, so that ordinary forks begin above it. */
const epochsAboveBase = 2

/** Applies the fork choice rule. The finalized block must be in the tree. */
export function bestHead(node: Validator): BlockId {
  const { state } = node

  // First bring the last call's candidates up to date. Reuse them if they still certainly contain the head. A `Tally`
  // holds the inputs of the fork choice, such as the weight of each vote.
  const known = state.candidates
  if (known !== undefined && addNewBlocks(node, known)) {
    const tally = tallyOf(node, known)
    if (containsHead(node, known, tally)) return search(node, known, tally)
  }

  // Otherwise start again from the finalized block. That leaves out no branch that could win.
  const all = candidatesFrom(node, state.finalized.root, /* justifiedEpoch */ 0)
  state.candidates = all
  return search(node, all, tallyOf(node, all))
}

/** Moves the base up to a block closer to the head, if that cannot change the result of the fork choice. */
export function narrowCandidates(node: Validator): void {
  const { state, chain, options } = node
  const current = state.candidates
  const newBaseHeight = chain.ledger.height - epochsAboveBase * options.slotsPerEpoch
  if (current === undefined || newBaseHeight <= entryOf(node, current.base).height) return

  const newBase = present(chain.at(newBaseHeight), 'the chain has a block at each height')
  const tally = tallyOf(node, current)
  // `tally.justified` is the latest checkpoint that any current tip has justified. So no tip that is now left out has
  // justified a later one.
  const narrowed = candidatesFrom(node, newBase, tally.justified.epoch)

  // A tip may be left out only once all its votes are counted, because until then it may yet justify a later
  // checkpoint, and win. The count ends `epochsToCount` epochs after the tip's own.
  const hasAllVotesCounted = (tip: BlockId): boolean =>
    ownEpochOf(entryOf(node, tip)) + epochsToCount <= epochOf(state.slot, options)
  const leftOutTips = tipsOf(current).filter((tip) => !isCandidate(narrowed, tip))
  if (leftOutTips.every(hasAllVotesCounted) && containsHead(node, narrowed, tallyOf(node, narrowed)))
    state.candidates = narrowed
}

/** `places` has an entry for each candidate, with its position among them. */
function isCandidate({ places }: Candidates, id: BlockId): boolean {
  return id in places
}

/**
 * Collects the base and its descendants. They are stored as "strands", runs of blocks without a fork (`strands.ts`).
 *
 * `justifiedEpoch` is the latest epoch that a branch without the base can have justified. `containsHead` needs it to
 * tell whether such a branch might win.
 */
function candidatesFrom(node: Validator, base: BlockId, justifiedEpoch: number): Candidates {
  const { state, chain } = node
  // `state.open` lists the blocks that are not final yet, in order of arrival. `examined` counts those considered.
  const candidates = { ...strandsFrom(base), base, justifiedEpoch, examined: state.open.length }

  // A block's descendants arrive after it, so the earlier blocks are skipped. `addToStrands` ignores a later block that
  // does not descend from the base.
  for (const id of state.open.slice(state.open.lastIndexOf(base) + 1)) {
    const entry = chain.tree.get(id)
    if (entry !== undefined) addToStrands(candidates, entry.block)
  }
  return candidates
}

/**
 * Adds the blocks that have arrived since the last call. At the first one that does not descend from the base, it stops
 * and returns false. The candidates may then be incomplete, and the caller must replace them.
 */
function addNewBlocks(node: Validator, candidates: Candidates): boolean {
  const { open } = node.state
  const arrived = open.slice(candidates.examined)
  candidates.examined = open.length
  return arrived.every((id) => addToStrands(candidates, entryOf(node, id).block))
}

/**
 * Whether a search of all blocks would pass through the base. Two conditions ensure that: no branch that was left out
 * has justified a later checkpoint than the candidates have, and the candidates outweigh all those branches together.
 */
function containsHead(node: Validator, candidates: Candidates, tally: Tally): boolean {
  if (candidates.base === node.state.finalized.root) return true

  const mayRivalHaveLaterCheckpoint = tally.justified.epoch < candidates.justifiedEpoch
  if (mayRivalHaveLaterCheckpoint) return false

  const lead = leadOverRivals(node, candidates, tally)
  return lead > 0
}

/**
 * The weight of the votes for the candidates, minus that of the votes for rival branches. `state.latest` has each
 * validator's latest vote, and `stakes` has its weight. `boost` is extra weight for the current slot's block, if that
 * arrived on time. It counts like one more vote.
 */
function leadOverRivals({ state, chain }: Validator, candidates: Candidates, { stakes, boost }: Tally): number {
  const weights = Object.entries(state.latest).map(([id, { root }]) => ({ root, weight: stakes[id] ?? 0 }))
  if (boost !== undefined) weights.push(boost)

  let lead = 0
  for (const { root, weight } of weights) {
    const entry = chain.tree.get(root)
    // A block of the main chain that is not a candidate is an ancestor of the base. A vote for it supports no rival.
    if (isCandidate(candidates, root)) lead += weight
    else if (entry !== undefined && chain.at(entry.height) !== root) lead -= weight
  }
  return lead
}

/**
 * Runs the fork choice, `heaviestHead`, on an "outline" of the candidates. That is a smaller tree of the same shape,
 * which has only the blocks that can affect the result.
 */
function search(node: Validator, candidates: Candidates, { tips, justified, stakes, boost }: Tally): BlockId {
  const { latest } = node.state

  // The search starts at the justified checkpoint. If that is not a candidate, it is an ancestor of them all, and the
  // base takes its place.
  const startRoot = isCandidate(candidates, justified.root) ? justified.root : candidates.base
  const start = { epoch: justified.epoch, root: startRoot }
  // Every candidate descends from the finalized block, so `heaviestHead` need not check that. Epoch 0 turns that off.
  const finalized = { epoch: 0, root: candidates.base }

  // Besides the forks and tips, the outline must keep the start and every block that carries weight.
  const marked = [start.root, ...Object.values(latest).map(({ root }) => root)]
  if (boost !== undefined) marked.push(boost.root)

  // `heaviestHead` accepts only a branch whose justified checkpoint equals the one at which it starts. So if the base
  // has taken the place of that checkpoint above, it must take its place in the blocks too.
  const blocks = outlineOf(candidates, marked).map(({ id, parent }): VotedBlock => {
    // For each tip, `tips` has the latest checkpoint that it has justified.
    const justifiedHere = tips.get(id) ?? latestJustified(entryOf(node, id))
    return { id, parent, finalized, justified: isSame(justifiedHere, justified) ? start : justifiedHere }
  })

  const input = { blocks, justified: start, finalized, votes: latest, stakes }
  return heaviestHead(boost === undefined ? input : { ...input, boost })
}
