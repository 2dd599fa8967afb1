// Bitcoin's rules for a header's target and timestamp, which depend on the header's ancestors. `HeaderTree` applies
// them. A header's hash must not exceed its target, so a higher target is easier. `bits` is a target in compact form,
// and a network's `limit` is its easiest target.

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
const periodSeconds = 1_209_600
/** On some test networks, a block more than this many seconds after its parent may use the highest target. */
const pauseSeconds = 1200
/** The number of blocks whose median time a new header must exceed. */
const medianBlocks = 11

/**
 * The target required of a block after `parent`, in compact form, or undefined if it depends on blocks before the first
 * known one. A period's first and last blocks are taken from this branch.
 */
export function requiredBits(network: Network, parent: AcceptedHeader, time: number): number | undefined {
  if (!network.retargets) return network.limit

  // Within a period, the target stays the same. Test networks make an exception for a block that follows a long pause.
  const startsPeriod = (parent.height + 1) % periodBlocks === 0
  if (!startsPeriod) {
    if (!network.easyAfterPause) return parent.bits
    return time > parent.time + pauseSeconds ? network.limit : lastRegularBits(network, parent)
  }

  // A new period scales the target by the time that the last one took. Bitcoin measures that from the period's first
  // block to its last, which is only 2015 intervals. This off-by-one error is part of the consensus rules, although it
  // lets a majority of miners lower the difficulty with false timestamps (the timewarp attack).
  const first = ancestor(parent, periodBlocks - 1)
  if (first === undefined) return undefined

  // The last block may have had the easy target after a pause. BIP 94 therefore starts from the first block's target.
  const target = targetOf(network.bip94 ? first.bits : parent.bits) ?? 0n
  const limit = targetOf(network.limit) ?? 0n
  return bitsOf(nextTarget({ target, elapsed: parent.time - first.time, timespan: periodSeconds, limit }))
}

/** The target of the last block that was not at minimum difficulty, or else of the period's first block. */
function lastRegularBits(network: Network, last: AcceptedHeader): number | undefined {
  let current = last
  while (current.bits === network.limit && current.height % periodBlocks !== 0) {
    if (current.parent === undefined) return undefined
    current = current.parent
  }
  return current.bits
}

function ancestor(header: AcceptedHeader, generations: number): AcceptedHeader | undefined {
  let current: AcceptedHeader | undefined = header
  for (let i = 0; i < generations; i++) current = current?.parent
  return current
}

/**
 * Whether `time` is later than the median time of the 11 blocks that end with `last`. That is so if most of them are
 * earlier than `time`.
 *
 * Fewer than 11 blocks may be known. If the chain is known `fromGenesis`, there are no more, and the median of those
 * counts. Otherwise the unknown blocks could have any time, so the header is accepted.
 */
export function isAfterMedian(time: number, last: AcceptedHeader, fromGenesis: boolean): boolean {
  let counted = 0
  let earlier = 0
  for (
    let current: AcceptedHeader | undefined = last;
    current !== undefined && counted < medianBlocks;
    current = current.parent
  ) {
    counted++
    if (current.time < time) earlier++
  }

  const isMajorityEarlier = earlier > Math.floor(counted / 2)
  const hasUnknownBlocks = counted < medianBlocks && !fromGenesis
  return isMajorityEarlier || hasUnknownBlocks
}
