import { assert, sha256, encodeUtf8, type NodeId } from '../../core/index.ts'

/** A random number has 48 bits, or 53 if there are more tickets than that. Stored chains depend on both sizes. */
const narrowRange = 2 ** 48
const wideRange = 2 ** 53

/**
 * Draws a slot's block proposer, with probability proportional to stake. It uses only integer arithmetic, so every
 * machine gets the same result. Validators must not be able to change these stakes once they know `seed`.
 */
export function leaderOf(seed: string, slot: number, stakes: Readonly<Record<NodeId, number>>): NodeId | undefined {
  const validators = Object.entries(stakes).toSorted(([a], [b]) => (a < b ? -1 : 1))
  const total = validators.reduce((sum, [, stake]) => sum + stake, 0)
  if (total === 0) return undefined

  let remaining = ticketOf(seed, slot, total)
  for (const [validator, stake] of validators) {
    remaining -= stake
    if (remaining < 0) return validator
  }
  return undefined
}

/** A slot's winning ticket, from 0 to `total` − 1. Validators hold one ticket per unit of stake, in order of name. */
export function ticketOf(seed: string, slot: number, total: number): number {
  assert(total > 0 && total <= wideRange, 'the total stake is positive and at most 2⁵³')
  const range = total <= narrowRange ? narrowRange : wideRange

  // Rejection sampling avoids modulo bias, which would favor the first validators.
  for (let attempt = 0; ; attempt++) {
    const ticket = numberBelow(range, sha256(encodeUtf8(`${seed} ${slot} ${attempt}`)))
    if (ticket < range - (range % total)) return ticket % total
  }
}

/** Reads a number from a hexadecimal digest: its first 48 bits, and five more from the next byte for the wide range. */
function numberBelow(range: number, digest: string): number {
  const scale = range / narrowRange
  const high = Number.parseInt(digest.slice(0, 12), 16)
  const low = Number.parseInt(digest.slice(12, 14), 16) % scale
  return high * scale + low
}
