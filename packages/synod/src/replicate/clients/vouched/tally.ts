/**
 * Counts the members' signed answers for a `VouchedClient`, the PBFT client that trusts no single member. Up to f
 * voters may be faulty, so it accepts only what f + 1 of them report.
 *
 * @module
 */
import { byzantineFaults } from '../../../core/index.ts'

/** The name of each voting member, by its public key. */
export type Voters = ReadonlyMap<string, string>

/** Returns f + 1, the number of equal answers that prove something, because that many members include a correct one. */
export function answersNeededFrom(voters: Voters): number {
  return byzantineFaults.witnesses(voters.size)
}

/**
 * What the members have reported about one call or event, as pairs of a member's public key and its text. The text is
 * undefined if the member has said nothing about it.
 */
export type Reports = Iterable<readonly [key: string, text: string | undefined]>

/** Counts how many of the current voters have reported each text. */
export function tally(reports: Reports, voters: Voters): Map<string, number> {
  const counts = new Map<string, number>()

  for (const [key, text] of reports)
    if (text !== undefined && voters.has(key)) counts.set(text, (counts.get(text) ?? 0) + 1)
  return counts
}

/** Returns the text that f + 1 voters have reported, if any. */
export function agreedIn(counts: ReadonlyMap<string, number>, voters: Voters): string | undefined {
  for (const [text, count] of counts) if (count >= answersNeededFrom(voters)) return text
  return undefined
}
