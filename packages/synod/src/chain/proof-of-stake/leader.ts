import { assert, sha256, encodeUtf8, type NodeId } from '../../core/index.ts'

/**
 * Random numbers are drawn from the narrow range, or from the wide one if the total stake exceeds the narrow one.
 * Changing either would change the leaders of chains that are already stored.
 */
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

  // Each validator holds one ticket per unit of stake. Count through the tickets until the winning one is reached.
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

  // Unless `total` divides the range, `% total` would favor the first validators. So a number from the incomplete last
  // round of tickets is rejected, and another is drawn.
  for (let attempt = 0; ; attempt++) {
    const drawn = numberBelow(range, sha256(encodeUtf8(`${seed} ${slot} ${attempt}`)))
    if (drawn < range - (range % total)) return drawn % total
  }
}

/** Turns a hexadecimal digest into a number below `range`. */
function numberBelow(range: number, digest: string): number {
  // The first 12 digits give 48 bits. For the wide range, `scale` is 32, and the next byte gives five more bits. For
  // the narrow range, it is 1, and that byte adds nothing.
  const scale = range / narrowRange
  const high = Number.parseInt(digest.slice(0, 12), 16)
  const low = Number.parseInt(digest.slice(12, 14), 16) % scale
  return high * scale + low
}
