import { choose, present, seeded, type NodeId } from '../../core/index.ts'
import {
  BenOr,
  defaultBenOrOptions,
  type BenOrOptions,
  type Bit,
  type Choice,
  type Durable,
  type Exchange,
  type Message,
} from '../../protocols/ben-or/index.ts'
import { ManualWorld } from '../../testing/manual-world.ts'

// Helpers for running Ben-Or's randomized consensus against an adversarial scheduler. In a `ManualWorld`, no message is
// delivered by itself. So the scheduler can read everyone's votes, and choose which of them each participant sees.
//
// In each round, a participant _reports_ its bit, and then _proposes_ the bit that had a majority of the reports, or
// '?' if neither had. Each of these steps is an _exchange_ of votes.

export type BenOrWorld = ManualWorld<BenOr, Message, Durable>

interface CastVote {
  readonly from: NodeId
  readonly value: Choice
}

/**
 * Creates participants p1 to pn, which tolerate `f` faulty ones among them. A participant tosses a coin if a round
 * leaves it without a bit to adopt. All tosses are derived from the seed.
 */
export function benOrWorld(n: number, options: Partial<BenOrOptions> & Pick<BenOrOptions, 'f'>, seed = 1): BenOrWorld {
  const ids = Array.from({ length: n }, (_, i) => `p${i + 1}`)
  const stream = seeded(seed)
  return new ManualWorld<BenOr, Message, Durable>(
    ids,
    (env, all) => new BenOr(env, all, { ...defaultBenOrOptions, ...options }),
    { coin: (_, alternatives) => choose(stream, alternatives) },
  )
}

/** Returns the vote that a participant has cast. Its state keeps them in `said`, with round 1 at index 0. */
export function voteOf(world: BenOrWorld, id: NodeId, exchange: Exchange, round: number): Choice {
  return present(
    world.node(id).state.said[round - 1]?.[exchange],
    `${id} must have sent its ${exchange} in round ${round}`,
  )
}

/** The bit that has more votes, or 0 in a tie. Votes for '?' do not count. */
export function leadingValue(votes: readonly CastVote[]): Bit {
  const ones = votes.filter(({ value }) => value === 1).length
  const zeros = votes.filter(({ value }) => value === 0).length
  return ones > zeros ? 1 : 0
}

export function opposite(value: Bit): Bit {
  return value === 0 ? 1 : 0
}

/**
 * Sorts the votes for the leading value last: 1, 0, 1, 1, 0 becomes 0, 0, 1, 1, 1. A scheduler that shows a participant
 * only the first few votes thus hides as much of the lead as possible.
 */
export function leadingValueLast(votes: readonly CastVote[]): CastVote[] {
  const leading = leadingValue(votes)
  return votes.toSorted((a, b) => Number(a.value === leading) - Number(b.value === leading))
}

/** Passes these votes straight to a participant's handler, whether or not the world has such messages in flight. */
export function handOverVotes(
  world: BenOrWorld,
  to: NodeId,
  type: Exchange,
  round: number,
  votes: readonly CastVote[],
): void {
  for (const { from, value } of votes) world.ask(to, (benOr) => benOr.receive({ type, round, value }, from))
}
