import { Malformed } from '../../core/index.ts'
import type { HeaderTree } from './header-tree.ts'
import type { WaitingBlock, WaitingBlocks } from './waiting-blocks.ts'

/** Creates a segment that has only this block. Its height may be unknown. */
type CreateSegment = (root: WaitingBlock, height: number | undefined) => HeaderTree

/** The very first block that was read, and its height if the user has given it. */
interface FirstBlock {
  readonly hash: string | undefined
  readonly height: number | undefined
}

/**
 * Checks the blocks that still wait for an ancestor after the files have been read. Each block whose parent is in no
 * file becomes the root of a _loose segment_: a `HeaderTree` with that block and its descendants.
 */
export class LooseSegments {
  private readonly waiting: WaitingBlocks
  private readonly createSegment: CreateSegment
  private readonly forks = new Set<HeaderTree>()

  constructor(waiting: WaitingBlocks, createSegment: CreateSegment) {
    this.waiting = waiting
    this.createSegment = createSegment
  }

  /** Builds all loose segments anew. Their blocks keep waiting, because a later file may supply the missing parents. */
  rebuild(first: FirstBlock): HeaderTree[] {
    const blocksByHash = new Map(this.waiting.all().map((block) => [block.hash, block]))
    const knownRoot = findRootOf(first, blocksByHash)

    const segments: HeaderTree[] = []
    this.forks.clear()
    for (const [parent, children] of this.waiting.byParent) {
      if (blocksByHash.has(parent)) continue

      const height = parent === knownRoot?.parent ? knownRoot.height : undefined
      const rivals = children.map((root) => {
        const segment = this.createSegment(root, height)
        this.waiting.addWithDescendants(segment, root)
        return segment
      })

      const losers = rivals.toSorted(mostWorkFirst).slice(1)
      for (const segment of losers) this.forks.add(segment)
      segments.push(...rivals)
    }
    return segments
  }

  /** Whether this is a loose segment that loses to another one with the same missing parent, which has more work. */
  isFork(segment: HeaderTree): boolean {
    return this.forks.has(segment)
  }
}

/**
 * Returns the height of the first block's oldest waiting ancestor, and the hash of that ancestor's missing parent. For
 * example, if the first block has height 6, and its parent and grandparent were read later, its segment begins at 4.
 *
 * Returns undefined if no height was given, or if the first block is not among the waiting `blocks`.
 */
function findRootOf(
  first: FirstBlock,
  blocks: ReadonlyMap<string, WaitingBlock>,
): { readonly parent: string; readonly height: number } | undefined {
  const firstBlock = blocks.get(first.hash ?? '')
  let { height } = first
  if (firstBlock === undefined || height === undefined) return undefined

  let parent = firstBlock.previous
  for (let block = blocks.get(parent); block !== undefined; block = blocks.get(parent)) {
    parent = block.previous
    height--
  }

  if (height > 0) return { parent, height }
  throw new Malformed(`${firstBlock.position.name}: its first block has too many ancestors for height ${first.height}`)
}

/** Orders segments by the work of their best chains. */
export function mostWorkFirst(a: HeaderTree, b: HeaderTree): number {
  return Number(b.best.work - a.best.work)
}
