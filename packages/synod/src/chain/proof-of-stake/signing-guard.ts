import { offenceOf, type Span } from './slashing.ts'

/** The result of the slashing protection check. `same` means that this vote was already signed, and may be resent. */
export type Verdict =
  | 'ok'
  | 'same'
  | 'source-exceeds-target'
  | 'double-vote'
  | 'surrounds-previous'
  | 'surrounded-by-previous'

/**
 * Slashing protection. A validator that signs two conflicting votes is slashed: it loses stake. This function checks
 * whether a validator may sign a vote, given those that it has already signed.
 *
 * The validator must check every vote, and persist it before sending it. An incomplete history, as after restoring a
 * backup or starting a second instance, can get it slashed.
 *
 * A vote spans the epochs from its source to its target. Two votes conflict if they differ and have the same target (a
 * double vote), or if one's span lies strictly within the other's (a surround).
 */
export function judgeVote(vote: Span, signed: readonly Span[]): Verdict {
  if (vote.source > vote.target) return 'source-exceeds-target'

  // A second vote for the same target is a double vote, unless it is identical to the first.
  const sameTarget = signed.find(({ target }) => target === vote.target)
  if (sameTarget !== undefined) {
    const isIdentical = offenceOf(vote, sameTarget) === undefined
    return isIdentical ? 'same' : 'double-vote'
  }

  // A surround goes either way: a vote from epoch 1 to 4 conflicts with one from 2 to 3, whichever was signed first.
  const conflicting = signed.find((before) => offenceOf(vote, before) === 'surround')
  if (conflicting === undefined) return 'ok'
  return vote.source < conflicting.source ? 'surrounds-previous' : 'surrounded-by-previous'
}
