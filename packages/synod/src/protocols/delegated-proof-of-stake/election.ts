import type { NodeId } from '../../core/index.ts'
import type { Branch } from './branch-state.ts'
import type { DelegatedProofOfStakeOptions } from './options.ts'

// Counts the stakeholders' votes ("choices") for producers. Each name gets the full stake of every holder that votes
// for it, and the names with the most stake win the seats. `branch.ts` runs the count when a block may change the
// result.

/** The part of a branch that decides an election. */
type Electorate = Pick<Branch, 'schedule' | 'choices' | 'barred'>

interface Candidate {
  readonly id: NodeId
  /** The total stake of its supporters. */
  readonly support: number
  /** Whether that is more than a third of all stake. */
  readonly passesThreshold: boolean
  readonly hasSeat: boolean
}

/** The schedule that the stakeholders want, or undefined if the current producers stay. */
export function electedSchedule(
  electorate: Electorate,
  { genesis, producers }: DelegatedProofOfStakeOptions,
): readonly NodeId[] | undefined {
  const { schedule } = electorate
  const candidates = candidatesOf(electorate, genesis.stakes)

  // A newcomer needs more than a third of all stake. Otherwise even the smallest holder could fill the vacant seats
  // with its own names.
  //
  // A current producer normally needs no such threshold, and keeps its seat unless it is outranked. The exception is a
  // clear result, in which every name has either passed the threshold or has no support at all. Then only those that
  // passed are elected, so the schedule may shrink. For example, with the producers a, b, c and d:
  //
  // - All holders vote for a, b and c. The result is clear, and d loses its seat.
  // - A holder with 1% of the stake votes for x instead. The result is not clear, so d stays, and x is not elected.
  const supported = candidates.filter(({ support }) => support > 0)
  const isClearResult = supported.length > 0 && supported.every(({ passesThreshold }) => passesThreshold)
  const eligible = candidates.filter(({ passesThreshold, hasSeat }) => passesThreshold || (hasSeat && !isClearResult))

  // The option `producers` is the number of seats, but the initial schedule may be longer. Cutting it down to size here
  // would let the first voter choose who drops out, so there are at least as many seats as current producers.
  const seats = Math.max(producers, schedule.length)
  const ranked = eligible.toSorted(compareCandidates)
  const elected = ranked.slice(0, seats).map(({ id }) => id)

  // With no producers, the chain would halt, so an empty result keeps the current ones.
  if (elected.length === 0) return undefined
  const isSame = elected.every((id) => schedule.includes(id)) && schedule.every((id) => elected.includes(id))
  return isSame ? undefined : elected
}

/** The current producers and all names with a vote, except those that are barred for signing two blocks in a slot. */
function candidatesOf(electorate: Electorate, stakes: Readonly<Record<NodeId, number>>): Candidate[] {
  const stakeOf = (holders: readonly NodeId[]): number => holders.reduce((sum, id) => sum + (stakes[id] ?? 0), 0)
  const allStake = stakeOf(Object.keys(stakes))

  const candidates: Candidate[] = []
  for (const [id, holders] of supportersOf(electorate, stakes)) {
    if (electorate.barred.includes(id)) continue
    const support = stakeOf(holders)
    candidates.push({ id, support, passesThreshold: 3 * support > allStake, hasSeat: electorate.schedule.includes(id) })
  }
  return candidates
}

/** The candidate with more stake comes first. A tie goes to a current producer, and then to the first name. */
function compareCandidates(first: Candidate, second: Candidate): number {
  if (first.support !== second.support) return second.support - first.support
  if (first.hasSeat !== second.hasSeat) return first.hasSeat ? -1 : 1
  return first.id < second.id ? -1 : 1
}

/**
 * The holders who support each current producer, and each name that has a vote. A holder who has not voted supports
 * the current producers, so that the first voter does not decide alone.
 */
export function supportersOf(
  { schedule, choices }: Omit<Electorate, 'barred'>,
  stakes: Readonly<Record<NodeId, number>>,
): Map<NodeId, NodeId[]> {
  const supporters = new Map<NodeId, NodeId[]>(schedule.map((id) => [id, []]))

  for (const holder of Object.keys(stakes)) {
    const supported = new Set(choices[holder]?.producers ?? schedule)
    for (const id of supported) {
      const holders = supporters.get(id) ?? []
      holders.push(holder)
      supporters.set(id, holders)
    }
  }
  return supporters
}
