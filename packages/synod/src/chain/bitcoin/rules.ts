// Bitcoin's rules for a header's target and timestamp, which depend on the header's ancestors. `HeaderTree` applies
// them. `bits` is a target in compact form, and a network's `limit` is its easiest target.

import { bitsOf, nextTarget, targetOf } from '../target.ts'
import type { Network } from './networks.ts'

/** A validated header. Follow `parent` to walk the chain that ends with it. */
export interface AcceptedHeader {
  readonly parent: AcceptedHeader | undefined
  /** The number of headers that were added to the tree before this one. */
  readonly place: number
  readonly height: number
  readonly time: number
  readonly bits: number
  /** The chain's total work: the expected number of hashes, from the first known header to this one. */
  readonly work: bigint
}

/** The number of blocks in a difficulty period. */
export const periodBlocks = 2016
/** The intended length of a difficulty period, in seconds: two weeks. */
const timespan = 1_209_600
/** On some test networks, a block this many seconds after its parent may use the highest target. */
const pause = 1200
/** The number of blocks whose median time a new header must exceed. */
const medianBlocks = 11

/**
 * The target required of a block after `parent`, in compact form, or undefined if it depends on blocks before the first
 * known one. A period's first and last blocks are taken from this branch.
 */
export function requiredBits(network: Network, parent: AcceptedHeader, time: number): number | undefined {
  if (!network.retargets) return network.limit

  const startsPeriod = (parent.height + 1) % periodBlocks === 0
  if (!startsPeriod) {
    if (!network.easyAfterPause) return parent.bits
    return time > parent.time + pause ? network.limit : lastRegularBits(network, parent)
  }

  // 2015 intervals for 2016 blocks: Bitcoin's off-by-one error, which allows the timewarp attack.
  const first = ancestor(parent, periodBlocks - 1)
  if (first === undefined) return undefined

  const target = targetOf(network.bip94 ? first.bits : parent.bits) ?? 0n
  const limit = targetOf(network.limit) ?? 0n
  return bitsOf(nextTarget({ target, elapsed: parent.time - first.time, timespan, limit }))
}

/** The target of the last block that was not at minimum difficulty, or else of the period's first block. */
function lastRegularBits(network: Network, last: AcceptedHeader): number | undefined {
  let at = last
  while (at.bits === network.limit && at.height % periodBlocks !== 0) {
    if (at.parent === undefined) return undefined
    at = at.parent
  }
  return at.bits
}

function ancestor(header: AcceptedHeader, generations: number): AcceptedHeader | undefined {
  let at: AcceptedHeader | undefined = header
  for (let i = 0; i < generations; i++) at = at?.parent
  return at
}

/**
 * Whether `time` is later than the median of the 11 blocks that end with `last`, or of fewer near genesis. Elsewhere,
 * unknown blocks could have any time, so the result is true.
 */
export function isAfterMedian(time: number, last: AcceptedHeader, fromGenesis: boolean): boolean {
  let counted = 0
  let earlier = 0
  for (let at: AcceptedHeader | undefined = last; at !== undefined && counted < medianBlocks; at = at.parent) {
    counted++
    if (at.time < time) earlier++
  }

  const isMajorityEarlier = earlier > Math.floor(counted / 2)
  const hasUnknownBlocks = counted < medianBlocks && !fromGenesis
  return isMajorityEarlier || hasUnknownBlocks
}
