import type { BlockId } from '../../chain/index.ts'
import { encodeUtf8, sha256, type NodeId } from '../../core/index.ts'
import type { ProofOfStakeOptions } from '../../protocols/proof-of-stake/index.ts'

// An independent implementation of proof of stake's choice of a slot's leader, for the simulator's checks.

/**
 * The leader is chosen by a lottery, in which the hash of the slot draws a ticket. Validators hold one ticket for each
 * unit of their initial stake, in the order of their names. `chain` is the genesis block's ID.
 */
export function leaderAt(slot: number, chain: BlockId, { genesis }: ProofOfStakeOptions): NodeId | undefined {
  const { stakes } = genesis
  const total = Object.values(stakes).reduce((sum, stake) => sum + stake, 0)
  const ticket = drawTicket(chain, slot, total)

  let ticketsSoFar = 0
  for (const id of Object.keys(stakes).toSorted()) {
    ticketsSoFar += stakes[id] ?? 0
    if (ticket < ticketsSoFar) return id
  }
  return undefined
}

/** Derives a number below `total` from the hash of a slot, such that all numbers are equally likely. */
function drawTicket(chain: BlockId, slot: number, total: number): number {
  // A draw must be able to reach every ticket. It normally has 48 bits, the first 12 hex digits of the hash. If there
  // are more tickets than that, it has 53 bits, the most that a JavaScript number holds exactly.
  const needsMoreBits = total > 2 ** 48
  const range = needsMoreBits ? 2 ** 53 : 2 ** 48
  // With a range of 8 and 3 tickets, the draws 6 and 7 would favor the tickets 0 and 1. So a draw is repeated if it is
  // not below the last multiple of the total, here 6.
  const fairLimit = Math.floor(range / total) * total

  let draw = Infinity
  for (let attempt = 0; draw >= fairLimit; attempt++) {
    const digest = sha256(encodeUtf8(`${chain} ${slot} ${attempt}`))
    draw = Number(`0x${digest.slice(0, 12)}`)
    // Append five bits (2⁵ = 32) from the next byte of the hash.
    if (needsMoreBits) draw = 32 * draw + (Number(`0x${digest.slice(12, 14)}`) % 32)
  }
  return draw % total
}
