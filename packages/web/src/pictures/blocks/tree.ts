// Merges the chains of all members into one tree of blocks, and arranges it for the blockchain picture. `treeAt` builds
// the tree, `heightsToShow` picks the heights that fit, and `layOut` gives each branch a lane.
//
// The blocks come from the members' visible states (looks), which the recording has sampled over time. A look holds
// the newest `blocks` of the member's chain, and some `rivals` from other branches. A tip is a chain's last block.

import type { NodeId } from 'synod/internal/core'
import type { ChainLook, ShownBlock } from '../../lenses/parts/blockchain.ts'
import type { Look } from '../../recording/lens.ts'
import { lastLookAt, lookAt, type Recorded, type StateSample } from '../../recording/recording.ts'
import { firstAfter, timeOf } from '../../recording/sorted.ts'

/** A block, with its status across all members. */
export interface TreeBlock extends ShownBlock {
  /**
   * - `firm`: at least one member has decided it, which means that it is confirmed or final there.
   * - `open`: it is in a member's chain, but undecided.
   * - `secret`: a selfish miner withholds it.
   * - `discarded`: it is in no member's chain, or a running member has dropped it and no other running member has it.
   */
  status: 'firm' | 'open' | 'secret' | 'discarded'
  /** The members whose chains end here. */
  readonly tips: NodeId[]
  /** A short remark, such as `justified`. */
  mark: string | undefined
}

/** A block and its position in the picture. */
export interface Placed {
  readonly block: TreeBlock
  /** The position of its height among the heights that are shown. */
  readonly step: number
  /** Its position across the chain. Each branch has its own lane. */
  readonly lane: number
  /** Its nearest ancestor that is shown. */
  readonly ancestor: Placed | undefined
}

/** The blocks by key. A block's `parent` is the key of the previous block. */
export type Tree = ReadonlyMap<string, TreeBlock>

/** Only this many of each member's latest states are searched, to limit the work per frame in a long run. */
const samplesMax = 80
/** A block with payments is kept in view only while it is fewer than this many blocks below the top. */
const paymentDepthMax = 20

/** The recent blocks of all members at a moment, by key, in the order in which they appeared. */
export function treeAt(record: Recorded, at: number): Tree {
  const tree = new Map<string, TreeBlock>()

  // Collect every block that a member has recently had. Each counts as discarded until a current chain claims it.
  const recentSamples = (id: NodeId): readonly StateSample[] => {
    const end = firstAfter(record.samples(id), at, timeOf)
    return record.samples(id).slice(Math.max(0, end - samplesMax), end)
  }
  const samples = record.members.flatMap(recentSamples)
  for (const { look } of samples.toSorted((a, b) => a.at - b.at)) {
    const { blocks = [], rivals = [] } = (look ?? {}) as Partial<ChainLook>
    for (const block of [...blocks, ...rivals])
      if (!tree.has(block.key)) tree.set(block.key, { ...block, status: 'discarded', tips: [], mark: undefined })
  }

  const looks = record.members.flatMap((id) => {
    const look = lastLookAt(record, id, at) as ChainLook | undefined
    return look === undefined ? [] : [{ id, look }]
  })
  // Each chain overwrites the marks of the blocks that it shares with others. The longest chain has the latest marks,
  // so it comes last.
  for (const { id, look } of looks.toSorted((a, b) => a.look.height - b.look.height)) addChain(tree, id, look)

  // A member that is down cannot switch branches, so its chain may still claim blocks that the others have dropped.
  const running = record.members.filter((id) => lookAt(record, id, at) !== undefined)
  const currentLooks = running.map((id) => lookAt(record, id, at))
  const recentLooks = running.flatMap(recentSamples).map(({ look }) => look)
  const kept = blocksInChains(tree, currentLooks)
  for (const block of blocksInChains(tree, recentLooks)) if (!kept.has(block)) block.status = 'discarded'

  return tree
}

/** All blocks that are in the chain of one of these looks. */
function blocksInChains(tree: Tree, looks: readonly (Look | undefined)[]): ReadonlySet<TreeBlock> {
  const found = new Set<TreeBlock>()
  for (const look of looks) {
    const tip = tree.get((look as ChainLook | undefined)?.blocks.at(-1)?.key ?? '')
    for (let block = tip; block !== undefined && !found.has(block); block = tree.get(block.parent)) found.add(block)
  }
  return found
}

/** Walks back from a member's tip, and updates the status of each block in its chain. */
function addChain(tree: Tree, id: NodeId, { blocks, height, decided, marks, withheld = 0 }: ChainLook): void {
  const tip = tree.get(blocks.at(-1)?.key ?? '')
  tip?.tips.push(id)

  // The member keeps its last `withheld` blocks secret, and has decided those up to the height `decided`.
  for (let block = tip; block !== undefined; block = tree.get(block.parent)) {
    const isFirmElsewhere = block.status === 'firm'
    if (block.height > height - withheld) block.status = 'secret'
    else block.status = block.height <= decided || isFirmElsewhere ? 'firm' : 'open'

    block.mark = marks?.[block.key]
  }
}

/**
 * Chooses `count` heights to draw, in ascending order. The most interesting blocks get their heights first.
 * `highlighted` has the blocks of each highlight of a lesson's step. All highlights and a tip are drawn, even if that
 * takes more heights.
 */
export function heightsToShow(
  tree: Tree,
  count: number,
  highlighted: readonly (readonly TreeBlock[])[],
): readonly number[] {
  const newestFirst = [...tree.values()].toSorted((a, b) => b.height - a.height)
  const topHeight = newestFirst[0]?.height ?? 0
  const inChains = newestFirst.filter(({ status }) => status !== 'discarded')

  // A highlight may cover a whole branch. Its newest block is enough to show it, and leaves space for the tips.
  const newestHighlighted = highlighted.flatMap((blocks) => newestFirst.find((block) => blocks.includes(block)) ?? [])

  const tipBlocks = inChains.filter(({ tips }) => tips.length > 0)

  const siblings = inChains.filter((block) =>
    inChains.some((other) => other !== block && other.parent === block.parent),
  )
  const forksWithParents = siblings.flatMap((block) => [block, tree.get(block.parent) ?? block])

  const recentPayments = newestFirst
    .filter(({ payments, height }) => payments.length > 0 && height > topHeight - paymentDepthMax)
    .slice(0, 3)

  const firm = inChains.filter(({ status, height }) => status === 'firm' && height > 0)
  const hasFirmChild = ({ key }: TreeBlock): boolean => firm.some(({ parent }) => parent === key)
  const lastFirmOfEachBranch = firm.filter((block) => !hasFirmChild(block))

  const marked = inChains.filter(({ mark }) => mark !== undefined)

  const byPriority = [
    ...newestHighlighted,
    ...tipBlocks,
    ...forksWithParents,
    ...recentPayments,
    ...lastFirmOfEachBranch,
    ...marked,
    ...newestFirst,
  ]
  const distinctHeights = [...new Set(byPriority.map(({ height }) => height))]
  const neededCount = new Set([...newestHighlighted, ...tipBlocks.slice(0, 1)].map(({ height }) => height)).size
  return distinctHeights.slice(0, Math.max(count, neededCount)).toSorted((a, b) => a - b)
}

/**
 * Places the blocks at the given heights. A block's first child stays in its lane, and any other starts a branch. In
 * this example, the heights 1 to 4 are left out, so the block at height 5 is linked to the genesis block:
 *
 *   height   0       5     6     7
 *   step     0       1     2     3
 *   lane 0   o - - - o --- o --- o
 *   lane 1            \--- o
 */
export function layOut(tree: Tree, heights: readonly number[]): readonly Placed[] {
  const shown = heights.flatMap((height) => [...tree.values()].filter((block) => block.height === height))
  const shownAncestorOf = (block: TreeBlock): TreeBlock | undefined => {
    const parent = tree.get(block.parent)
    return parent === undefined || heights.includes(parent.height) ? parent : shownAncestorOf(parent)
  }

  const placed = new Map<TreeBlock, Placed>()
  const lastStepOfLane: number[] = []

  // Places a block, its first child, that one's first child, and so on, all in one lane.
  const placeBranch = (block: TreeBlock, lane: number): void => {
    const step = heights.indexOf(block.height)
    const ancestor = shownAncestorOf(block)
    placed.set(block, { block, step, lane, ancestor: ancestor && placed.get(ancestor) })
    lastStepOfLane[lane] = step

    const firstChild = shown.find((other) => shownAncestorOf(other) === block)
    if (firstChild !== undefined) placeBranch(firstChild, lane)
  }

  // Going up from the lowest height, a block that is not placed yet starts a branch. It takes the first lane that has
  // ended before it, or else a new one.
  for (const block of shown) {
    if (placed.has(block)) continue

    const freeLane = lastStepOfLane.findIndex((lastStep) => lastStep < heights.indexOf(block.height))
    placeBranch(block, freeLane < 0 ? lastStepOfLane.length : freeLane)
  }

  return [...placed.values()]
}

/**
 * Whether one of a block's payments is a double spend. Each account numbers its payments (`sequence`), so two payments
 * conflict if they have the same payer and number, but differ in the recipient or the amount.
 */
export function hasConflict({ payments }: TreeBlock, tree: Tree): boolean {
  if (payments.length === 0) return false

  const allPayments = [...tree.values()].flatMap((block) => block.payments)
  return payments.some(({ from, sequence, to, amount }) =>
    allPayments.some(
      (other) => other.from === from && other.sequence === sequence && (other.to !== to || other.amount !== amount),
    ),
  )
}
