// Merges the chains of all members into one tree of blocks, and arranges it for the blockchain picture. `treeAt` builds
// the tree, `heightsToShow` picks the heights that fit, and `layOut` gives each branch a lane.

import type { NodeId } from 'synod/internal/core'
import type { ChainLook, ShownBlock } from '../../lenses/parts/blockchain.ts'
import { lastLookAt, type Recorded } from '../../recording/recording.ts'
import { firstAfter, timeOf } from '../../recording/sorted.ts'

/** A block, with its status across all members. */
export interface TreeBlock extends ShownBlock {
  /**
   * `firm`: at least one member has decided it. `open`: it is in a chain, but undecided. `secret`: a selfish miner
   * withholds it. `discarded`: it is in no member's chain.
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
  readonly lane: number
  /** Its nearest ancestor that is shown. */
  readonly after: Placed | undefined
}

export type Tree = ReadonlyMap<string, TreeBlock>

/** Only this many of each member's latest states are searched, to limit the work per frame in a long run. */
const samplesMax = 80
/** Payments deeper than this no longer keep their block in view. */
const paymentDepthMax = 20

/** The recent blocks of all members at a moment, by key, in the order in which they appeared. */
export function treeAt(record: Recorded, at: number): Tree {
  const tree = new Map<string, TreeBlock>()

  // Collect every block that a member has recently had. Each counts as discarded until a current chain claims it.
  const samples = record.members.flatMap((id) => {
    const end = firstAfter(record.samples(id), at, timeOf)
    return record.samples(id).slice(Math.max(0, end - samplesMax), end)
  })
  for (const { look } of samples.toSorted((a, b) => a.at - b.at)) {
    const { blocks = [], rivals = [] } = (look ?? {}) as Partial<ChainLook>
    for (const block of [...blocks, ...rivals])
      if (!tree.has(block.key)) tree.set(block.key, { ...block, status: 'discarded', tips: [], mark: undefined })
  }

  const looks = record.members.flatMap((id) => {
    const look = lastLookAt(record, id, at) as ChainLook | undefined
    return look === undefined ? [] : [{ id, look }]
  })
  // The member with the highest tip has the latest marks, so it comes last.
  for (const { id, look } of looks.toSorted((a, b) => a.look.height - b.look.height)) addChain(tree, id, look)
  return tree
}

/** Walks back from a member's tip, and updates the status of each block in its chain. */
function addChain(tree: Tree, id: NodeId, { blocks, height, decided, marks, withheld = 0 }: ChainLook): void {
  const tip = tree.get(blocks.at(-1)?.key ?? '')
  tip?.tips.push(id)

  for (let block = tip; block !== undefined; block = tree.get(block.parent)) {
    if (block.height > height - withheld) block.status = 'secret'
    else if (block.height <= decided) block.status = 'firm'
    else if (block.status !== 'firm') block.status = 'open'
    block.mark = marks?.[block.key]
  }
}

/** Chooses at most `count` heights, in ascending order: tips, forks, payments and finality first, then the newest. */
export function heightsToShow(tree: Tree, count: number): readonly number[] {
  const blocks = [...tree.values()].toSorted((a, b) => b.height - a.height)
  const live = blocks.filter(({ status }) => status !== 'discarded')
  const top = blocks[0]?.height ?? 0
  const forks = live.filter((block) => live.some((other) => other !== block && other.parent === block.parent))
  const firm = live.filter(({ status, height }) => status === 'firm' && height > 0)

  // In order of priority.
  const wanted = [
    ...live.filter(({ tips }) => tips.length > 0),
    ...forks.flatMap((block) => [block, tree.get(block.parent) ?? block]),
    ...blocks.filter(({ payments, height }) => payments.length > 0 && height > top - paymentDepthMax).slice(0, 3),
    // The newest firm block of each branch.
    ...firm.filter(({ key }) => !firm.some(({ parent }) => parent === key)),
    ...live.filter(({ mark }) => mark !== undefined),
    ...blocks,
  ]

  return [...new Set(wanted.map(({ height }) => height))].slice(0, count).toSorted((a, b) => a - b)
}

/** A block continues the lane of its parent if it is the first child. Other branches take the first free lane. */
export function layOut(tree: Tree, heights: readonly number[]): readonly Placed[] {
  const shown = heights.flatMap((height) => [...tree.values()].filter((block) => block.height === height))
  const ancestorOf = (block: TreeBlock): TreeBlock | undefined => {
    const parent = tree.get(block.parent)
    return parent === undefined || heights.includes(parent.height) ? parent : ancestorOf(parent)
  }

  const placed = new Map<TreeBlock | undefined, Placed>()
  /** The last step that each lane is used for. */
  const laneEnds: number[] = []
  for (const first of shown) {
    if (placed.has(first)) continue

    const free = laneEnds.findIndex((end) => end < heights.indexOf(first.height))
    const lane = free < 0 ? laneEnds.length : free
    const extend = (block: TreeBlock | undefined): void => {
      if (block === undefined) return
      const step = heights.indexOf(block.height)
      placed.set(block, { block, step, lane, after: placed.get(ancestorOf(block)) })
      laneEnds[lane] = step
      extend(shown.find((child) => ancestorOf(child) === block))
    }
    extend(first)
  }
  return [...placed.values()]
}

/** Whether another block spends the same payment number of the same account differently. */
export function hasConflict({ payments }: TreeBlock, tree: Tree): boolean {
  if (payments.length === 0) return false
  const all = [...tree.values()].flatMap((block) => block.payments)
  return payments.some(({ from, sequence, to, amount }) =>
    all.some(
      (other) => other.from === from && other.sequence === sequence && (other.to !== to || other.amount !== amount),
    ),
  )
}
