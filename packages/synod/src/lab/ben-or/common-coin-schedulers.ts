import { assert, present, type NodeId } from '../../core/index.ts'
import { commonCoin, type Bit, type Exchange, type Message } from '../../protocols/ben-or/index.ts'
import type { UnderWay } from '../../testing/manual-world.ts'
import { benOrWorld, handOverVotes, leadingValueLast, opposite, voteOf, type BenOrWorld } from './ben-or-world.ts'

// Adversarial message schedulers for Ben-Or's randomized consensus with a _common_ coin, which shows all participants
// the same result. Of the n participants, f may be faulty.
//
// In each round, a participant _reports_ its bit, and then _proposes_ the bit that had a majority of the reports, or
// '?' if neither had. Each of these steps is an _exchange_ of votes. Depending on the proposals that it sees, the
// participant then decides, adopts a proposed bit, or tosses the coin. (The method `propose` only sets its input bit.)
// A message stays in `world.underWay` until the scheduler delivers it.

// A common coin without confirmation

/** The names that `benOrWorld` gives to three participants. */
const p1 = 'p1'
const p2 = 'p2'
const p3 = 'p3'

/** The state after one round of `keepApart`. */
export interface KeptApart {
  readonly round: number
  /** The round's common coin. */
  readonly coin: Bit
  /** Each participant's value for the next round, or undefined if it is not fixed yet. */
  readonly next: Readonly<Record<NodeId, Bit | undefined>>
}

/**
 * Keeps Ben-Or from ever deciding with a common coin, for n = 3 and f = 1 (Aguilera and Toueg 2012). Returns the state
 * after each round. The attack works because the adversary learns the coin as soon as one participant has tossed it,
 * while it can still influence the others. Each round goes as follows:
 *
 * 1. p1 and p2 have different values, so both propose '?'. p1 sees only those proposals, and takes the coin's value.
 * 2. p3 has been kept waiting in the previous round. It now enters this round with the opposite of the coin.
 * 3. p3 proposes that value, and p2 adopts it. So p1 and p2 have different values again.
 *
 * The messages that are held back are delivered one round later, so every message arrives.
 */
export function keepApart(seed: number, rounds: number): readonly KeptApart[] {
  const world = benOrWorld(3, { f: 1, coin: { type: 'common', seed, confirmed: false } })
  const results: KeptApart[] = []

  world.ask(p1, (benOr) => benOr.propose(0))
  world.ask(p2, (benOr) => benOr.propose(1))

  for (let round = 1; round <= rounds; round++) {
    const deliverVote = (type: Exchange, from: NodeId, to: NodeId): void =>
      deliverInFlight(world, type, round, from, to)

    // Step 1.
    for (const to of [p1, p2]) for (const from of [p1, p2]) deliverVote('report', from, to)
    for (const from of [p1, p2]) deliverVote('proposal', from, p1)

    // Step 2. p1 has tossed, so the adversary knows the coin of this round.
    const coin = commonCoin(seed, round)
    const oppositeOfCoin = opposite(coin)
    enterRound(world, round, oppositeOfCoin)

    // Step 3. One of p1 and p2 has reported the same value as p3. Those two reports give p3 a majority.
    const ally = voteOf(world, p1, 'report', round) === oppositeOfCoin ? p1 : p2
    deliverVote('report', p3, p3)
    deliverVote('report', ally, p3)
    deliverVote('proposal', p3, p2)
    deliverVote('proposal', p2, p2)

    // p3 has seen no proposals yet. The next round's `enterRound` chooses which ones it gets.
    const next = Object.fromEntries(world.ids.map((id) => [id, nextValueOf(world, id, round)]))
    results.push({ round, coin, next })
    assert(world.decided.length === 0, 'no process may have decided')
  }
  return results
}

/** Makes p3 enter a round with this value. In round 1, the value is simply its input. */
function enterRound(world: BenOrWorld, round: number, value: Bit): void {
  if (round === 1) {
    world.ask(p3, (benOr) => benOr.propose(value))
    return
  }

  // p3 still needs two proposals of the previous round, and the adversary can give it either value:
  //
  // - The proposals of p1 and p2 are both '?', so they make p3 take that round's coin. p1 has done the same, so its
  //   current report shows what that coin was.
  // - The proposals of p1 and of p3 itself make p3 adopt what it has proposed, which is the opposite of that coin.
  const previousRound = round - 1
  const needsCoin = voteOf(world, p1, 'report', round) === value
  deliverInFlight(world, 'proposal', previousRound, p1, p3)
  deliverInFlight(world, 'proposal', previousRound, needsCoin ? p2 : p3, p3)

  // The late messages arrive now.
  world.deliverAll(({ message }) => message.round < round)
}

/** Returns what a participant reports in the round after `round`, or undefined if it has not got that far. */
function nextValueOf(world: BenOrWorld, id: NodeId, round: number): Bit | undefined {
  // `said` lists the participant's own votes, with round 1 at index 0. So the index `round` has the next round's.
  const report = world.node(id).state.said[round]?.report
  // A report is always a bit, although its type also allows '?'.
  return report === '?' ? undefined : report
}

/** Delivers one particular vote, which must be in flight. */
function deliverInFlight(world: BenOrWorld, type: Exchange, round: number, from: NodeId, to: NodeId): void {
  const matches = (sent: UnderWay<Message>): boolean =>
    sent.from === from && sent.to === to && sent.message.type === type && sent.message.round === round
  const found = world.underWay.find(matches)
  world.deliver(present(found, `a ${type} from ${from} to ${to} in round ${round} must be in flight`))
}

// A common coin with confirmation

/**
 * Runs the same kind of adversary against the variant that has a third exchange, the confirmation, before the common
 * coin is tossed. Returns the round in which a participant decides, whose mean is 3 for any `n`.
 *
 * The adversary shows a majority to as few participants as it can, so that some adopt the leading value and the others
 * toss. But now that value is fixed before the coin is tossed, so the coin matches it with probability ½.
 */
export function roundsWithConfirmation(n: number, f: number, seed: number): number {
  const world = benOrWorld(n, { f, coin: { type: 'common', seed, confirmed: true } })
  const majority = Math.floor(n / 2) + 1
  // For each exchange, the number of "favored" participants, which see as many votes for the leading value as possible.
  const schedule = [
    // A bare majority sees the leading value win, and proposes it.
    { exchange: 'report', favoredCount: majority },
    // Only one participant sees all those proposals, and confirms the value.
    { exchange: 'proposal', favoredCount: 1 },
    // A bare majority sees that confirmation, and adopts the value. The others toss the coin.
    { exchange: 'confirmation', favoredCount: majority },
  ] as const

  for (const [i, id] of world.ids.entries()) world.ask(id, (benOr) => benOr.propose(i < majority ? 1 : 0))

  for (let round = 1; ; round++) {
    for (const { exchange, favoredCount } of schedule) {
      const votes = world.ids.map((from) => ({ from, value: voteOf(world, from, exchange, round) }))
      // The leading value is the bit with more votes. For example, 1, 0, 1, 1, 0 is sorted to 0, 0, 1, 1, 1.
      const sorted = leadingValueLast(votes)
      for (const [i, to] of world.ids.entries()) {
        // Each participant sees n − f votes. A favored one misses the first f, and any other misses the last f.
        const shown = i < favoredCount ? sorted.slice(f) : sorted.slice(0, n - f)
        handOverVotes(world, to, exchange, round, shown)
      }
    }

    // The votes were handed over directly, so the messages in flight are not needed.
    world.underWay.length = 0
    if (world.decided.length > 0) return round
  }
}
