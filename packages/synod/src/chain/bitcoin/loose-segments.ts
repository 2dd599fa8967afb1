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
 * Bitcoin Core's files hold blocks in the order of their download, so a block may have to _wait_ until its parent is
 * read. This class checks the blocks that still wait after the files have been read.
 *
 * Each block whose parent is in no file becomes the root of a _loose segment_: a `HeaderTree` with that block and its
 * descendants. If several roots have the same missing parent, their segments are rivals. The one with the most proof of
 * work wins, and the others are _forks_.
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
      // `parent` is a hash. If that block is waiting too, its children are added as its descendants.
      if (blocksByHash.has(parent)) continue

      // The only known height is that of the first block, so only its segment and that segment's rivals get one.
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

  // Walk back through the waiting ancestors. A block's `previous` is the hash of its parent.
  let parent = firstBlock.previous
  for (let block = blocks.get(parent); block !== undefined; block = blocks.get(parent)) {
    parent = block.previous
    height--
  }

  // Only the genesis block has height 0, and it does not wait for a parent.
  if (height > 0) return { parent, height }
  throw new Malformed(`${firstBlock.position.name}: its first block has too many ancestors for height ${first.height}`)
}

/** Orders segments by the work of their best chains. */
export function mostWorkFirst(a: HeaderTree, b: HeaderTree): number {
  return Number(b.best.work - a.best.work)
}
