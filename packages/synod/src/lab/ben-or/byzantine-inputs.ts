import { present } from '../../core/index.ts'
import type { BenOrState, Choice, Decided } from '../../protocols/ben-or/index.ts'
import { f, ids, votesNeeded, type ByzantineBounds, type State } from './byzantine-group.ts'

// Lists what an honest participant may receive in one step of the model of Ben-Or's Byzantine algorithm. The model has
// six participants (`ids`), and tolerates `f` = 1 Byzantine one, or _liar_. Each waits for `votesNeeded` = 5 votes.
// The actual number of liars is the bound `liars`. A test sets it above `f`, to show that agreement then fails.
//
// A round has two _exchanges_ of votes: reports of 0 or 1, and then proposals, which may also be '?'. A step delivers a
// whole exchange, made up of honest votes and of any votes from the liars. The senders do not matter, so only the
// number of votes for each value is chosen. An announced decision counts as its sender's vote in all later rounds.

/** The input of one step: a whole exchange of votes, or only other participants' announcements of their decisions. */
export type Input =
  | { readonly type: 'votes'; readonly votes: readonly Choice[]; readonly decisions: readonly Decided[] }
  | { readonly type: 'decisions'; readonly decisions: readonly Decided[] }

/** What the honest participants have sent so far, as far as it matters for one receiver. */
export interface Peers {
  /**
   * How many have voted for each value in the exchange that the receiver waits for, in the order of `votableValues`.
   */
  readonly voteCounts: readonly number[]
  /** The decisions that they have announced. */
  readonly decided: readonly Decided[]
}

/** What the honest participants can contribute to an exchange for one value. */
interface Supply {
  readonly value: Choice
  /** The decisions for this value that count as votes. */
  readonly decisions: readonly Decided[]
  /** The number of those decisions, plus the number of ordinary votes. */
  readonly honestCount: number
}

/** The values that a vote can have in the exchange that the participant waits for. Only a proposal can be '?'. */
function votableValues({ waitsFor }: BenOrState): readonly Choice[] {
  return waitsFor === 'report' ? [0, 1] : [0, 1, '?']
}

/** Sums up what has been sent to this participant. `processes` has the states of all honest participants. */
export function peersOf(participant: BenOrState, { processes }: State): Peers {
  // `said` holds the votes that a participant has cast, by round and exchange.
  const votes = processes.map((peer) => peer.said[participant.round - 1]?.[participant.waitsFor])
  const voteCounts = votableValues(participant).map((value) => votes.filter((vote) => vote === value).length)

  const decisions = processes.map((peer) => peer.decided).filter((decision) => decision !== undefined)
  return { voteCounts, decided: decisions.toSorted((a, b) => a.value - b.value || a.round - b.round) }
}

/**
 * Lists the sets of votes that complete the participant's current exchange. A set may be larger than necessary, because
 * votes can arrive before the participant has reached the exchange.
 *
 * For example, there is one liar, five votes are needed, and the honest reports are 0 0 0 1 1. The participant may then
 * receive those five, with or without one from the liar. It may also miss one of them and get the liar's, as in
 * 0 0 1 1 1. It cannot receive 0 1 1 1 1, which would take two liars.
 */
export function possibleExchanges(participant: BenOrState, peers: Peers, { liars }: ByzantineBounds): Input[] {
  const supplies = suppliesFor(participant, peers)
  // A value can get all of its honest votes, and one from each liar.
  const countLimits = supplies.map(({ honestCount }) => honestCount + liars)

  const inputs: Input[] = []
  for (const counts of allCountsUpTo(countLimits)) {
    const votes: Choice[] = []
    const decisions: Decided[] = []
    let votesOfLiars = 0

    // Make up each value's count from decisions first, then from honest votes, and the rest from liars.
    for (const [i, supply] of supplies.entries()) {
      const count = present(counts[i], 'each value has a count')
      const usedDecisions = supply.decisions.slice(0, count)
      decisions.push(...usedDecisions)
      votes.push(...repeated(supply.value, count - usedDecisions.length))
      votesOfLiars += Math.max(0, count - supply.honestCount)
    }

    const total = votes.length + decisions.length
    const isPossible = total >= votesNeeded && total <= ids.length && votesOfLiars <= liars
    if (isPossible) inputs.push({ type: 'votes', votes, decisions })
  }
  return inputs
}

function suppliesFor(participant: BenOrState, peers: Peers): Supply[] {
  return votableValues(participant).map((value, i) => {
    // Decisions from earlier rounds count as votes, but only up to f of them. With f + 1, the participant would simply
    // adopt the decision, and `possibleDecisions` covers that case.
    const earlier = peers.decided.filter((decision) => decision.value === value && decision.round < participant.round)
    const decisions = earlier.slice(0, f)

    const voteCount = present(peers.voteCounts[i], 'each value has a count')
    return { value, decisions, honestCount: voteCount + decisions.length }
  })
}

/**
 * Lists the inputs that make a participant adopt the decision of others. That takes f + 1 announcements of the same
 * value, which here is two. Each announcement names the round of its decision, and a liar may name any round.
 */
export function possibleDecisions({ decided }: Peers, { liars, rounds }: ByzantineBounds): Input[] {
  // Rounds 1 to `rounds`, and one more, with which a liar names a round beyond the bound.
  const allRounds = Array.from({ length: rounds + 1 }, (_, i) => i + 1)
  const forgedRounds = liars > 0 ? allRounds : []

  return ([0, 1] as const).flatMap((value) => {
    // Pair the round of each honest announcement with that of another honest one, or of a forged one. For example, an
    // honest decision in round 1, with one liar and `rounds` = 2, gives [1, 1], [1, 2] and [1, 3].
    const honestRounds = decided.filter((decision) => decision.value === value).map(({ round }) => round)
    const roundPairs = honestRounds.flatMap((round, i) => {
      const partners = [...honestRounds.slice(i + 1), ...forgedRounds]
      return partners.map((other) => [round, other])
    })
    // Two liars need no honest partner.
    if (liars > f) roundPairs.push(...allRounds.map((round) => [round, round]))

    // The receiver uses only the higher round of a pair, so one pair for each higher round is enough.
    const byHigherRound = new Map(roundPairs.map((pair) => [Math.max(...pair), pair]))
    return [...byHigherRound.values()].map((pair): Input => ({
      type: 'decisions',
      decisions: pair.map((round) => ({ type: 'decided', round, value })),
    }))
  })
}

/** All lists of counts that do not exceed `limits`. For [1, 1] they are [0, 0], [0, 1], [1, 0] and [1, 1]. */
function allCountsUpTo(limits: readonly number[]): number[][] {
  const [firstLimit, ...otherLimits] = limits
  if (firstLimit === undefined) return [[]]

  const tails = allCountsUpTo(otherLimits)
  const lists: number[][] = []
  for (let count = 0; count <= firstLimit; count++) {
    for (const tail of tails) lists.push([count, ...tail])
  }
  return lists
}

function repeated<T>(value: T, times: number): T[] {
  return Array.from({ length: times }, () => value)
}
