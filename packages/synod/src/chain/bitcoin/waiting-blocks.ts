import { checkHeight, type Block } from './block.ts'
import { withPosition, type FilePosition } from './file-position.ts'
import { headerHash, readHeader } from './header.ts'
import { InvalidHeader, type HeaderTree } from './header-tree.ts'

// Bitcoin Core stores blocks in the order in which it downloaded them, so a block may precede its parent. Such a block
// waits here until it can be added to a segment, which is a connected piece of the chain.
//
// `withPosition(position, check)` runs a check, and adds the block's place in its file to any error that it throws.

/** The parts of a block that are kept until its parent is read. */
export interface WaitingBlock {
  readonly hash: string
  readonly previous: string
  readonly header: Uint8Array
  /** The first bytes of the script of the block's first transaction (the coinbase), which encode the block's height. */
  readonly coinbase: Uint8Array
  readonly position: FilePosition
}

/** The length of the coinbase prefix that is kept. It is enough for the encoded height. */
const coinbasePrefixBytes = 8

/** Copies the parts that later checks need. A subarray instead of a copy would keep the whole file in memory. */
export function toWaitingBlock(block: Block, position: FilePosition): WaitingBlock {
  const header = Uint8Array.from(block.header)
  const coinbase = Uint8Array.from(block.transactions[0]?.coinbase?.subarray(0, coinbasePrefixBytes) ?? [])
  return { hash: headerHash(header), previous: readHeader(header).previous, header, coinbase, position }
}

export class WaitingBlocks {
  /** The blocks, by the hash of their parent. That parent may itself be waiting. */
  readonly byParent: Map<string, WaitingBlock[]> = new Map()

  all(): WaitingBlock[] {
    return [...this.byParent.values()].flat()
  }

  /** Removes all blocks, and returns them. */
  takeAll(): WaitingBlock[] {
    const blocks = this.all()
    this.byParent.clear()
    return blocks
  }

  /** Lets the block wait, unless it does so already. */
  keep(block: WaitingBlock): void {
    const siblings = this.byParent.get(block.previous)
    if (siblings === undefined) this.byParent.set(block.previous, [block])
    else if (!siblings.some(({ hash }) => hash === block.hash)) siblings.push(block)
  }

  /**
   * Adds a block to the segment, and moves its waiting descendants there too. Returns false if the segment lacks the
   * block's parent.
   */
  tryToLink(segment: HeaderTree, block: WaitingBlock): boolean {
    const hasParent = tryToAddHeader(segment, block)
    if (!hasParent) return false

    // This adds the block's header a second time, which the segment ignores.
    const linkedHashes = this.addWithDescendants(segment, block)
    // The children of every linked block are linked too, so they no longer wait.
    for (const parentHash of linkedHashes) this.byParent.delete(parentHash)
    return true
  }

  /**
   * Adds a block and its waiting descendants to a segment, checks the heights in them, and returns their hashes. The
   * descendants stay in the waiting list, so that the caller can discard the segment and build it again later.
   */
  addWithDescendants(segment: HeaderTree, first: WaitingBlock): string[] {
    // The list grows while the loop runs over it.
    const ready = [first]
    for (const { hash, header, coinbase, position } of ready) {
      const { height } = withPosition(position, () => segment.add(header))
      // A segment that begins in the middle of the chain may not know its heights.
      if (segment.heightsKnown) withPosition(position, () => checkHeight(coinbase, height, segment.network))
      ready.push(...(this.byParent.get(hash) ?? []))
    }
    return ready.map(({ hash }) => hash)
  }
}

/**
 * Adds the block's header, or returns false if its parent is missing. It catches the error instead of looking for the
 * parent first, because `HeaderTree.find` would scan the chain for every block.
 */
function tryToAddHeader(segment: HeaderTree, { header, position }: WaitingBlock): boolean {
  try {
    withPosition(position, () => segment.add(header))
    return true
  } catch (error) {
    if (error instanceof InvalidHeader && error.detail.code === 'unknown-parent') return false
    throw error
  }
}
