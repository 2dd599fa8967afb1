import type { NodeId } from '../../core/index.ts'
import type { DelegatedProofOfStakeState, Entry } from '../../protocols/delegated-proof-of-stake/index.ts'
import { ancestry, entryIn } from './added-blocks.ts'

// Checks the finality that a simulated node of delegated proof of stake has derived for a block. It states the rules a
// second time, and shares no code with the protocol. An _entry_ is a block together with what the node has derived.
//
// - With each block, its producer confirms the heights from `confirmsFrom` up to the block's own.
// - A quorum is more than two thirds of the `schedule`, the list of current producers. A height is `proposed` once a
//   quorum has confirmed it. It is `irreversible` once a quorum has shown that it knows the height to be proposed.
// - A newly elected schedule waits in `next` until the electing block is irreversible, and then takes over. The `term`
//   identifies a schedule by the height of the block that elected it.
//
// For example, four producers build one chain in turn, so the quorum is three. Blocks 1, 2 and 3 each confirm height 1,
// so it is proposed at block 3. With blocks 3, 4 and 5, three producers show that they know this, so it is irreversible
// at block 5.
//
// `checkFinality` returns the end of the sentence "The node has a block that …", or undefined if all is well.

/** Checks how far the block's branch is proposed and irreversible, and that a waiting schedule takes over on time. */
export function checkFinality(state: DelegatedProofOfStakeState, entry: Entry, parent: Entry): string | undefined {
  const { schedule, next } = parent
  const { proposed, irreversible } = computeFinality(state, entry, parent)

  // A waiting schedule takes over as soon as the block that elected it, at `next.height`, is irreversible. The proposed
  // and the irreversible height then both restart from there.
  const handsOver = next !== undefined && irreversible >= next.height
  const expected = handsOver
    ? { schedule: next.schedule, term: next.height, proposed: next.height, irreversible: next.height }
    : { schedule, term: parent.term ?? 0, proposed, irreversible }
  const found = {
    schedule: entry.schedule,
    term: entry.term,
    proposed: entry.proposed,
    irreversible: entry.irreversible,
  }

  // Under the rules checked here, `electedAt` equals `term`. Only the rules of earlier releases let them differ.
  if ((entry.electedAt ?? 0) > entry.irreversible) return 'begins a schedule whose election is not irreversible'
  if (!handsOver && next !== undefined && entry.next?.height !== next.height) return 'drops the waiting schedule'
  if (JSON.stringify(found) === JSON.stringify(expected)) return undefined
  return `shows ${JSON.stringify(found)} instead of ${JSON.stringify(expected)}`
}

/** Computes the greatest heights that are proposed and irreversible after this block, under the parent's schedule. */
function computeFinality(
  state: DelegatedProofOfStakeState,
  entry: Entry,
  parent: Entry,
): { proposed: number; irreversible: number } {
  // The blocks that count toward a quorum, newest first. Two quorums are sure to share an honest producer only if they
  // come from the same schedule, so blocks of earlier schedules are left out. So are the blocks up to the irreversible
  // height, which cannot confirm anything above it.
  const countedBlocks = [entry, ...blocksOfSchedule(state, parent, parent.irreversible)]
  const isQuorum = (producers: ReadonlySet<NodeId>): boolean => 3 * producers.size > 2 * parent.schedule.length

  // Stage 1: find the proposed height. Only a height that the new block confirms can have gained a quorum. If block 9
  // confirms from 6 on, and 6 is proposed already, then the candidates are 9, 8 and 7. `ancestry` lists them in that
  // order, so the first one with a quorum is the highest.
  const newlyConfirmed = ancestry(state, entry, Math.max(parent.proposed, entry.block.confirmsFrom - 1))
  const highestWithQuorum = newlyConfirmed.find(({ height }) => isQuorum(producersConfirming(height, countedBlocks)))
  const proposed = highestWithQuorum?.height ?? parent.proposed

  // Stage 2: find the irreversible height, which is the highest on which a quorum is locked (`producersLockedOn`).
  // That needs the proposed height as of each block. Earlier entries store it, but the value in the new entry is under
  // test, so the result of stage 1 takes its place.
  const proposedAt = (counted: Entry): number => (counted === entry ? proposed : counted.proposed)
  const isLocked = (height: number): boolean => isQuorum(producersLockedOn(height, countedBlocks, proposedAt))

  let irreversible = proposed
  while (irreversible > parent.irreversible && !isLocked(irreversible)) irreversible--

  return { proposed, irreversible }
}

/** Returns the producers that have confirmed this height with one of the blocks. */
function producersConfirming(height: number, countedBlocks: readonly Entry[]): Set<NodeId> {
  const confirming = countedBlocks.filter((entry) => entry.block.confirmsFrom <= height && height <= entry.height)
  return new Set(confirming.map(({ block }) => block.producer))
}

/**
 * Returns the producers that are _locked_ on this branch's block at `height`, so that they cannot help a rival block
 * on another branch. Two conditions must hold:
 *
 * - The producer has made a block at which `height` was already proposed. An honest producer then builds on no branch
 *   with a lower proposed height, so it will not help a rival in the future.
 * - It has not helped a rival in the past. Such help would have left a _gap_ in its confirmations on this branch, at
 *   `height` or above. Suppose that it confirms up to height 8 here, and then 9 to 11 on another branch. It never
 *   confirms a height twice, so its next block here confirms from 12 on, and 9 to 11 are a gap.
 */
function producersLockedOn(
  height: number,
  countedBlocks: readonly Entry[],
  proposedAt: (entry: Entry) => number,
): Set<NodeId> {
  const informed = new Set<NodeId>()
  const withGap = new Set<NodeId>()
  const confirmedUpTo = new Map<NodeId, number>()

  // Go through the blocks from the oldest to the newest.
  for (const entry of countedBlocks.toReversed()) {
    const { producer, confirmsFrom } = entry.block
    // The producer has skipped the heights from `gapStart` to `gapEnd` since its previous block here. That counts if
    // the range is not empty (gapEnd ≥ gapStart), and reaches the height in question (gapEnd ≥ height).
    const gapStart = (confirmedUpTo.get(producer) ?? 0) + 1
    const gapEnd = confirmsFrom - 1
    if (gapEnd >= Math.max(height, gapStart)) withGap.add(producer)
    if (proposedAt(entry) >= height) informed.add(producer)
    confirmedUpTo.set(producer, entry.height)
  }
  return new Set([...informed].filter((producer) => !withGap.has(producer)))
}

/** Returns `tip` and its ancestors above the height `floor`, newest first, if they were made under `tip`'s schedule. */
export function blocksOfSchedule(state: DelegatedProofOfStakeState, tip: Entry, floor: number): Entry[] {
  const term = tip.term ?? 0
  // A block is made under its parent's schedule.
  return ancestry(state, tip, floor).filter(({ block }) => (entryIn(state, block.parent).term ?? 0) === term)
}
