// Adversarial message schedulers for Ben-Or's algorithm, which measure how many rounds it needs with each kind of coin.
// They run the production class in a `ManualWorld`, where a message arrives only when the scheduler delivers it.
// `state.said` holds a node's own votes, by round, and `world.underWay` holds the messages in flight. A round consists
// of exchanges of votes: reports, and then proposals. The proposal '?' is one for neither bit.

import { assert, choose, present, seeded, type NodeId } from '../../core/index.ts'
import {
  BenOr,
  commonCoin,
  defaultBenOrOptions,
  thresholdsOf,
  type BenOrOptions,
  type Bit,
  type Choice,
  type Durable,
  type Exchange,
  type Message,
} from '../../protocols/ben-or/index.ts'
import { ManualWorld, type UnderWay } from '../../testing/manual-world.ts'

export type BenOrWorld = ManualWorld<BenOr, Message, Durable>

/** Creates participants p1 to pn, whose private coins are derived from the seed. */
export function benOrWorld(n: number, options: Partial<BenOrOptions> & Pick<BenOrOptions, 'f'>, seed = 1): BenOrWorld {
  const ids = Array.from({ length: n }, (_, i) => `p${i + 1}`)
  const stream = seeded(seed)
  return new ManualWorld<BenOr, Message, Durable>(
    ids,
    (env, all) => new BenOr(env, all, { ...defaultBenOrOptions, ...options }),
    { coin: (_, alternatives) => choose(stream, alternatives) },
  )
}

/**
 * Runs Ben-Or with private coins against the worst-case scheduler, from a tie until a participant decides. Returns the
 * number of rounds that ended in coin tosses, whose mean is `expectedRounds`.
 *
 * The scheduler sees all states, and delivers as few votes for the leading value as it can, so a round decides only if
 * too many coins agree to hide. Nobody crashes. In the Byzantine variant, the scheduler controls the last f
 * participants, which vote for the other value.
 */
export function roundsAgainstTheWorst(n: number, options: Pick<BenOrOptions, 'f' | 'faults'>, seed: number): number {
  const world = benOrWorld(n, options, seed)
  const liars = options.faults === 'byzantine' ? options.f : 0
  const honest = world.ids.slice(0, n - liars)
  const { enough } = thresholdsOf({ ...defaultBenOrOptions, ...options }, n)

  for (const [i, id] of honest.entries()) world.ask(id, (benOr) => benOr.propose(i % 2 === 0 ? 0 : 1))

  for (let round = 1; ; round++) {
    for (const exchange of ['report', 'proposal'] as const) {
      const votes = honest.map((from) => ({ from, value: voteOf(world, from, exchange, round) }))
      const lie = exchange === 'report' ? opposite(leadingValue(votes)) : '?'
      for (const from of world.ids.slice(n - liars)) votes.push({ from, value: lie })
      // Each participant gets just `enough` votes to go on.
      const shown = leadingValueLast(votes).slice(0, enough)

      for (const to of honest) deliverVotes(world, to, exchange, round, shown)
    }

    // The votes were handed over directly, so drop this round's messages.
    const laterMessages = world.underWay.filter(({ message }) => message.round > round)
    world.underWay.splice(0, world.underWay.length, ...laterMessages)
    if (world.decided.length > 0) return round - 1
  }
}

/** Returns the exact expected value of `roundsAgainstTheWorst` for `n` participants. */
export function expectedRounds(n: number, { f, faults }: Pick<BenOrOptions, 'f' | 'faults'>): number {
  if (faults === 'byzantine') return 2 ** (n - f - 1)

  let decidingTosses = 0
  for (let heads = Math.floor(n / 2 + f) + 1; heads <= n; heads++) decidingTosses += binomial(n, heads)
  return 2 ** n / (2 * decidingTosses)
}

function binomial(n: number, k: number): number {
  let ways = 1
  for (let i = 1; i <= k; i++) ways = (ways * (n - k + i)) / i
  return ways
}

interface Ballot {
  readonly from: NodeId
  readonly value: Choice
}

function voteOf(world: BenOrWorld, id: NodeId, exchange: Exchange, round: number): Choice {
  return present(
    world.node(id).state.said[round - 1]?.[exchange],
    `${id} must have sent its ${exchange} in round ${round}`,
  )
}

function leadingValue(votes: readonly Ballot[]): Bit {
  const ones = votes.filter(({ value }) => value === 1).length
  const zeros = votes.filter(({ value }) => value === 0).length
  return ones > zeros ? 1 : 0
}

function opposite(value: Bit): Bit {
  return value === 0 ? 1 : 0
}

/** Sorts the votes for the leading value last. */
function leadingValueLast(votes: readonly Ballot[]): Ballot[] {
  const leading = leadingValue(votes)
  return votes.toSorted((a, b) => Number(a.value === leading) - Number(b.value === leading))
}

/** Delivers exactly these votes to one participant. The others stay in flight. */
function deliverVotes(world: BenOrWorld, to: NodeId, type: Exchange, round: number, votes: readonly Ballot[]): void {
  for (const { from, value } of votes) world.ask(to, (benOr) => benOr.receive({ type, round, value }, from))
}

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
 * Runs a strong adversary that keeps Ben-Or from deciding with an unconfirmed common coin (Aguilera and Toueg 2012),
 * for n = 3 and f = 1. Returns the state after each round.
 *
 * p1 and p2 disagree and propose nothing, and p1 tosses the coin. Only then does the lagging p3 enter the round, with
 * the value that the adversary needs. p2 adopts the opposite of the coin, so p1 and p2 disagree again. Delayed messages
 * are delivered one round later, so every message arrives.
 */
export function keepApart(seed: number, rounds: number): readonly KeptApart[] {
  const world = benOrWorld(3, { f: 1, coin: { type: 'common', seed, confirmed: false } })
  const results: KeptApart[] = []

  world.ask(p1, (benOr) => benOr.propose(0))
  world.ask(p2, (benOr) => benOr.propose(1))

  for (let round = 1; round <= rounds; round++) {
    const deliverVote = (type: Exchange, from: NodeId, to: NodeId): void => deliver(world, type, round, from, to)

    // p1 and p2 see each other's conflicting reports, and so propose nothing.
    for (const to of [p1, p2]) for (const from of [p1, p2]) deliverVote('report', from, to)
    for (const from of [p1, p2]) deliverVote('proposal', from, p1)

    // p1 has tossed: from now on the adversary knows the coin of this round.
    const coin = commonCoin(seed, round)
    const oppositeOfCoin = opposite(coin)
    enterRound(world, round, oppositeOfCoin)

    // p3 sees a majority for `oppositeOfCoin` and proposes it, which makes p2 adopt it.
    const ally = voteOf(world, p1, 'report', round) === oppositeOfCoin ? p1 : p2
    deliverVote('report', p3, p3)
    deliverVote('report', ally, p3)
    deliverVote('proposal', p3, p2)
    deliverVote('proposal', p2, p2)

    // p3 needs one more vote, which makes it either adopt `oppositeOfCoin` or toss. The adversary chooses once it knows
    // the next coin.
    const next = Object.fromEntries(world.ids.map((id) => [id, nextValueOf(world, id, round)]))
    results.push({ round, coin, next })
    assert(world.decided.length === 0, 'no process may have decided')
  }
  return results
}

/**
 * p3 enters a round with the value that the adversary needs. In round 1 it is asked to propose that; later it receives
 * the votes that lead to it.
 */
function enterRound(world: BenOrWorld, round: number, value: Bit): void {
  if (round === 1) {
    world.ask(p3, (benOr) => benOr.propose(value))
    return
  }

  // p1 reports the previous round's coin. To get the same value, p3 must toss too, so it sees only empty proposals.
  const previousRound = round - 1
  const matchesCoin = voteOf(world, p1, 'report', round) === value
  deliver(world, 'proposal', previousRound, p1, p3)
  deliver(world, 'proposal', previousRound, matchesCoin ? p2 : p3, p3)

  // The late messages arrive now.
  world.deliverAll(({ message }) => message.round < round)
}

function nextValueOf(world: BenOrWorld, id: NodeId, round: number): Bit | undefined {
  const report = world.node(id).state.said[round]?.report
  return report === '?' ? undefined : report
}

function deliver(world: BenOrWorld, type: Exchange, round: number, from: NodeId, to: NodeId): void {
  const matches = (sent: UnderWay<Message>): boolean =>
    sent.from === from && sent.to === to && sent.message.type === type && sent.message.round === round
  const found = world.underWay.find(matches)
  world.deliver(present(found, `a ${type} from ${from} to ${to} in round ${round} must be in flight`))
}

/**
 * Runs a strong adversary against a confirmed common coin, and returns the round in which a participant decides. Its
 * mean is 3 for any `n`.
 *
 * The adversary shows a majority to as few participants as it can, so that some adopt the value and the others toss.
 * But the value is fixed before the coin is tossed, and the coin matches it with probability ½.
 */
export function roundsWithConfirmation(n: number, f: number, seed: number): number {
  const world = benOrWorld(n, { f, coin: { type: 'common', seed, confirmed: true } })
  const majority = Math.floor(n / 2) + 1
  // For each exchange: how many participants are shown the votes that favor the leading value.
  const schedule = [
    ['report', majority],
    ['proposal', 1],
    ['confirmation', majority],
  ] as const

  for (const [i, id] of world.ids.entries()) world.ask(id, (benOr) => benOr.propose(i < majority ? 1 : 0))

  for (let round = 1; ; round++) {
    for (const [exchange, favoredCount] of schedule) {
      const votes = world.ids.map((from) => ({ from, value: voteOf(world, from, exchange, round) }))
      const sorted = leadingValueLast(votes)
      for (const [i, to] of world.ids.entries()) {
        const shown = i < favoredCount ? sorted.slice(f) : sorted.slice(0, n - f)
        deliverVotes(world, to, exchange, round, shown)
      }
    }

    world.underWay.length = 0
    if (world.decided.length > 0) return round
  }
}
