import { defaultBenOrOptions, thresholdsOf, type BenOrOptions } from '../../protocols/ben-or/index.ts'
import { benOrWorld, handOverVotes, leadingValue, leadingValueLast, opposite, voteOf } from './ben-or-world.ts'

// Measures how many rounds Ben-Or's randomized consensus needs in the worst order of messages, if each participant
// tosses its own _private_ coin. Of the n participants, f may be faulty.
//
// In each round, a participant _reports_ its bit, and then _proposes_ the bit that had a majority of the reports, or
// '?' if neither had. Each of these steps is an _exchange_ of votes. Depending on the proposals that it sees, the
// participant then decides, adopts a proposed bit, or tosses its coin. (The method `propose` only sets its input bit.)
// A message stays in `world.underWay` until the scheduler delivers it.

/**
 * Runs Ben-Or with private coins against the worst-case scheduler, from a tie until a participant decides. Returns the
 * number of rounds that ended in coin tosses, whose mean is `expectedRounds`.
 *
 * The scheduler sees all states, and shows each participant as few votes as it can for the _leading_ value, the one
 * with more votes. So a round ends in a decision only if so many coins have come up alike that the majority cannot be
 * hidden. Nobody crashes. In the Byzantine variant, the scheduler also controls the last f participants, the _liars_.
 * They report the opposite of the leading value, and propose '?'.
 */
export function roundsAgainstTheWorst(n: number, options: Pick<BenOrOptions, 'f' | 'faults'>, seed: number): number {
  const world = benOrWorld(n, options, seed)
  const liarCount = options.faults === 'byzantine' ? options.f : 0
  const honest = world.ids.slice(0, n - liarCount)
  const liars = world.ids.slice(n - liarCount)
  const votesNeeded = thresholdsOf({ ...defaultBenOrOptions, ...options }, n).enough

  for (const [i, id] of honest.entries()) world.ask(id, (benOr) => benOr.propose(i % 2 === 0 ? 0 : 1))

  for (let round = 1; ; round++) {
    for (const exchange of ['report', 'proposal'] as const) {
      const votes = honest.map((from) => ({ from, value: voteOf(world, from, exchange, round) }))
      const lie = exchange === 'report' ? opposite(leadingValue(votes)) : '?'
      for (const from of liars) votes.push({ from, value: lie })

      // Show each participant only as many votes as it needs to go on, and leave out votes for the leading value.
      const shown = leadingValueLast(votes).slice(0, votesNeeded)
      for (const to of honest) handOverVotes(world, to, exchange, round, shown)
    }

    // The votes were handed over directly, so drop this round's messages.
    const laterMessages = world.underWay.filter(({ message }) => message.round > round)
    world.underWay.splice(0, world.underWay.length, ...laterMessages)

    // The deciding round itself has tossed no coins.
    if (world.decided.length > 0) return round - 1
  }
}

/**
 * Returns the exact expected value of `roundsAgainstTheWorst` for `n` participants. If a round's tosses lead to a
 * decision with probability p, the expected number of rounds is 1 / p.
 */
export function expectedRounds(n: number, { f, faults }: Pick<BenOrOptions, 'f' | 'faults'>): number {
  // With liars, all n − f honest coins must agree. That is true for 2 of their 2^(n − f) outcomes.
  if (faults === 'byzantine') return 2 ** (n - f - 1)

  // With crash faults, one side of the coin must still have a majority after the scheduler has hidden f of its votes.
  // So the side needs a majority plus f of the n coins. Count the outcomes in which that side is heads. There are as
  // many again for tails.
  const headsNeeded = Math.floor(n / 2 + f) + 1
  let outcomesForHeads = 0
  for (let heads = headsNeeded; heads <= n; heads++) outcomesForHeads += binomial(n, heads)
  return 2 ** n / (2 * outcomesForHeads)
}

function binomial(n: number, k: number): number {
  let ways = 1
  for (let i = 1; i <= k; i++) ways = (ways * (n - k + i)) / i
  return ways
}
