import type { BlockId, TreeBlock } from '../../chain/index.ts'
import { present } from '../../core/index.ts'

/**
 * A block and its descendants, divided into strands: runs of blocks that each extend the previous one. The fork choice
 * can skip along a strand, so its cost depends on the number of forks and not on the number of blocks.
 *
 *     strand 0:  root ─ a ─ b ─ c
 *     strand 1:         └── d ─ e      forks at a, whose place is { strand: 0, offset: 1 }
 */
export interface Strands {
  /**
   * The first strand begins with the root. Every other one branches off an earlier strand. Each ends in a "tip", a
   * block without children.
   */
  readonly strands: Strand[]
  /** Where each block is in `strands`. */
  readonly places: Record<BlockId, Place>
}

interface Strand {
  /** The place of the first block's parent. Undefined for the strand that begins with the root. */
  readonly fork: Place | undefined
  readonly blocks: BlockId[]
}

interface Place {
  readonly strand: number
  readonly offset: number
}

export function strandsFrom(root: BlockId): Strands {
  return { strands: [{ fork: undefined, blocks: [root] }], places: { [root]: { strand: 0, offset: 0 } } }
}

/** Adds a block. Returns false if it does not descend from the root. */
export function addToStrands({ strands, places }: Strands, { id, parent }: TreeBlock): boolean {
  if (id in places) return true
  const parentPlace = places[parent]
  if (parentPlace === undefined) return false

  const { blocks } = present(strands[parentPlace.strand], 'a place is in a strand')
  // Extend the parent's strand if the parent is its tip. Otherwise begin a new strand.
  if (blocks.at(-1) === parent) {
    places[id] = { strand: parentPlace.strand, offset: blocks.length }
    blocks.push(id)
  } else {
    places[id] = { strand: strands.length, offset: 0 }
    strands.push({ fork: parentPlace, blocks: [id] })
  }
  return true
}

/** The blocks that have no children. */
export function tipsOf({ strands }: Strands): BlockId[] {
  return strands.map(({ blocks }) => present(blocks.at(-1), 'a strand has a block'))
}

/**
 * A smaller tree with the same shape, parents first and without the root. It keeps the marked blocks, the tips, and the
 * forks with their children. The parent of each block is its nearest ancestor that was kept.
 */
export function outlineOf(tree: Strands, marked: readonly BlockId[]): TreeBlock[] {
  const { strands } = tree
  const kept = offsetsToKeep(tree, marked)

  const outline: TreeBlock[] = []
  for (const [index, { fork, blocks }] of strands.entries()) {
    // A strand's first block is a child of the block at its fork. Only the root has no parent, which leaves it out.
    let parent = fork && strands[fork.strand]?.blocks[fork.offset]
    const offsets = [...present(kept[index], 'each strand has a set of offsets')].toSorted((a, b) => a - b)
    for (const offset of offsets) {
      const id = present(blocks[offset], 'a kept block is in its strand')
      if (parent !== undefined) outline.push({ id, parent })
      parent = id
    }
  }
  return outline
}

/** For each strand, the offsets of the blocks that belong in the outline. */
function offsetsToKeep({ strands, places }: Strands, marked: readonly BlockId[]): Set<number>[] {
  // The first and last block of each strand.
  const kept = strands.map(({ blocks }) => new Set([0, blocks.length - 1]))

  // Each block at which a strand forks off, and that block's child in its own strand.
  for (const { fork } of strands) {
    if (fork !== undefined) kept[fork.strand]?.add(fork.offset).add(fork.offset + 1)
  }

  for (const id of marked) {
    const place = places[id]
    if (place !== undefined) kept[place.strand]?.add(place.offset)
  }
  return kept
}
