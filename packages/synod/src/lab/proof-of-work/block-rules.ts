import type { BlockTreeState, TreeEntry } from '../../chain/index.ts'
import { isNodeId } from '../../core/index.ts'
import type { Block, BlockContent, Branch, ProofOfWorkOptions } from '../../protocols/proof-of-work/index.ts'

// A second implementation of proof of work's rules for blocks, for the simulator's checks. It shares no code with the
// protocol, so that it finds errors there.
//
// A block's ID is its hash, which must not exceed the block's "target". A lower target makes mining harder. The field
// `bits` holds the target in a compact form, and the target is adjusted once per `period` of blocks.

/** A block must be later than the median time of this many blocks before it. */
const medianBlocks = 11

type Tree = BlockTreeState<Block, Branch>
type Entry = TreeEntry<Block, Branch>

/** Returns the rule that a block in the tree breaks, if any. */
export function brokenByEntry(
  { block, work, height }: Entry,
  tree: Tree,
  options: ProofOfWorkOptions,
): string | undefined {
  const parent = tree.entries[block.parent]
  if (parent === undefined || height !== parent.height + 1) return 'does not follow its parent'

  if (!meetsTarget(block)) return 'has a hash above its target'

  // A block's work is the expected number of hashes that it takes to meet its target.
  const hashes = 2n ** 256n / (decodeTarget(block.bits) + 1n)
  if (work !== parent.work + hashes) return 'has the wrong cumulative work'

  return brokenByContent(block, parent, tree, options)
}

export function meetsTarget({ id, bits }: Block): boolean {
  return BigInt(`0x${id}`) <= decodeTarget(bits)
}

/**
 * Like `brokenByEntry`, but checks only what is fixed before mining, and not the hash or the work. It therefore also
 * applies to a block that is still being mined on top of `parent`.
 */
export function brokenByContent(
  { producer, payments, time, bits }: BlockContent,
  parent: Entry,
  tree: Tree,
  options: ProofOfWorkOptions,
): string | undefined {
  if (!isNodeId(producer)) return 'has an invalid producer name'
  if (payments.length > options.paymentsMax) return 'has too many payments'
  if (payments.some(({ signature }) => signature.length === 0)) return 'has an unsigned payment'

  const times = timesOf(parent, tree, medianBlocks).toSorted((a, b) => a - b)
  const median = times[Math.floor(times.length / 2)] ?? 0
  if (time <= median) return 'is not later than the median time'

  // The block's target must be the exact one, rounded down to the three highest bytes, because `bits` holds no more.
  const exact = exactTarget(parent, tree, options)
  const roundingError = exact - decodeTarget(bits)
  return roundingError >= 0n && roundingError < unitOf(bits) ? undefined : 'has the wrong target'
}

/** The target for a child of `parent`, before it is rounded. */
function exactTarget(parent: Entry, tree: Tree, options: ProofOfWorkOptions): bigint {
  const { period, timedFrom, blockInterval, genesis } = options
  const target = decodeTarget(parent.block.bits)
  const startsPeriod = (parent.height + 1) % period === 0
  if (!startsPeriod) return target

  // The target is scaled by how long the last period took, in seconds, relative to how long it should have taken. The
  // period is timed either from its own first block, or from the block before that.
  const times = timesOf(parent, tree, timedFrom === 'first' ? period : period + 1)
  const elapsed = parent.block.time - (times.at(-1) ?? 0)
  const intended = (period * blockInterval) / 1000
  // One adjustment changes the target by at most a factor of four.
  const clampedElapsed = Math.max(Math.floor(intended / 4), Math.min(elapsed, 4 * intended))

  const adjusted = (target * BigInt(clampedElapsed)) / BigInt(intended)
  const easiest = decodeTarget(genesis.bits)
  return adjusted < easiest ? adjusted : easiest
}

/** The timestamps of a block and its ancestors, newest first, and at most `count`. */
function timesOf(newest: Entry, tree: Tree, count: number): number[] {
  const times: number[] = []
  let entry: Entry | undefined = newest
  while (entry !== undefined && times.length < count) {
    times.push(entry.block.time)
    entry = tree.entries[entry.block.parent]
  }
  return times
}

/** The highest byte of `bits` is the target's length in bytes, and the other three are its leading bytes. */
function decodeTarget(bits: number): bigint {
  return BigInt(bits & 0xff_ffff) * unitOf(bits)
}

/** The place value of the lowest of the target's three leading bytes. */
function unitOf(bits: number): bigint {
  const targetBytes = bits >>> 24
  return 256n ** BigInt(targetBytes - 3)
}
